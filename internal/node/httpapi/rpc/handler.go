package rpc

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/audit"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/health"
	"weensydb/internal/base/chans"
)

// Options configures a Handler.
type Options struct {
	Rules    backend.Rules
	Guard    *auth.Guard     // of the HTTP listener; may be nil
	Health   *health.Monitor // may be nil
	Activity func(context.Context) activity.Survey
	Member   Member     // nil on a single node
	Audit    *audit.Log // may be nil
}

// A Caller is the origin of a call.
type Caller struct {
	User   *auth.User // nil if the server has no users
	Remote string     // as "network:address"

	// Disconnect closes the connection without blocking. It is nil if other clients share that.
	Disconnect func()

	Meter *admission.Meter // of an HTTP/2 connection that only this client uses; otherwise nil
}

// A Handler serves the services of package api. It is safe for concurrent use.
type Handler struct {
	options  Options
	services map[string]http.Handler // by path, such as "/weensydb.v1.KVService/"

	knownIdentity atomic.Uint64 // of the database; 0 until a call has needed it
}

// Services returns the full names of the services.
func Services() []string {
	return []string{
		api.KVServiceName, api.PrefixServiceName, api.TransactionServiceName, api.LockServiceName, api.MailboxServiceName, api.WatchServiceName,
		api.NameServiceName, api.StatusServiceName, api.TreeServiceName, api.AdminServiceName, api.MessageServiceName,
		api.ActivityServiceName, api.QueueServiceName,
	}
}

// Procedures returns the paths of all methods.
func Procedures() []string { return slices.Collect(maps.Keys(streaming())) }

// Local reports whether a procedure is answered by the node that receives it, without a Host.
func Local(procedure string) bool {
	return procedure == api.StatusServiceGetSessionProcedure || procedure == api.StatusServiceGetClusterProcedure ||
		procedure == api.AdminServiceTransferLeadershipProcedure || procedure == api.ActivityServiceGetActivityProcedure
}

// New returns a Handler.
func New(o Options) *Handler {
	h := &Handler{options: o, services: map[string]http.Handler{}}
	options := connect.WithHandlerOptions(
		connect.WithReadMaxBytes(maxMessage(int(o.Rules.MaxItemSize))),
		connect.WithCompression("gzip", nil, nil), // decompressed input would escape the memory budget
		connect.WithCodec(protoCodec{}), connect.WithCodec(jsonCodec{"json"}), connect.WithCodec(jsonCodec{"json; charset=utf-8"}),
	)
	add := func(path string, service http.Handler) { h.services[path] = service }
	add(api.NewKVServiceHandler(kvService{}, options))
	add(api.NewPrefixServiceHandler(prefixService{}, options))
	add(api.NewTransactionServiceHandler(transactionService{}, options))
	add(api.NewLockServiceHandler(lockService{}, options))
	add(api.NewMailboxServiceHandler(mailboxService{}, options))
	add(api.NewMessageServiceHandler(messageService{}, options))
	add(api.NewQueueServiceHandler(queueService{}, options))
	add(api.NewWatchServiceHandler(watchService{}, options))
	add(api.NewTreeServiceHandler(treeService{}, options))
	add(api.NewAdminServiceHandler(adminService{}, options))
	add(api.NewNameServiceHandler(nameService{}, options))
	add(api.NewStatusServiceHandler(statusService{new(chans.SharedCall[*api.GetClusterResponse])}, options))
	add(api.NewActivityServiceHandler(activityService{new(chans.SharedCall[*api.GetActivityResponse])}, options))
	return h
}

// Serve answers one call. host is empty for a Local procedure.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, host backend.Host, who Caller) {
	service := h.services[r.URL.Path[:strings.LastIndexByte(r.URL.Path, '/')+1]]
	if service == nil {
		http.NotFound(w, r)
		return
	}
	if explainMisuse(w, r) {
		return
	}
	gate := h.options.Rules.Gate
	c := &call{options: &h.options, limits: &h.options.Rules, host: host, Caller: who, response: w}
	c.path, c.fromPage = r.URL.Path, len(r.Header["Origin"]) > 0
	c.knownIdentity = &h.knownIdentity
	c.memory = admission.Account{Budget: gate.Budget, Counters: &gate.Counters, Meter: who.Meter}
	r = r.WithContext(context.WithValue(r.Context(), callKey{}, c))
	c.upload.begin(c, r)
	defer c.upload.finish()
	defer c.release()
	if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		w.Header()["Date"], w.Header()["Content-Length"] = nil, nil // gRPC has no use for them
	}
	service.ServeHTTP((*replyWriter)(c), r)
}

type callKey struct{}

// arrived returns the call of ctx, whose request is complete. The user may have lost rights meanwhile.
func arrived(ctx context.Context) (*call, error) {
	c := ctx.Value(callKey{}).(*call)
	c.memory.Resume()
	c.memory.Trim(max(0, c.used-freeBytes)) // the buffer of the request has returned to its pool
	if c.grant = c.User.Grant(); c.User != nil && c.grant == nil {
		return nil, failure(api.Reason_REASON_UNAUTHENTICATED, "the user was removed, or its password has changed")
	}
	return c, nil
}

// unary runs the handler f while the database is certain to stay open.
func unary[Response any](ctx context.Context, f func(c *call) (*Response, error)) (*Response, error) {
	c, err := arrived(ctx)
	if err != nil {
		return nil, err
	}
	if c.ctx = ctx; c.host.Backend == nil {
		response, err := f(c)
		c.logDenial(err)
		return response, err
	}
	if !c.host.Enter() {
		return nil, errStopping()
	}
	defer c.host.Leave()
	c.observed.Arrived = time.Now()
	defer c.observe()
	response, err := f(c)
	c.logDenial(err)
	return response, c.explainDeadline(err)
}

// stream runs the handler f of a streaming call. Its c.ctx also ends when the Server stops or the
// user loses rights. f may use the database only inside c.entered.
func stream(ctx context.Context, f func(c *call) error) error {
	c, err := arrived(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	c.ctx, c.streaming = ctx, true
	c.setWriteDeadline(false)
	defer c.setWriteDeadline(true)
	watching.Go(func() { cancel(c.interruption(ctx, nil)) })
	err = f(c)
	if ctx.Err() != nil {
		err = errInterrupted(context.Cause(ctx))
	}
	c.logDenial(err)
	return c.explainDeadline(err)
}
