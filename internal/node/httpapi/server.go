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
	"weensydb/internal/backend/config"
	"weensydb/internal/backend/counters"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/node/httpapi/metrics"
	"weensydb/internal/node/httpapi/rpc"
	"weensydb/internal/server"
)

// Options configures a Server. The zero value serves plain HTTP to anyone.
type Options struct {
	config.Settings // of the node; they need not be resolved

	NoRPC        bool // refuse the RPC API and the console
	MetricsNames bool // export metrics by user, by quota and by mailbox

	Profiler map[string]http.HandlerFunc // profiler.Handlers, or nil

	ReloadFailed func() bool   // reports failures that Security does not know of; may be nil
	Waiting      func() string // what the node waits for before it opens its database, or ""; may be nil
	ConfigReport func() any    // what administrators get as JSON at ConfigPath; may be nil
}

const (
	headerTimeout  = 10 * time.Second // for the TLS handshake and a header, unless RequestTimeout is shorter
	idleTimeout    = 2 * time.Minute
	maxHeaderBytes = 16 << 10
	closeTimeout   = time.Second // for the last replies
)

// A Server serves HTTP. It starts before the database is open, so that health checks are
// answered during recovery. Its methods are safe for concurrent use.
type Server struct {
	options    Options
	guard      *auth.Guard // options.Security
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

// Serve starts serving l in the background, with TLS if o.Security has a certificate.
// Close closes l. With a nil l, the Server serves nothing.
func Serve(l net.Listener, o Options) *Server {
	o.Settings = o.WithDefaults()
	s := &Server{options: o, audit: audit.New(o.Logger), roster: roster{conns: map[*conn]struct{}{}, allowance: admission.NewBudget(streamAllowance)}}
	s.guard = (*auth.Guard)(o.Security)
	s.closing, s.beginClose = context.WithCancel(context.Background())
	s.roster.gate.Store(admission.NewGate(admission.Limits{Allow: o.Allow}, admission.NewBudget(0)))
	if l == nil {
		return s
	}
	s.http = http.Server{
		Handler: s.handler(), MaxHeaderBytes: maxHeaderBytes,
		ReadHeaderTimeout: min(headerTimeout, o.RequestTimeout), ReadTimeout: o.RequestTimeout,
		WriteTimeout: o.WriteTimeout, // pprof adds the duration of a profile
		IdleTimeout:  cmp.Or(o.IdleTimeout, idleTimeout),
		ConnContext:  withConn, ErrorLog: log.New(errorLog{s}, "", 0),
	}
	s.listener = s.guard.Listener(socketListener{l})
	http1 := newQueue()
	s.running.Go(func() { s.http.Serve(http1) })
	s.running.Go(func() {
		var backlog admission.Backlog
		admission.Accept(s.listener, s.gate, s.closing.Done(), o.Logger, func(nc net.Conn) {
			gaveUp := backlog.Accepted(s.gate(), l, netconn.Raw(nc))
			if gaveUp && s.guard.HasTLS() || !s.gate().Allows(nc) {
				netconn.Raw(nc).Close()
				return
			}
			c := s.newConn(nc)
			s.roster.add(c)
			s.running.Go(func() { c.serve(http1) })
			runtime.Gosched() // a new connection costs as much as several calls
		})
	})
	return s
}

func (s *Server) gate() *admission.Gate { return s.roster.gate.Load() }

// A Host is a node, as *host.Host implements it.
type Host interface {
	Err() error
	Counters() *counters.DB
	Activity(context.Context) activity.Survey
	ServerConfig() *server.Config
	Direct() backend.Host
}

// A Member is what a node of a cluster adds to its Host, as *cluster.Node implements it.
type Member interface {
	rpc.Member
	Unfit() string
	SetConsole(url string)
	RoundTrips() map[uint64]counters.Distribution
	Shards() ([]admin.ShardStatus, *shard.Progress)
}

// A source is the node that a Server reports on.
type source struct {
	Host
	member  Member // nil for a single node
	handler *rpc.Handler
}

// SetHost reports that recovery has finished. The Server is ready from now on, until Drain is called or the node
// fails. member is nil for a single node. A member is ready only while it has a leader.
func (s *Server) SetHost(h Host, member Member) {
	c := h.ServerConfig()
	handler := rpc.New(rpc.Options{
		Rules: c.Rules(), Guard: s.guard, Health: c.Health, Activity: h.Activity, Member: member, Audit: s.audit,
		Now: c.Now,
	})
	if member != nil && s.listener != nil && !s.options.NoRPC {
		member.SetConsole(consoleURL(s.listener.Addr(), member.Status().Address, s.guard.HasTLS(), s.guard.HasUsers()))
	}
	s.roster.moveTo(c.Gate)
	s.db.Store(&source{Host: h, member: member, handler: handler})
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
	cutAll := func() { s.roster.cutIf(func(*conn) bool { return true }) }
	stop := context.AfterFunc(ctx, cutAll)
	defer stop()
	s.http.Shutdown(ctx)
	s.running.Wait()
	cutAll()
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
	case db.member != nil:
		return db.member.Unfit()
	}
	return ""
}

func (s *Server) state() metrics.State {
	g := s.guard
	state := metrics.State{
		Ready: s.notReady() == "", HasTLS: g.HasTLS(), HasUsers: g.HasUsers(), Names: s.options.MetricsNames,
		CertificateExpiry: g.CertificateExpiry().Unix(), ReloadFailed: g.ReloadFailed(),
		HasQuotaFile: s.options.Quotas != nil,
	}
	if failed := s.options.ReloadFailed; failed != nil && failed() {
		state.ReloadFailed = true
	}
	if db := s.db.Load(); db != nil {
		if db.member != nil {
			state.Node = new(db.member.Status())
			state.RoundTrips = db.member.RoundTrips()
			state.Shards, state.Balance = db.member.Shards()
		}
		state.Conditions = db.ServerConfig().Health.Report().Conditions // first, because it may survey the mailboxes
		state.DB = db.Counters()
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
