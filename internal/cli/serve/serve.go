// Package serve implements the serve command: settings, startup messages, signals and
// shutdown.
package serve

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/logqueue"
	"weensydb/internal/supervise"
)

// Command declares the flags of serve. All are text: settings.go merges them with the
// environment and the file and records the source of each, and config.go parses them and
// reports every error.
type Command struct {
	Weensy   []string `group:"Listeners:" placeholder:"ADDR" sep:"none" default:"${listener}" help:"Listen address for the WeensyDB dialect. Repeatable; an empty value disables it."`
	Memcache []string `group:"Listeners:" placeholder:"ADDR" sep:"none" default:"${memcache}" help:"Listen address for memcached's text and meta protocols. Repeatable; an empty value disables it."`
	HTTP     string   `name:"http" group:"Listeners:" placeholder:"ADDR" default:"${http}" help:"Reserved for the web console. Nothing listens here; only the default or an empty value is accepted."`

	Dir         string   `group:"Storage:" placeholder:"DIR" default:"${dir}" help:"Data directory, created if missing. Only one server can use it at a time."`
	Durability  string   `group:"Storage:" placeholder:"MODE" default:"always" help:"When the write-ahead log is fsynced: always (before each reply), interval (a crash can lose the last second) or none (a crash can lose everything since startup)."`
	Cache       onOff    `group:"Storage:" help:"Run as a cache: keep nothing on disk, and evict items when memory is full. Without it, a full server rejects writes that need memory."`
	Memory      string   `group:"Storage:" placeholder:"SIZE" help:"Memory limit for items and connection buffers, such as 512MiB or 4G. Default: half of RAM or of the cgroup limit."`
	MaxItemSize string   `group:"Storage:" placeholder:"SIZE" default:"1MiB" help:"Maximum combined size of a key and its value."`
	Threads     string   `group:"Limits:" placeholder:"N" help:"Maximum number of threads that run at once. Default: the number of CPUs."`
	MaxConns    string   `group:"Limits:" placeholder:"N" default:"10000" help:"Maximum open connections on all listeners; lowered to fit the file descriptor limit."`
	PerAddr     string   `name:"max-conns-per-addr" group:"Limits:" placeholder:"N" default:"0" help:"Maximum open TCP connections from one IP address; 0 means no limit."`
	IdleTimeout string   `group:"Limits:" placeholder:"D" default:"0" help:"Close a connection that sends nothing for this long; 0 means never."`
	Request     string   `name:"request-timeout" group:"Limits:" placeholder:"D" default:"30s" help:"Close a connection that takes longer than this to send one request."`
	Write       string   `name:"write-timeout" group:"Limits:" placeholder:"D" default:"30s" help:"Close a connection that does not read a reply within this time."`
	Drain       string   `name:"drain-timeout" group:"Limits:" placeholder:"D" default:"10s" help:"How long shutdown waits for pending requests."`
	TLSCert     string   `name:"tls-cert" group:"Security:" placeholder:"F" help:"TLS certificate. Not supported yet."`
	TLSKey      string   `name:"tls-key" group:"Security:" placeholder:"F" help:"TLS private key. Not supported yet."`
	TLSClientCA string   `name:"tls-client-ca" group:"Security:" placeholder:"F" help:"CA certificates for verifying clients. Not supported yet."`
	AuthFile    string   `group:"Security:" placeholder:"F" help:"File of users and passwords. Not supported yet."`
	Allow       []string `group:"Security:" placeholder:"CIDR" sep:"none" help:"Accept TCP connections only from these networks or addresses; add 127.0.0.0/8 for local clients. Repeatable."`
	Insecure    onOff    `group:"Security:" help:"Allow non-loopback listen addresses, although there is no TLS or authentication."`
	Config      string   `placeholder:"FILE" help:"TOML configuration file, with flag names as keys; at most 256 KiB."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `Flags override environment variables, which override the configuration file. In a variable, commas separate the items of a list. A SIZE is 512MiB, 512Mi or 4G, in powers of two; a duration D is 30s, 5m, 1h30m or 1d. All configuration errors are reported together, with exit code 2.

On SIGINT (Ctrl-C), SIGTERM or SIGQUIT the server finishes pending requests and exits with code 0. A second signal exits immediately. SIGHUP is ignored.`
}

// Serve runs a server until it is stopped. mistakes are the errors found while parsing.
func (*Command) Serve(s *session.Session, ctx *kong.Context, mistakes []error) error {
	flags := ctx.Selected().Flags
	settings, wrong := gather(flags, givenFlags(ctx), os.LookupEnv)
	opts, more := settings.options()
	if mistakes = append(append(mistakes, wrong...), more...); len(mistakes) > 0 {
		if hidden := len(mistakes) - exit.MaxTold; hidden > 1 {
			mistakes = append(mistakes[:exit.MaxTold], fmt.Errorf("%d more errors", hidden))
		}
		return &exit.Failure{Code: exit.CodeUsage, Err: errors.Join(mistakes...)}
	}
	// Notified before the listeners open, and until the exit, so that no signal finds the default.
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if supervise.IgnoredAtStart(syscall.SIGQUIT) {
		signal.Ignore(syscall.SIGQUIT)
	} else {
		signal.Notify(signals, syscall.SIGQUIT)
	}
	ignoreDaemonSignals()

	// The final error goes through the queue too, or a stalled reader would block the exit.
	out := logqueue.New(s.Stderr)
	defer out.Close()
	if err := runServer(opts, signals, out, session.IsTerminal(s.Stderr)); err != nil {
		return &exit.Failure{Code: (&session.Session{Stderr: out}).Report(err)}
	}
	return nil
}

// runServer opens the database and serves until a signal or a storage failure.
func runServer(opts *options, signals <-chan os.Signal, out io.Writer, terminal bool) error {
	log := slog.New(slog.NewTextHandler(out, nil))
	opts.config.Logger = log
	if opts.threads > 0 { // otherwise the runtime follows the control group's limit
		runtime.GOMAXPROCS(opts.threads)
	}
	if opts.gcLimit > 0 {
		debug.SetMemoryLimit(opts.gcLimit)
	}
	recovery := progress.New("recovering", out, log)
	recovery.Bars = terminal
	db, err := openUnlessStopped(opts.config, signals, recovery)
	if err != nil {
		return explainOpen(err, opts.config)
	}
	opts.announce(out, db)
	for _, warning := range opts.warnings {
		log.Warn(warning)
	}
	return wait(db, signals, log, opts)
}

// openUnlessStopped opens the database. A signal ends the wait for a long recovery: the
// process may end at any moment of it.
func openUnlessStopped(config weensydb.Config, signals <-chan os.Signal, p *progress.Progress) (*weensydb.DB, error) {
	type result struct {
		db  *weensydb.DB
		err error
	}
	config.Progress = p.Show
	opened := make(chan result, 1)
	go func() {
		db, err := weensydb.Open(config)
		p.End()
		opened <- result{db, err}
	}()
	select {
	case r := <-opened:
		return r.db, r.err
	case got := <-signals:
		return nil, fmt.Errorf("stopped by a signal (%v) during recovery", got)
	}
}

// duplicateWindow is how long further signals count as the first one. timeout(1), for
// example, signals its child and then the whole process group.
const duplicateWindow = 200 * time.Millisecond

// wait blocks until a signal, or until the storage fails, and then until the
// server has stopped or there is another signal.
func wait(db *weensydb.DB, signals <-chan os.Signal, log *slog.Logger, opts *options) error {
	var got os.Signal
	select {
	case <-db.Failed():
		log.Error("stopping: storage has failed; the outcome of unacknowledged requests is unknown", "err", db.Err())
	case got = <-signals:
		log.Info("stopping: finishing pending requests",
			"signal", got.String(), "drain_timeout", opts.config.DrainTimeout.String())
	}
	closed := make(chan error, 1)
	go func() { closed <- db.Close() }()
	for window := time.After(duplicateWindow); ; {
		select {
		case err := <-closed:
			if err != nil {
				return fmt.Errorf("stopping: %w", err)
			}
			log.Info("stopped")
			return nil
		case <-window:
			for window = nil; len(signals) > 0; {
				<-signals
			}
			log.Info("still stopping; send another signal to exit immediately")
		case got = <-signals:
			if window == nil {
				return fmt.Errorf("shutdown aborted by a second signal (%v)", got)
			}
		}
	}
}
