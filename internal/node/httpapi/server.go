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
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/audit"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/base/sys/handover"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/node/assembly"
	"weensydb/internal/node/httpapi/metrics"
	"weensydb/internal/node/httpapi/rpc"
	"weensydb/internal/server"
)

// Options configures a Server. The zero value serves plain HTTP to anyone.
type Options struct {
	Guard  *auth.Guard    // TLS and users; may be nil
	NoRPC  bool           // refuse the RPC API and the console
	Pprof  bool           // serve /debug/pprof/
	Allow  []netip.Prefix // networks that may connect; empty: all
	Logger *slog.Logger   // nil: slog.Default

	MetricsNames bool // export metrics by user, by quota and by mailbox
	HasQuotaFile bool // even one without quotas can fail to reload

	// As in weensydb.Config. Zero selects the default.
	RequestTimeout, WriteTimeout, IdleTimeout time.Duration

	ReloadFailed func() bool   // reports failures that Guard does not know of; may be nil
	Waiting      func() string // what the node waits for before it opens its database, or ""; may be nil
	ConfigReport func() any    // what administrators get as JSON at ConfigPath; may be nil
}

const (
	headerTimeout  = 10 * time.Second // for the TLS handshake and a header, unless RequestTimeout is shorter
	idleTimeout    = 2 * time.Minute
	maxHeaderBytes = 16 << 10
	maxFrameSize   = 16 << 10
	closeTimeout   = time.Second // for the last replies
)

// http2Config bounds what a connection can send before its calls read it.
func http2Config() *http.HTTP2Config {
	return &http.HTTP2Config{
		MaxConcurrentStreams: 1000, MaxReadFrameSize: maxFrameSize, MaxReceiveBufferPerConnection: 8 << 20, MaxReceiveBufferPerStream: 128 << 10,
	}
}

// A Server serves HTTP. It starts before the database is open, so that health checks are
// answered during recovery. Its methods are safe for concurrent use.
type Server struct {
	options    Options
	audit      *audit.Log
	http       http.Server
	listener   net.Listener // or nil
	roster     roster
	running    sync.WaitGroup
	closing    context.Context // ends when Close begins
	beginClose context.CancelFunc

	db            atomic.Pointer[source]
	unready       atomic.Bool
	draining      atomic.Bool
	loggingIn     atomic.Int64 // in progress
	failureLogged atomic.Int64 // Unix seconds
}

// Serve starts serving l in the background, with TLS if o.Guard has a certificate.
// Close closes l. With a nil l, the Server serves nothing.
func Serve(l net.Listener, o Options) *Server {
	o.Logger = cmp.Or(o.Logger, slog.Default())
	defaults := assembly.DefaultConfig()
	o.RequestTimeout, o.WriteTimeout = cmp.Or(o.RequestTimeout, defaults.RequestTimeout), cmp.Or(o.WriteTimeout, defaults.WriteTimeout)
	s := &Server{options: o, audit: audit.New(o.Logger), roster: roster{conns: map[*conn]struct{}{}, allowance: admission.NewBudget(streamAllowance)}}
	s.closing, s.beginClose = context.WithCancel(context.Background())
	s.roster.gate.Store(admission.NewGate(admission.Limits{Allow: o.Allow}, admission.NewBudget(0)))
	if l == nil {
		return s
	}
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true) // a conn hides its TLS
	s.http = http.Server{
		Handler: s.handler(), Protocols: &protocols, HTTP2: http2Config(), MaxHeaderBytes: maxHeaderBytes,
		ReadHeaderTimeout: min(headerTimeout, o.RequestTimeout), ReadTimeout: o.RequestTimeout,
		WriteTimeout: o.WriteTimeout,             // pprof adds the duration of a profile
		IdleTimeout:  -1, ConnState: followState, // see idleTimer
		ConnContext: withConn, ErrorLog: log.New(errorLog{s}, "", 0),
	}
	s.listener = o.Guard.Listener(socketListener{l})
	admitted := newQueue()
	s.running.Go(func() { s.http.Serve(admitted) })
	s.running.Go(func() {
		var backlog admission.Backlog
		admission.Accept(s.listener, s.gate, s.closing.Done(), o.Logger, func(nc net.Conn) {
			gaveUp := backlog.Accepted(s.gate(), l, handover.Raw(nc))
			if gaveUp && o.Guard.HasTLS() || !s.gate().Allows(nc) {
				handover.Raw(nc).Close()
				return
			}
			c := s.newConn(nc)
			s.roster.add(c)
			admitted.put(c)
			runtime.Gosched() // a new connection costs as much as several calls
		})
	})
	return s
}

func (s *Server) gate() *admission.Gate { return s.roster.gate.Load() }

// SetDB reports that recovery has finished. The Server is ready from now on, until Drain
// is called or the storage fails.
func (s *Server) SetDB(db *assembly.DB) { s.setSource(&source{database: db, host: db.Direct()}) }

func (s *Server) setSource(db *source) {
	c := db.ServerConfig()
	db.limits = rpc.Limits{Rules: c.Rules(), RequestTimeout: c.RequestTimeout, WriteTimeout: c.WriteTimeout, Gate: c.Gate}
	options := rpc.Options{Guard: s.options.Guard, Limits: db.limits, Audit: s.audit, Health: c.Health}
	options.Activity = db.surveyActivity
	if db.node != nil {
		options.Member, options.Cluster, options.Node = db.node, db.node.Survey, db.node.Status().ID
		options.Shard = func() *int { return db.node.Status().Shard }
	}
	db.handler = rpc.New(options)
	s.roster.moveTo(db.limits.Gate)
	s.db.Store(db)
}

// A database is a single node or a member of a cluster.
type database interface {
	Err() error
	Counters() *counters.DB
	ServerConfig() *server.Config
}

// A Node is a member of a cluster, as *cluster.Node implements it.
type Node interface {
	database
	rpc.Member
	Unfit() string
	Status() admin.NodeStatus
	Survey(ctx context.Context) admin.Status
	SurveyActivity(ctx context.Context) admin.Status
	RoundTrips() map[uint64]counters.Distribution
	Shards() ([]admin.ShardStatus, *shard.Progress)
	Direct() backend.Host
}

// SetNode is SetDB for a member of a cluster, which is ready only while it has a leader.
func (s *Server) SetNode(n Node) {
	s.setSource(&source{database: n, node: n})
}

// A source is the database that a Server reports on.
type source struct {
	database
	node    Node         // nil for a single node
	host    backend.Host // of a single node
	limits  rpc.Limits
	handler *rpc.Handler
}

func (db *source) surveyActivity(ctx context.Context) admin.Status {
	if db.node != nil {
		return db.node.SurveyActivity(ctx)
	}
	own := activity.Of(db.Counters(), db.host.Stats, db.limits.DisableDump)
	return admin.Status{Nodes: []admin.NodeStatus{{Activity: own}}}
}

// Unready makes the readiness checks fail ahead of a shutdown. Requests are served as before.
func (s *Server) Unready() { s.unready.Store(true) }

// Drain reports that the database is shutting down.
func (s *Server) Drain() { s.draining.Store(true) }

// Close closes the listener and all connections. HTTP/2 clients get GOAWAY, and calls in progress
// have closeTimeout to finish. It may be called before or after the database is closed.
func (s *Server) Close() (err error) {
	s.Drain()
	if s.beginClose(); s.listener != nil {
		err = s.listener.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	s.roster.cutIf(func(c *conn) bool { return !c.used.Load() }) // Shutdown would wait for their requests
	s.http.Shutdown(ctx)
	s.running.Wait()
	s.roster.cutIf(func(*conn) bool { return true })
	s.audit.Close()
	return err
}

// notReady returns why the database does not accept requests, or "" if it does.
func (s *Server) notReady() string {
	switch db := s.db.Load(); {
	case db != nil && errors.Is(db.Err(), cluster.ErrRemoved):
		return "removed from the cluster"
	case db != nil && db.Err() != nil:
		return "storage failed"
	case s.unready.Load(), s.draining.Load():
		return "shutting down"
	case db == nil && s.options.Waiting != nil:
		return cmp.Or(s.options.Waiting(), "recovering")
	case db == nil:
		return "recovering"
	case db.node != nil:
		return db.node.Unfit()
	}
	return ""
}

func (s *Server) state() metrics.State {
	g := s.options.Guard
	state := metrics.State{
		Ready: s.notReady() == "", HasTLS: g.HasTLS(), HasUsers: g.HasUsers(), Names: s.options.MetricsNames,
		CertificateExpiry: g.CertificateExpiry().Unix(), ReloadFailed: g.ReloadFailed(),
		HasQuotaFile: s.options.HasQuotaFile,
	}
	if failed := s.options.ReloadFailed; failed != nil && failed() {
		state.ReloadFailed = true
	}
	if db := s.db.Load(); db != nil {
		if db.node != nil {
			state.Node = new(db.node.Status())
			state.RoundTrips = db.node.RoundTrips()
			state.Shards, state.Balance = db.node.Shards()
		}
		state.DB, state.Conditions = db.Counters(), db.ServerConfig().Health.Report().Conditions
	}
	return state
}

// errorLog receives the messages of net/http. Anyone who can connect can cause a protocol error, so
// only panics are logged as warnings.
type errorLog struct{ server *Server }

func (l errorLog) Write(line []byte) (int, error) {
	message, level := strings.TrimSpace(strings.TrimPrefix(string(line), "http: ")), slog.LevelDebug
	if strings.Contains(message, "panic serving") {
		level = slog.LevelWarn
	}
	l.server.options.Logger.Log(context.Background(), level, "HTTP server error", "error", message)
	return len(line), nil
}
