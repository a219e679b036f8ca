// Package httpapi is the HTTP listener: metrics, health checks and profiles.
package httpapi

import (
	"cmp"
	"errors"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"weensydb"
	"weensydb/internal/auth"
	"weensydb/internal/cluster"
	"weensydb/internal/counters"
	"weensydb/internal/metrics"
)

// Options configures a Server. The zero value serves plain HTTP to anyone.
type Options struct {
	Guard  *auth.Guard    // TLS and users; may be nil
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
)

// A Server serves HTTP. It starts before the database is open, so that health checks are
// answered during recovery. Its methods are safe for concurrent use.
type Server struct {
	options Options
	http    http.Server
	gate    *gate
	stopped chan struct{}

	db       atomic.Pointer[source]
	draining atomic.Bool

	logins, loginFailures, denied, handshakeErrors atomic.Uint64
	failureLogged                                  atomic.Int64 // Unix seconds
}

// Serve starts serving l in the background, with TLS if o.Guard has a certificate.
// Close closes l.
func Serve(l net.Listener, o Options) *Server {
	o.Logger = cmp.Or(o.Logger, slog.Default())
	s := &Server{options: o, gate: &gate{Listener: o.Guard.Listener(l), allow: o.Allow}, stopped: make(chan struct{})}
	s.http = http.Server{
		Handler:     s.handler(),
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes,
		ConnContext: withConn, ConnState: s.gate.follow,
		ErrorLog: log.New(errorLog{s}, "", 0),
	}
	go func() {
		defer close(s.stopped)
		if err := s.http.Serve(s.gate); !errors.Is(err, http.ErrServerClosed) {
			o.Logger.Error("listener failed", "address", l.Addr().String(), "error", err)
		}
	}()
	return s
}

// SetDB reports that recovery has finished. The Server is ready from now on, until Drain
// is called or the storage fails.
func (s *Server) SetDB(db *weensydb.DB) {
	s.db.Store(&source{err: db.Err, counters: func() *counters.DB { return counters.FromDB(db) }})
}

// A Node is a member of a cluster, as *cluster.Node implements it.
type Node interface {
	Err() error
	NotReady() string
	Counters() *counters.DB
	Status() cluster.NodeStatus
}

// SetNode is SetDB for a member of a cluster, which is ready only while it has a leader.
func (s *Server) SetNode(n Node) { s.db.Store(&source{err: n.Err, counters: n.Counters, node: n}) }

// A source is the database that a Server reports on.
type source struct {
	err      func() error
	counters func() *counters.DB
	node     Node // nil for a single node
}

// Drain reports that the database is shutting down.
func (s *Server) Drain() { s.draining.Store(true) }

// Close closes the listener and all connections. It may be called before or after the
// database is closed.
func (s *Server) Close() error {
	err := s.http.Close()
	<-s.stopped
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
