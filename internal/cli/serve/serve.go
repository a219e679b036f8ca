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
	Weensy   []string `group:"Listeners:" placeholder:"ADDR" sep:"none" default:"${listener}" help:"Listen with the WeensyDB dialect; may be repeated; empty: off."`
	Memcache []string `group:"Listeners:" placeholder:"ADDR" sep:"none" default:"${memcache}" help:"Listen with memcached's text and meta protocols; may be repeated; empty: off."`
	HTTP     string   `name:"http" group:"Listeners:" placeholder:"ADDR" default:"${http}" help:"The console. It is not in this version yet and nothing listens there: only the default and empty are accepted."`

	Dir         string   `group:"Storage:" placeholder:"DIR" default:"${dir}" help:"Directory of the log; made if it is not there. One server at a time has it."`
	Durability  string   `group:"Storage:" placeholder:"MODE" default:"always" help:"What a crash can take back: always: nothing that was answered; interval: at most the last second; none: anything since the last stop."`
	Cache       onOff    `group:"Storage:" help:"Be a cache: evict when full. Otherwise a full store refuses new values and keeps the old ones."`
	Memory      string   `group:"Storage:" placeholder:"SIZE" help:"Bound of the items and the connections' buffers together, such as 512MiB or 4G. Default: half of what the process may use."`
	MaxItemSize string   `group:"Storage:" placeholder:"SIZE" default:"1MiB" help:"Bound of a key and its value together."`
	Threads     string   `group:"Limits:" placeholder:"N" help:"Threads that run the program at once. Default: the processors."`
	MaxConns    string   `group:"Limits:" placeholder:"N" default:"10000" help:"Open connections of all listeners; lowered to the limit of descriptors."`
	PerAddr     string   `name:"max-conns-per-addr" group:"Limits:" placeholder:"N" default:"0" help:"Maximum open TCP connections from one IP address; 0: no limit."`
	IdleTimeout string   `group:"Limits:" placeholder:"D" default:"0" help:"Close a connection that has sent nothing for so long; 0: never."`
	Request     string   `name:"request-timeout" group:"Limits:" placeholder:"D" default:"30s" help:"Close a connection whose request, once begun, is not complete after so long."`
	Write       string   `name:"write-timeout" group:"Limits:" placeholder:"D" default:"30s" help:"Close a connection that has not taken a reply after so long."`
	Drain       string   `name:"drain-timeout" group:"Limits:" placeholder:"D" default:"10s" help:"How long a stop waits for connections to be answered."`
	TLSCert     string   `name:"tls-cert" group:"Security:" placeholder:"F" help:"TLS certificate. Not in this version yet."`
	TLSKey      string   `name:"tls-key" group:"Security:" placeholder:"F" help:"TLS key. Not in this version yet."`
	TLSClientCA string   `name:"tls-client-ca" group:"Security:" placeholder:"F" help:"TLS certificates of those who sign clients'. Not in this version yet."`
	AuthFile    string   `group:"Security:" placeholder:"F" help:"File of users and passwords. Not in this version yet."`
	Allow       []string `group:"Security:" placeholder:"CIDR" sep:"none" help:"Only these networks or addresses may connect over TCP, 127.0.0.0/8 being this machine; may be repeated."`
	Insecure    onOff    `group:"Security:" help:"Permit listening beyond loopback, although there is neither TLS nor authentication."`
	Config      string   `placeholder:"FILE" help:"A TOML file with settings by their flags' names; at most 256 KiB."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `A flag wins over its environment variable, that one over the file. Lists in variables are separated by commas. A SIZE is 512MiB, 512Mi or 4G, in powers of two; a duration D is 30s, 5m, 1h30m or 1d.

All mistakes are reported at once, with exit code 2. SIGINT (Ctrl-C), SIGTERM and SIGQUIT answer what has arrived and stop, with exit code 0; a second signal stops at once. SIGHUP is ignored.`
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
		log.Error("stopping: the storage has failed; whatever was not answered has an unknown outcome", "err", db.Err())
	case got = <-signals:
		log.Info("stopping: answering what has arrived",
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
			log.Info("still stopping; another signal stops at once")
		case got = <-signals:
			if window == nil {
				return fmt.Errorf("stopped at once by a second signal (%v)", got)
			}
		}
	}
}
