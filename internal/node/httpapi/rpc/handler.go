package rpc

import (
	"context"
	"net/http"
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
	Now      func() time.Time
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
	options Options
	methods map[string]http.Handler // by procedure

	knownIdentity atomic.Uint64 // of the database; 0 until a call has needed it
	cluster       chans.SharedCall[*api.GetClusterResponse]
	activity      chans.SharedCall[*api.GetActivityResponse]
}

// New returns a Handler.
func New(o Options) *Handler {
	h := &Handler{options: o, methods: map[string]http.Handler{}}
	options := connect.WithHandlerOptions(
		connect.WithReadMaxBytes(maxMessage(int(o.Rules.MaxItemSize))),
		connect.WithCompression("gzip", nil, nil), // decompressed input would escape the memory budget
		connect.WithCodec(protoCodec{}), connect.WithCodec(jsonCodec{"json"}), connect.WithCodec(jsonCodec{"json; charset=utf-8"}),
	)
	for path, p := range procedures {
		h.methods[path] = p.handler(path, options)
	}
	return h
}

// noWaitHeader makes a call fail with KEY_HELD instead of waiting, as nowait does for a connection.
const noWaitHeader = "Weensydb-Nowait"

// Serve answers one call. host is empty for a Local procedure.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, host backend.Host, who Caller) {
	if explainMisuse(w, r) {
		return
	}
	gate := h.options.Rules.Gate
	c := &call{handler: h, options: &h.options, limits: &h.options.Rules, host: host, Caller: who, response: w}
	c.path, c.fromPage = r.URL.Path, len(r.Header["Origin"]) > 0
	c.impatient = len(r.Header[noWaitHeader]) > 0
	c.memory = admission.Account{Budget: gate.Budget, Counters: &gate.Counters, Meter: who.Meter}
	c.upload.begin(c, r)
	defer c.upload.finish()
	defer c.release()
	if c.serveDirectly(r) {
		return
	}
	if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		w.Header()["Date"], w.Header()["Content-Length"] = nil, nil // gRPC has no use for them
	}
	r = r.WithContext(context.WithValue(r.Context(), callKey{}, c))
	r.Body = &c.upload
	h.methods[r.URL.Path].ServeHTTP((*replyWriter)(c), r)
}

type callKey struct{}

func callOf(ctx context.Context) *call { return ctx.Value(callKey{}).(*call) }

// arrive notes that the request is complete. The user may have lost rights meanwhile.
func (c *call) arrive() error {
	c.memory.Resume()
	c.memory.Trim(max(0, c.used-freeBytes)) // the buffer of the request has returned to its pool
	if c.grant = c.User.Grant(); c.User != nil && c.grant == nil {
		return failure(api.Reason_REASON_UNAUTHENTICATED, "the user was removed, or its password has changed")
	}
	return nil
}

type unaryFunc[Request, Response any] = func(*call, *Request) (*Response, error)

// runUnary runs the handler f while the database is certain to stay open.
func runUnary[Request, Response any](
	ctx context.Context, c *call, m *Request, f unaryFunc[Request, Response],
) (*Response, error) {
	if err := c.arrive(); err != nil {
		return nil, err
	}
	if c.ctx = ctx; c.host.Backend == nil {
		response, err := f(c, m)
		c.logDenial(err)
		return response, err
	}
	if !c.host.Enter() {
		return nil, errStopping()
	}
	defer c.host.Leave()
	c.observed.Arrived = time.Now()
	defer c.observe()
	response, err := f(c, m)
	c.logDenial(err)
	return response, c.explainDeadline(err)
}

// runStream runs the handler f of a streaming call. Its c.ctx also ends when the Server stops or the
// user loses rights. f may use the database only inside c.entered.
func runStream(ctx context.Context, f func(c *call) error) error {
	c := callOf(ctx)
	err := c.arrive()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	c.ctx, c.streaming = ctx, true
	c.park()
	c.response.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold messages back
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
