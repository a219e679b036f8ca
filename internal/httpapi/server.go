// Package httpapi is the HTTP listener: the RPC API, the console, metrics, health checks and profiles.
package httpapi

import (
	"cmp"
	"context"
	"errors"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb"
	"weensydb/internal/auth"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/relay"
	"weensydb/internal/counters"
	"weensydb/internal/direct"
	"weensydb/internal/metrics"
	"weensydb/internal/rpc"
)

// Options configures a Server. The zero value serves plain HTTP to anyone.
type Options struct {
	Guard  *auth.Guard    // TLS and users; may be nil
	NoRPC  bool           // refuse the RPC API and the console
	Pprof  bool           // serve /debug/pprof/
	Allow  []netip.Prefix // networks that may connect; empty: all
	Logger *slog.Logger   // nil: slog.Default

	KeyReloadFailed func() bool // of the cluster key; may be nil
}

const (
	readTimeout    = 10 * time.Second // for the TLS handshake, and for a whole request
	writeTimeout   = 30 * time.Second // pprof adds the duration of a profile
	idleTimeout    = 2 * time.Minute
	maxHeaderBytes = 16 << 10
	closeTimeout   = time.Second // for the last replies
)

// http2Config bounds what a connection can send before its calls read it.
func http2Config() *http.HTTP2Config {
	return &http.HTTP2Config{
		MaxConcurrentStreams: 1000, MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerConnection: 1 << 20, MaxReceiveBufferPerStream: 128 << 10,
	}
}

// A Server serves HTTP. It starts before the database is open, so that health checks are
// answered during recovery. Its methods are safe for concurrent use.
type Server struct {
	options   Options
	http      http.Server
	gate      *gate
	forwarder *forwarder
	running   sync.WaitGroup

	db               atomic.Pointer[source]
	draining         atomic.Bool
	calls, loggingIn atomic.Int64 // in progress

	logins, loginFailures, denied, handshakeErrors atomic.Uint64
	failureLogged                                  atomic.Int64 // Unix seconds
}

// Serve starts serving l in the background, with TLS if o.Guard has a certificate.
// Close closes l. With a nil l, the Server only answers the calls that other members forward.
func Serve(l net.Listener, o Options) *Server {
	o.Logger = cmp.Or(o.Logger, slog.Default())
	s := &Server{options: o, gate: newGate(nil, o.Allow)}
	s.forwarder = s.newForwarder()
	if l == nil {
		return s
	}
	s.gate.Listener = o.Guard.Listener(batchListener{l})
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	s.http = http.Server{
		Handler: s.handler(), Protocols: &protocols, HTTP2: http2Config(),
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes,
		ConnContext: s.gate.withConn, ConnState: s.gate.follow,
		ErrorLog: log.New(errorLog{s}, "", 0),
	}
	s.running.Go(func() {
		if err := s.http.Serve(s.gate); !errors.Is(err, http.ErrServerClosed) {
			o.Logger.Error("listener failed", "address", l.Addr().String(), "error", err)
		}
	})
	return s
}

// SetDB reports that recovery has finished. The Server is ready from now on, until Drain
// is called or the storage fails.
func (s *Server) SetDB(db *weensydb.DB) {
	host := direct.FromDB(db)
	s.setSource(&source{err: db.Err, counters: func() *counters.DB { return counters.FromDB(db) }, host: host, limits: host.Limits(), conns: host.Conns})
}

func (s *Server) setSource(db *source) {
	options := rpc.Options{Guard: s.options.Guard, MaxItemSize: db.limits.MaxItemSize, Cache: db.limits.Cache, DisableDump: db.limits.DisableDump}
	if db.node != nil {
		options.Cluster, options.Node = db.node.Survey, db.node.Status().ID
	}
	db.handler = rpc.New(options)
	s.gate.shareWith(db)
	s.db.Store(db)
}

// A Node is a member of a cluster, as *cluster.Node implements it.
type Node interface {
	Err() error
	NotReady() string
	Counters() *counters.DB
	Status() cluster.NodeStatus
	Survey(ctx context.Context) cluster.Status
	Limits() direct.Limits
	Front() *relay.Front
}

// SetNode is SetDB for a member of a cluster, which is ready only while it has a leader.
func (s *Server) SetNode(n Node) {
	s.setSource(&source{err: n.Err, counters: n.Counters, node: n, limits: n.Limits(), conns: n.Front().Conns})
	n.Front().AcceptCalls(s.forwarder.take)
}

// A source is the database that a Server reports on.
type source struct {
	err      func() error
	counters func() *counters.DB
	node     Node        // nil for a single node
	host     direct.Host // of a single node
	limits   direct.Limits
	conns    func() int // of the other listeners; called under gate.mu, so it must take no lock
	handler  *rpc.Handler
}

// Drain reports that the database is shutting down.
func (s *Server) Drain() { s.draining.Store(true) }

// Close closes the listener and all connections. It may be called before or after the
// database is closed.
func (s *Server) Close() error {
	for began := time.Now(); s.calls.Load() > 0 && time.Since(began) < closeTimeout; {
		time.Sleep(closeTimeout / 200)
	}
	err := s.http.Close()
	s.forwarder.server.Close()
	s.forwarder.transport.CloseIdleConnections()
	s.running.Wait()
	return err
}

// notReady returns why the database does not accept requests, or "" if it does.
func (s *Server) notReady() string {
	switch db := s.db.Load(); {
	case db != nil && errors.Is(db.err(), cluster.ErrRemoved):
		return "removed from the cluster"
	case db != nil && db.err() != nil:
		return "storage failed"
	case s.draining.Load():
		return "shutting down"
	case db == nil:
		return "recovering"
	case db.node != nil:
		return db.node.NotReady()
	}
	return ""
}

func (s *Server) state() metrics.State {
	g := s.options.Guard
	state := metrics.State{
		Ready: s.notReady() == "", HasTLS: g.HasTLS(), HasUsers: g.HasUsers(),
		CertificateExpiry: g.CertificateExpiry().Unix(), ReloadFailed: g.ReloadFailed(),
	}
	if failed := s.options.KeyReloadFailed; failed != nil && failed() {
		state.ReloadFailed = true
	}
	if db := s.db.Load(); db != nil {
		if db.node != nil {
			state.Node = new(db.node.Status())
		}
		state.DB = db.counters()
		c := &state.DB.Server
		c.Logins += s.logins.Load()
		c.LoginFailures += s.loginFailures.Load()
		c.Denied += s.denied.Load()
		c.HandshakeErrors += s.handshakeErrors.Load()
	}
	return state
}

// errorLog receives the messages of net/http. Anyone who can connect can cause a handshake
// error, so those are counted and logged only at debug level.
type errorLog struct{ server *Server }

func (l errorLog) Write(line []byte) (int, error) {
	message := strings.TrimSpace(strings.TrimPrefix(string(line), "http: "))
	if strings.HasPrefix(message, "TLS handshake error") {
		l.server.handshakeErrors.Add(1)
		l.server.options.Logger.Debug("HTTP connection failed", "error", message)
	} else {
		l.server.options.Logger.Warn("HTTP server error", "error", message)
	}
	return len(line), nil
}
