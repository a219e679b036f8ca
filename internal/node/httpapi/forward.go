package httpapi

import (
	"bufio"
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/api"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/relay"
	"weensydb/internal/node/httpapi/rpc"
)

// A follower forwards each call to the leader, as HTTP/2 over the cluster port. It adds these headers,
// which the leader trusts only there, and the leader checks the login again.
const (
	remoteHeader      = "Weensydb-Remote"
	certificateHeader = "Weensydb-Certificate" // the common name, URL-encoded
	firstHeader       = "Weensydb-First"       // set if the connection of the client has no other call
)

const (
	// retryPause is the time between attempts to reach a leader.
	retryPause = 50 * time.Millisecond

	// acceptWait is how long a node that does not serve yet keeps a forwarded call.
	acceptWait = 250 * time.Millisecond
)

// A forwarder holds both ends of forwarding: the connections to a leader, and the server for the
// connections of followers.
type forwarder struct {
	transport *http.Transport
	server    http.Server
	accepted  *queue
	start     sync.Once // of server; only a leader in format 2 needs it
}

func (s *Server) newForwarder() *forwarder {
	f := &forwarder{accepted: newQueue()}
	var h2c http.Protocols
	h2c.SetUnencryptedHTTP2(true) // the cluster port has TLS
	keepAlive := http2Config()
	keepAlive.SendPingTimeout, keepAlive.PingTimeout = 5*time.Second, 10*time.Second
	keepAlive.MaxConcurrentStreams, keepAlive.MaxReceiveBufferPerStream = 16_000, 64<<10
	// Each stream has a full window, or a few clients that do not read would stop all other calls.
	keepAlive.MaxReceiveBufferPerConnection = keepAlive.MaxConcurrentStreams * keepAlive.MaxReceiveBufferPerStream
	f.transport = &http.Transport{
		Protocols: &h2c, HTTP2: keepAlive, DisableCompression: true, IdleConnTimeout: idleTimeout / 2,
		MaxConnsPerHost: relay.MaxCallConns, // or every call of a burst would dial
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(addr)
			node, _ := strconv.ParseUint(host, 10, 64)
			return s.db.Load().node.Front().DialCalls(ctx, node)
		},
	}
	f.server = http.Server{
		Handler: http.HandlerFunc(s.serveForwarded), Protocols: &h2c, HTTP2: keepAlive,
		ReadTimeout: s.options.RequestTimeout, WriteTimeout: s.options.WriteTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: 2 * maxHeaderBytes,
		ErrorLog: log.New(errorLog{s}, "", 0),
	}
	return f
}

// take passes the connection of a follower to the server.
func (f *forwarder) take(c net.Conn) {
	f.start.Do(func() { go f.server.Serve(f.accepted) }) // after Shutdown, Serve only closes the queue
	batched := newBatchConn(c, f.server.WriteTimeout)
	batched.startBatching()
	f.accepted.put(bufferedConn{batched, bufio.NewReader(c)})
}

// A bufferedConn saves the second read that net/http makes for each frame.
type bufferedConn struct {
	net.Conn
	input *bufio.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.input.Read(p) }

// serveForwarded answers a call from a follower. It is never forwarded again.
func (s *Server) serveForwarded(w http.ResponseWriter, r *http.Request) {
	growStack(0)
	r.RemoteAddr = r.Header.Get(remoteHeader)
	certificateName, _ := url.QueryUnescape(r.Header.Get(certificateHeader))
	user, ok := s.identify(w, r, certificateName)
	if !ok {
		return
	}
	db := s.db.Load()
	ip := admission.IP("tcp:" + r.RemoteAddr)
	if !s.beginCall(w, r, ip, r.Header.Get(firstHeader) != "") {
		return
	}
	defer s.gate().EndCall(ip)
	ctx, cancel := context.WithTimeout(r.Context(), acceptWait)
	defer cancel()
	for ctx.Err() == nil {
		route, current := db.node.Front().Route()
		if route.Local != nil {
			db.handler.Serve(w, r, route.Local.Direct(), rpc.Caller{User: user, Remote: "tcp:" + r.RemoteAddr})
			return
		}
		select {
		case <-current.Done():
			if !db.node.Front().Stopping() {
				continue
			}
		case <-ctx.Done():
		}
		break
	}
	rpc.Refuse(w, r, api.Reason_REASON_UNAVAILABLE, "the leader has changed")
}

// routeCall waits for a leader, and has it answer the call.
func (s *Server) routeCall(w http.ResponseWriter, r *http.Request, db *source, who rpc.Caller, certificateName string) {
	front := db.node.Front()
	wait := leaderWait(r, min(front.Wait(), s.options.RequestTimeout*3/4)) // the request has not been read yet
	for began := time.Now(); time.Since(began) < wait && r.Context().Err() == nil && !front.Stopping(); {
		route, current := front.Route()
		if route.Local != nil {
			db.handler.Serve(w, r, route.Local.Direct(), who)
			return
		}
		if route.Leader != 0 && s.forward(w, r, route.Leader, current, who.User, certificateName) {
			return
		}
		meter := connOf(r.Context()).meter
		meter.Shift(-admission.StreamCost) // the client is not stalled
		chans.Sleep(current, retryPause)
		meter.Shift(admission.StreamCost)
	}
	rpc.Refuse(w, r, api.Reason_REASON_UNAVAILABLE, "no leader")
}

// leaderWait is how long a call waits for a leader: at most limit, and within the timeout of a
// Connect call. A gRPC client cancels a call by itself.
func leaderWait(r *http.Request, limit time.Duration) time.Duration {
	if ms, err := strconv.ParseUint(r.Header.Get("Connect-Timeout-Ms"), 10, 32); err == nil {
		return min(limit, time.Duration(ms+1)*time.Millisecond)
	}
	return limit
}

// forward passes a call to a leader, until shortly after current ends. It returns false, and has
// not touched the call, if the leader cannot be reached.
func (s *Server) forward(w http.ResponseWriter, r *http.Request, leader uint64, current context.Context, user *auth.User, certificateName string) (answered bool) {
	ctx, cancel := s.untilRevoked(r.Context(), user)
	defer cancel()
	var sent atomic.Bool
	defer context.AfterFunc(current, func() {
		if sent.Load() {
			time.AfterFunc(relay.RouteGrace, cancel)
		} else {
			cancel()
		}
	})()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { sent.Store(true) }})

	if x, ok := w.(*exchange); ok && !rpc.Waits(r.URL.Path) {
		x.forwarded.Store(true)
	}
	out := s.newDeadlineWriter(w) // the call may wait
	defer out.limit()
	answered = true
	proxy := httputil.ReverseProxy{
		Transport: s.forwarder.transport, BufferPool: copyBuffers{}, ErrorLog: discardLog, ModifyResponse: endCleanly,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host = "http", strconv.FormatUint(leader, 10)
			for _, name := range [...]string{"Connection", "Upgrade", "Expect"} { // they concern only this node
				p.Out.Header.Del(name)
			}
			if p.Out.Header.Del(firstHeader); connOf(r.Context()).calls.Load() == 1 {
				p.Out.Header.Set(firstHeader, "1")
			}
			p.Out.Header.Set(remoteHeader, r.RemoteAddr)
			p.Out.Header.Set(certificateHeader, url.QueryEscape(certificateName))
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			if answered = sent.Load(); answered {
				rpc.LoseOutcome(w, r)
			}
		},
	}
	attempt := r.WithContext(ctx)
	attempt.Body = io.NopCloser(r.Body) // for the next attempt, if this one sends nothing
	proxy.ServeHTTP(out, attempt)
	return answered
}

var discardLog = log.New(io.Discard, "", 0)

// A deadlineWriter limits each write and flush, but not the time between them.
type deadlineWriter struct {
	http.ResponseWriter
	control *http.ResponseController
	timeout time.Duration
}

func (s *Server) newDeadlineWriter(w http.ResponseWriter) *deadlineWriter {
	out := &deadlineWriter{w, http.NewResponseController(w), s.options.WriteTimeout}
	out.control.SetWriteDeadline(time.Time{})
	return out
}

func (w *deadlineWriter) limit() { w.control.SetWriteDeadline(time.Now().Add(w.timeout)) }

func (w *deadlineWriter) Write(p []byte) (int, error) {
	w.limit()
	defer w.control.SetWriteDeadline(time.Time{})
	return w.ResponseWriter.Write(p)
}

func (w *deadlineWriter) FlushError() error {
	w.limit()
	defer w.control.SetWriteDeadline(time.Time{})
	return w.control.Flush()
}

func (w *deadlineWriter) Flush() { w.FlushError() }

// copyBuffers are smaller than the proxy's own, since a stream keeps its buffer while it is idle.
type copyBuffers struct{}

type copyBuffer [8 << 10]byte

var copyPool = sync.Pool{New: func() any { return new(copyBuffer) }}

func (copyBuffers) Get() []byte  { return copyPool.Get().(*copyBuffer)[:] }
func (copyBuffers) Put(b []byte) { copyPool.Put((*copyBuffer)(b)) }
