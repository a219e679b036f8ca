package rpc

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	"weensydb/api"
	"weensydb/internal/auth"
	"weensydb/internal/cluster"
	"weensydb/internal/direct"
	"weensydb/store"
)

// Options configures a Handler.
type Options struct {
	Guard       *auth.Guard // may be nil
	MaxItemSize int

	Cache, DisableDump bool   // as in the Limits of a Host
	Node               uint64 // the ID of this member; 0 on a single node

	// Cluster surveys the members. It is nil on a single node.
	Cluster func(ctx context.Context) cluster.Status
}

// A Caller is the origin of a call.
type Caller struct {
	User   *auth.User // nil if the server has no users
	Remote string     // as "network:address"

	// Disconnect closes the connection without blocking. It is nil if other clients share that.
	Disconnect func()
}

// A Handler serves the services of package api. It is safe for concurrent use.
type Handler struct {
	options  Options
	services map[string]http.Handler // by path, such as "/weensydb.v1.KVService/"
}

// Services returns the full names of the services.
func Services() []string {
	return []string{
		api.KVServiceName, api.TransactionServiceName, api.LockServiceName, api.MailboxServiceName, api.WatchServiceName,
		api.NameServiceName, api.StatusServiceName,
	}
}

// Local reports whether a procedure is answered by the node that receives it, without a Host.
func Local(procedure string) bool {
	return procedure == api.StatusServiceGetSessionProcedure || procedure == api.StatusServiceGetClusterProcedure
}

// New returns a Handler.
func New(o Options) *Handler {
	h := &Handler{options: o, services: map[string]http.Handler{}}
	options := connect.WithHandlerOptions(
		connect.WithReadMaxBytes(maxMessage(o.MaxItemSize)),
		connect.WithCompression("gzip", nil, nil), // decompressed input would escape the memory budget
		connect.WithCodec(protoCodec{}), connect.WithCodec(jsonCodec{"json"}), connect.WithCodec(jsonCodec{"json; charset=utf-8"}),
	)
	add := func(path string, service http.Handler) { h.services[path] = service }
	add(api.NewKVServiceHandler(kvService{}, options))
	add(api.NewTransactionServiceHandler(transactionService{}, options))
	add(api.NewLockServiceHandler(lockService{}, options))
	add(api.NewMailboxServiceHandler(mailboxService{}, options))
	add(api.NewWatchServiceHandler(watchService{}, options))
	add(api.NewNameServiceHandler(nameService{}, options))
	add(api.NewStatusServiceHandler(statusService{new(surveyor)}, options))
	return h
}

// maxMessage is the size of the largest valid request, as JSON.
func maxMessage(maxItemSize int) int {
	return max(maxItemSize, store.MaxTransaction)/3*4 + store.MaxRequests<<10
}

// Serve answers one call. host is nil for a Local procedure.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, host direct.Host, who Caller) {
	service := h.services[r.URL.Path[:strings.LastIndexByte(r.URL.Path, '/')+1]]
	if service == nil {
		http.NotFound(w, r)
		return
	}
	if explainMisuse(w, r) {
		return
	}
	c := &call{options: &h.options, host: host, Caller: who, grant: who.User.Grant(), response: w, body: r.Body}
	defer c.release()
	r = r.WithContext(context.WithValue(r.Context(), callKey{}, c))
	if r.Body = (*meteredBody)(c); host != nil {
		c.limits = host.Limits()
	}
	if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		w.Header()["Date"], w.Header()["Content-Length"] = nil, nil // gRPC has no use for them
	}
	service.ServeHTTP((*replyWriter)(c), r)
}

type callKey struct{}

// unary runs the handler f while the database is certain to stay open.
func unary[Response any](ctx context.Context, f func(c *call) (*Response, error)) (*Response, error) {
	c := ctx.Value(callKey{}).(*call)
	if c.ctx = ctx; c.host == nil {
		return f(c)
	}
	if !c.host.Enter() {
		return nil, errStopping()
	}
	defer c.host.Leave()
	c.observed.Arrived = time.Now()
	defer c.observe()
	return f(c)
}

// stream runs the handler f of a streaming call. Its c.ctx also ends when the Server stops or the
// user loses rights. f may use the database only inside c.entered, and sends with send.
func stream(ctx context.Context, f func(c *call) error) error {
	c := ctx.Value(callKey{}).(*call)
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	c.ctx, c.streaming = ctx, true
	c.setWriteDeadline(false)
	defer c.setWriteDeadline(true)
	watching.Go(func() { cancel(c.interruption(ctx, nil)) })
	err := f(c)
	if ctx.Err() != nil {
		return errInterrupted(context.Cause(ctx))
	}
	return err
}

// send sends a message of about size bytes on a stream.
func send[Response any](c *call, to *connect.ServerStream[Response], message *Response, size int) error {
	defer c.release()
	// A message that exceeds the budget takes all of it. A refusal would end every resumed watch too.
	if err := c.reserve(min(replyCopies*size, int(c.limits.BufferBytes))); err != nil {
		return err
	}
	c.setWriteDeadline(true)
	defer c.setWriteDeadline(false)
	return to.Send(message)
}
