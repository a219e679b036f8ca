package serve

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/cli/supervise"
	"weensydb/internal/cluster"
	"weensydb/internal/engine"
	"weensydb/internal/node/assembly"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/server/host"
	"weensydb/internal/wire"
)

// Options describe a server process. The caller has validated them.
type Options struct {
	Config   config.Settings
	TLS      auth.TLSPolicy // for LoadSecurity
	Threads  int            // 0: the runtime follows the cgroup's limit
	HTTP     string         // address of the HTTP listener; "": none
	NoRPC    bool           // do not serve the RPC API and the console there
	Pprof    bool           // serve the profiler there
	Names    bool           // name users and quotas in the metrics
	JSON     bool           // log as JSON
	Level    slog.Level     // of the least important message that is logged
	Warnings []string       // logged after the banner

	// MemoryTarget, if set, returns the memory that the process should stay within for a memory limit.
	MemoryTarget func(limit int64) int64

	// Listen, if set, opens more memcache listeners after recovery.
	Listen func() ([]endpoint.Listener, error)

	// Listening, if set, is called once all listeners are open. flush waits until the
	// messages logged so far are written.
	Listening func(log *slog.Logger, flush func())

	shutdownDelay time.Duration // between SIGTERM and the shutdown
	maxMemory     int64         // up to which Config.Memory rises for existing data; 0 if it is no default
	started       configFile    // as it was read at the start
	files         []*fileSet    // that are reloaded
	member        *member       // nil for a single node
	httpOptional  bool          // a failure to listen on HTTP is only a warning
}

// A process is a running server.
type process struct {
	*Options
	log     *serverLog
	signals chan os.Signal // those that stop it
	systemd notifier
	usable  int64             // bytes of memory; 0 if unknown
	resized func(limit int64) // follows a change of the memory limit

	opened    atomic.Pointer[instance] // nil until the data is loaded
	reporting sync.Mutex               // serializes configReport, to limit its memory
}

// A database is an *assembly.DB or a *cluster.Node.
type database interface {
	Failed() <-chan struct{}
	Err() error
	Close() error
}

// An instance is a database whose listeners are open.
type instance struct {
	database
	host       *host.Host
	member     httpapi.Member      // nil for a single node
	own        []endpoint.Listener // those of Options.Listen
	membership string              // for the banner; "" for a single node
	memory     int64               // the limit in effect
}

// Reject reports configuration errors in the log's format, and returns the exit status.
func (o *Options) Reject(s *session.Session, mistakes []error) error {
	if hidden := len(mistakes) - exit.MaxTold; hidden > 1 {
		mistakes = append(mistakes[:exit.MaxTold], fmt.Errorf("%d more errors", hidden))
	}
	return o.Fail(s, &exit.Failure{Code: exit.CodeUsage, Err: errors.Join(mistakes...)})
}

// Fail is Reject for any other error that keeps the server from running. err may be nil.
func (o *Options) Fail(s *session.Session, err error) error {
	if !o.JSON {
		return err
	}
	log := o.newLog(s.Stderr)
	defer log.out.Close()
	return log.report(err)
}

// Run serves until a signal or a storage failure. It reports its own error, and returns the
// exit status.
func (o *Options) Run(s *session.Session) error {
	exit.AbortOnCrash()
	p := &process{Options: o, signals: make(chan os.Signal, 2)}
	// Notified before the listeners open, and until the exit, so that no signal finds the default.
	signal.Notify(p.signals, os.Interrupt, syscall.SIGTERM)
	if supervise.IgnoredAtStart(syscall.SIGQUIT) {
		signal.Ignore(syscall.SIGQUIT)
	} else {
		signal.Notify(p.signals, syscall.SIGQUIT)
	}
	reloads := make(chan os.Signal, 1)
	handleDaemonSignals(reloads)
	if o.Config.CacheFile != "" {
		notifySave(p.signals)
	}

	// The final error goes through the queue too, or a stalled reader would block the exit.
	p.log = o.newLog(s.Stderr)
	defer p.log.out.Close()
	o.Config.Logger = p.log.Logger
	go p.followFiles(reloads) // on its own, so that a reload delays neither recovery nor shutdown
	if o.Threads > 0 {
		runtime.GOMAXPROCS(o.Threads)
	}
	p.usable = usableMemory()
	limitReceiveBuffers(p.usable)
	defer p.limitHeap(p.usable)()
	recovery := progress.New("recovering", p.log.out, p.log.Logger)
	recovery.Bars = session.IsTerminal(s.Stderr) && !o.JSON
	return p.log.report(p.serve(recovery))
}

// serve opens the HTTP listener, recovers the database, opens the other listeners and waits.
func (p *process) serve(recovery *progress.Progress) error {
	web, webAddr, err := p.serveHTTP()
	if err != nil {
		return explainOpen(err, p.Config)
	}
	defer web.Close()
	db, err := p.openUnlessStopped(recovery)
	if err != nil {
		tried := p.Config
		tried.Memory = max(tried.Memory, p.maxMemory)
		return &exit.Failure{Code: exit.Code(err), Err: explainOpen(err, tried)}
	}
	p.opened.Store(db)
	web.SetHost(db.host, db.member)
	p.announce(db, webAddr)
	p.warn(db.memory, p.usable)
	for _, warning := range slices.Concat(p.Warnings, p.securityWarnings(), p.passwordWarnings(db.own), p.Config.QuotaWarnings()) {
		p.log.Warn(warning)
	}
	if p.Listening != nil {
		p.Listening(p.log.Logger, p.log.flush)
	}
	p.systemd.ready()

	p.waitForStop(db, web)
	p.systemd.stopping(p.Config.DrainTimeout)
	web.Drain()
	err = p.stop(db)
	if p.member != nil && db.Err() != nil {
		return p.explainMember(db.Err())
	}
	return err
}

// openUnlessStopped opens the database. A signal ends the wait for a long recovery: the
// process may end at any moment of it.
func (p *process) openUnlessStopped(recovery *progress.Progress) (*instance, error) {
	type result struct {
		db  *instance
		err error
	}
	settings := p.Config
	settings.Progress = func(done, total int64) {
		recovery.Show(done, total)
		p.systemd.progress("recovering: read", done, total)
	}
	var saving *progress.Progress
	settings.SaveProgress = func(done, total int64) {
		if saving == nil {
			saving = progress.New("saving the cache", p.log.out, p.log.Logger)
			saving.Bars, saving.Verb = recovery.Bars, "saved"
		}
		if saving.Show(done, total); done == total {
			saving.End()
		}
		p.systemd.progress("saving the cache:", done, total)
	}
	open := p.openSingle
	if p.member != nil {
		open = p.openMember
	}
	opened := make(chan result, 1)
	go func() {
		db, err := open(settings)
		recovery.End()
		opened <- result{db, err}
	}()
	select {
	case r := <-opened:
		return r.db, r.err
	case got := <-p.signals:
		if p.member != nil && p.member.joining {
			return nil, fmt.Errorf("stopped by a signal (%v) while joining the cluster", got)
		}
		return nil, fmt.Errorf("stopped by a signal (%v) during recovery", got)
	}
}

// openSingle opens the database of a single node and its listeners.
func (p *process) openSingle(settings config.Settings) (*instance, error) {
	memory := settings.Memory
	settings.Memory = max(memory, p.maxMemory)
	p.resized(settings.Memory)
	if err := settings.Validate(); err != nil {
		return nil, err
	}
	c := p.resolve(settings)
	c.Dedicated = true
	db, err := assembly.Start(c, nil)
	if err != nil {
		return nil, explainSingle(err, settings.Dir)
	}
	if memory < settings.Memory && !db.Local().LowerMemory(memory) {
		memory = settings.Memory
	}
	own, err := p.serveOwn(db)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &instance{database: db, host: db.Host(), own: own, memory: memory}, nil
}

// resolve returns the configuration of this process for valid settings.
func (p *process) resolve(settings config.Settings) engine.Config {
	c := engine.NewConfig(settings.Resolve())
	c.Resized = p.resized
	return c
}

// serveOwn serves the listeners of Options.Listen until db closes, and returns them.
func (p *process) serveOwn(db *assembly.DB) ([]endpoint.Listener, error) {
	if p.Listen == nil {
		return nil, nil
	}
	listeners, err := p.Listen()
	for _, l := range listeners {
		go db.Serve(l, wire.Memcache)
	}
	return listeners, err
}

// waitForStop blocks until a signal, or until the database fails.
func (p *process) waitForStop(db database, web *httpapi.Server) {
	var got os.Signal
	select {
	case <-db.Failed():
	case got = <-p.signals:
	}
	if got == syscall.SIGTERM && p.shutdownDelay > 0 {
		web.Unready()
		p.systemd.stopping(p.shutdownDelay + p.Config.DrainTimeout)
		got = p.delayShutdown(db)
	}
	switch err := db.Err(); {
	case got != nil:
		p.log.Info("stopping: finishing pending requests",
			"signal", got.String(), "drain_timeout", p.Config.ConnectionDrain().String())
	case errors.Is(err, cluster.ErrRemoved):
		p.log.Info("stopping: this node is no longer a member")
	case p.member != nil:
		p.log.Error("stopping: this node has failed; the outcome of unacknowledged requests is unknown", "err", err)
	default:
		p.log.Error("stopping: storage has failed; the outcome of unacknowledged requests is unknown", "err", err)
	}
}

// delayShutdown gives load balancers time to notice that the server is not ready. It returns the
// signal that the shutdown is due to, or nil if the database has failed meanwhile.
func (p *process) delayShutdown(db database) os.Signal {
	p.log.Info("stopping: not ready, but serving until the delay ends", "shutdown_delay", p.shutdownDelay.String())
	for end, window := time.After(p.shutdownDelay), time.After(duplicateWindow); ; {
		select {
		case <-db.Failed():
			return nil
		case <-end:
			return syscall.SIGTERM
		case <-window:
			for window = nil; len(p.signals) > 0; {
				<-p.signals
			}
			p.log.Info("send another signal to end the delay")
		case got := <-p.signals:
			if window == nil {
				return got
			}
		}
	}
}

// duplicateWindow is how long further signals count as the first one. timeout(1), for
// example, signals its child and then the whole process group.
const duplicateWindow = 200 * time.Millisecond

// stop closes the database, and waits until that is done or there is another signal.
func (p *process) stop(db database) error {
	closed := make(chan error, 1)
	go func() { closed <- db.Close() }()
	for window := time.After(duplicateWindow); ; {
		select {
		case err := <-closed:
			if err != nil {
				return fmt.Errorf("stopping: %w", err)
			}
			p.log.Info("stopped")
			return nil
		case <-window:
			for window = nil; len(p.signals) > 0; {
				<-p.signals
			}
			message := "still stopping; send another signal to exit immediately"
			if p.Config.CacheFile != "" {
				message += ", without saving the cache"
			}
			p.log.Info(message)
		case got := <-p.signals:
			if window == nil {
				return fmt.Errorf("shutdown aborted by a second signal (%v)", got)
			}
		}
	}
}
