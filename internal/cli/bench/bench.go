// Package bench implements the bench command, a front end to package load.
package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/ports"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/load"
)

// Command runs a load against one or two servers and reports the results.
type Command struct {
	session.Target
	VS    string `name:"vs" group:"Targets:" placeholder:"ADDR" env:"-" help:"Another server: the two take turns, and the ratio is told."`
	Meta  bool   `group:"Targets:" env:"-" help:"Speak memcached's meta commands to servers that know them."`
	PID   int    `name:"pid" group:"Targets:" placeholder:"N" env:"-" help:"Process whose processor time is told. Default: the one that listens there, on Linux."`
	VSPID int    `name:"vs-pid" group:"Targets:" placeholder:"N" env:"-" help:"The same of the other server."`

	Reads       float64 `group:"What is asked for:" env:"-" placeholder:"SHARE" default:"0.9" help:"Share of the operations that read; the others set."`
	Page        int     `group:"What is asked for:" env:"-" placeholder:"N" default:"1" help:"Keys that a read asks for at once."`
	Transaction int     `group:"What is asked for:" env:"-" placeholder:"N" default:"0" help:"Each operation is a transaction that reads, or sets, so many keys. 0: none is."`
	Locks       bool    `group:"What is asked for:" env:"-" help:"Each operation takes a lock and releases it."`

	Keys      int     `group:"Keys and values:" env:"-" placeholder:"N" default:"100000" help:"How many keys there are."`
	Zipf      float64 `group:"Keys and values:" env:"-" placeholder:"S" default:"0" help:"Exponent of the keys' popularity, such as 0.99. 0: all are asked for alike."`
	KeySize   string  `group:"Keys and values:" env:"-" placeholder:"SIZE" default:"16" help:"Bytes of a key: 16, 16-64, or etc."`
	ValueSize string  `group:"Keys and values:" env:"-" placeholder:"SIZE" default:"100" help:"Bytes of a value: 100, 4Ki, 10-1000, or etc: as in Facebook's ETC pool."`
	Fill      bool    `group:"Keys and values:" env:"-" negatable:"" default:"true" help:"Set every key before."`
	Seed      uint64  `group:"Keys and values:" env:"-" placeholder:"N" default:"1" help:"Of what is drawn at random."`

	Connections int     `group:"Clients:" env:"-" short:"c" placeholder:"N" default:"50" help:"Clients at a time."`
	Pipeline    int     `group:"Clients:" env:"-" short:"P" placeholder:"N" default:"1" help:"Operations that a client sends before it waits."`
	Threads     int     `group:"Clients:" env:"-" placeholder:"N" default:"1" help:"Threads that do this."`
	Rate        float64 `group:"Clients:" env:"-" placeholder:"N" default:"0" help:"Operations a second that are due, whether the server keeps up or not. 0: as many as it answers."`

	Time   time.Duration `group:"Measuring:" env:"-" placeholder:"D" default:"10s" help:"How long each server is measured, in all rounds together."`
	Warm   time.Duration `group:"Measuring:" env:"-" placeholder:"D" default:"500ms" help:"How long the load is on before each round."`
	Rounds int           `group:"Measuring:" env:"-" placeholder:"N" help:"In how many parts it is measured. Default: 1, or 5 with --vs."`
	JSON   bool          `name:"json" group:"Measuring:" env:"-" help:"Print the result as JSON."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `Each reply is checked, values to the byte. The server may be a WeensyDB, a memcached or a Redis; which, is found out. The keys are k000... and stay there.

Without --rate the clients wait for replies, so that a server that stalls is asked less. With it the latency of an operation counts from when it was due, and a stall shows in all that were due meanwhile.

  weensydb bench
  weensydb bench --server 127.0.0.1:11211 --pipeline 16 --value-size etc --zipf 0.99
  weensydb bench --rate 20000 --time 1m
  weensydb bench --page 521 --reads 1
  weensydb bench --transaction 2 --reads 0 --vs 127.0.0.1:6379

Exit code 1 says that the server refused operations, or gave wrong values. Ctrl-C prints what was measured so far.`
}

// Run executes the command.
func (c *Command) Run(s *session.Session) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return c.run(ctx, s)
}

// run measures until ctx is done, and prints what there is then.
func (c *Command) run(ctx context.Context, s *session.Session) error {
	config, plan, err := c.read()
	if err != nil {
		return err
	}
	targets, err := c.targets(ctx, s)
	if err != nil {
		return err
	}
	say := func(string) {}
	if session.IsTerminal(s.Stderr) {
		say = func(text string) { fmt.Fprint(s.Stderr, clearLine, text) }
	}
	plan.Progress = func(round int, t load.Target, seconds float64, operations int64) {
		text := "warming up"
		if seconds > 0 {
			text = fmt.Sprintf("%.1f s, %s operations/s", seconds, load.Number(float64(operations)/seconds, 0))
		}
		say(fmt.Sprintf("round %d of %d, %s: %s", round+1, plan.Rounds, t.Name, text))
	}
	for _, t := range targets {
		if c.Fill && !c.Locks && err == nil {
			say("filling " + t.Name)
			err = load.Fill(ctx, t, config)
		}
	}
	if err != nil {
		say("")
		return benchFailure(err)
	}
	results, err := load.Measure(ctx, targets, config, plan)
	say("")
	report := &benchReport{Load: config, Warm: plan.Warm.Seconds(), Targets: targets, Results: results}
	if err == nil || len(results[0]) > 0 {
		if err := report.print(s.Stdout, c.JSON); err != nil {
			return err
		}
	}
	if err != nil {
		return benchFailure(err)
	}
	return report.failures()
}

// benchFailure tells a server that says no from one that went away.
func benchFailure(err error) error {
	for _, no := range []error{load.ErrUnsupported, load.ErrBehind, load.ErrRefused, context.Canceled} {
		if errors.Is(err, no) {
			return exit.Refused("%w", err)
		}
	}
	return exit.Unreachable("%w", err)
}

// clearLine goes back to the beginning of a terminal's line, and empties it.
const clearLine = "\r\033[K"

// read understands the flags.
func (c *Command) read() (load.Config, load.Plan, error) {
	config := load.Config{
		Connections: c.Connections, Pipeline: c.Pipeline, Threads: c.Threads, Rate: c.Rate,
		Keys: c.Keys, Zipf: c.Zipf, KeySize: c.KeySize, ValueSize: c.ValueSize,
		Reads: c.Reads, Page: c.Page, Transaction: c.Transaction, Locks: c.Locks,
		Seed: c.Seed, Patience: c.Timeout,
	}
	rounds := cmp.Or(c.Rounds, map[bool]int{false: 1, true: 5}[c.VS != ""])
	if err := session.Above0("--timeout", c.Timeout); err != nil {
		return config, load.Plan{}, err
	}
	mistakes := exit.JoinMistakes(nil, config.Validate())
	if rounds < 1 || c.Time <= 0 || c.Warm < 0 {
		mistakes = append(mistakes, fmt.Errorf("--rounds %d --time %v --warm %v: give at least one round and some time", c.Rounds, c.Time, c.Warm))
	}
	if len(mistakes) > 0 {
		return config, load.Plan{}, &exit.Failure{Code: exit.CodeUsage, Err: errors.Join(mistakes...)}
	}
	return config, load.Plan{Warm: c.Warm, Length: c.Time / time.Duration(rounds), Rounds: rounds}, nil
}

// targets finds out what the servers speak, and which processes they are.
func (c *Command) targets(ctx context.Context, s *session.Session) ([]load.Target, error) {
	all := []load.Target{{Address: cmp.Or(c.Server, s.Server, remote.DefaultWeensy), PID: c.PID}}
	if c.VS != "" {
		all = append(all, load.Target{Address: c.VS, PID: c.VSPID})
	}
	for i := range all {
		t := &all[i]
		asking, cancel := context.WithTimeout(ctx, c.Timeout)
		protocol, err := load.Detect(asking, t.Address)
		cancel()
		if err != nil {
			return nil, exit.Unreachable("no answer from a server at %s: %w", t.Address, remote.Cause(err))
		}
		if protocol == load.Classic && c.Meta {
			protocol = load.Meta
		}
		t.Protocol, t.Name = protocol, fmt.Sprintf("%s (%s)", t.Address, protocol)
		if t.PID == 0 {
			t.PID = localProcess(t.Address)
		}
	}
	return all, nil
}

// localProcess finds the process behind an address of this machine's own; 0: it
// cannot be told.
func localProcess(addr string) int {
	host, _, _ := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return 0
	}
	text, _ := ports.Holder(addr)
	pid, _ := strconv.Atoi(text)
	return pid
}
