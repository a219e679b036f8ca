// Package bench implements the bench command, a front end to package load.
package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/ports"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/load"
)

// Command runs a load against one or two servers and reports the results.
type Command struct {
	session.Target
	VS     string `name:"vs" group:"Targets:" placeholder:"ADDR" env:"-" help:"Second server to compare with. The two are measured in alternating rounds."`
	Meta   bool   `group:"Targets:" env:"-" xor:"protocol" help:"Use memcached's meta commands on servers that support them."`
	Binary bool   `group:"Targets:" env:"-" xor:"protocol" help:"Use memcached's binary protocol, which has no transactions or locks."`
	PID    int    `name:"pid" group:"Targets:" placeholder:"N" env:"-" help:"Server process whose CPU time is reported. Default: on Linux, the local process that listens on the address."`
	VSPID  int    `name:"vs-pid" group:"Targets:" placeholder:"N" env:"-" help:"Like --pid, for the --vs server."`

	VSAccess session.Access `embed:"" prefix:"vs-" envprefix:"WEENSYDB_VS_" set:"password=WEENSYDB_VS_PASSWORD" group:"TLS and login for --vs:"`

	Workload    string  `group:"Workload:" env:"-" placeholder:"NAME" help:"Run an application instead of reads and sets: sessions, counters, jobs or retries."`
	Reads       float64 `group:"Workload:" env:"-" placeholder:"FRACTION" default:"0.9" help:"Fraction of operations that are reads; the rest are sets."`
	Page        int     `group:"Workload:" env:"-" placeholder:"N" default:"1" help:"Keys per read."`
	Transaction int     `group:"Workload:" env:"-" placeholder:"N" default:"0" help:"Make each operation a transaction that reads or sets this many keys; 0 disables transactions."`
	Locks       bool    `group:"Workload:" env:"-" help:"Make each operation acquire and release a lock."`

	Keys      int     `group:"Keys and values:" env:"-" placeholder:"N" default:"100000" help:"Number of distinct keys."`
	Zipf      float64 `group:"Keys and values:" env:"-" placeholder:"S" default:"0" help:"Zipf exponent of key popularity, such as 0.99; 0 is uniform."`
	KeySize   string  `group:"Keys and values:" env:"-" placeholder:"SIZE" default:"16" help:"Key size in bytes: 16, 16-64, or etc."`
	ValueSize string  `group:"Keys and values:" env:"-" placeholder:"SIZE" default:"100" help:"Value size in bytes: 100, 4Ki, 10-1000, or etc (the distribution of Facebook's ETC pool)."`
	Fill      bool    `group:"Keys and values:" env:"-" negatable:"" default:"true" help:"Set every key before measuring."`
	Seed      uint64  `group:"Keys and values:" env:"-" placeholder:"N" default:"1" help:"Random seed."`

	Connections int     `group:"Clients:" env:"-" short:"c" placeholder:"N" default:"50" help:"Number of concurrent connections."`
	Pipeline    int     `group:"Clients:" env:"-" short:"P" placeholder:"N" default:"1" help:"Operations that a connection sends before it waits for replies."`
	Threads     int     `group:"Clients:" env:"-" placeholder:"N" default:"1" help:"Load generator threads."`
	Rate        float64 `group:"Clients:" env:"-" placeholder:"N" default:"0" help:"Fixed arrival rate in operations per second (open loop); 0 sends as fast as the server replies."`

	Time   time.Duration `group:"Measurement:" env:"-" placeholder:"D" default:"10s" help:"Total measurement time per server, over all rounds."`
	Warm   time.Duration `group:"Measurement:" env:"-" placeholder:"D" default:"500ms" help:"Warm-up time before each round."`
	Rounds int           `group:"Measurement:" env:"-" placeholder:"N" help:"Number of rounds. Default: 1, or 5 with --vs."`
	JSON   bool          `name:"json" group:"Measurement:" env:"-" help:"Print the result as JSON."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `Detects whether the server is WeensyDB, memcached or Redis, and verifies every reply, including the value. It writes keys named k000... and does not delete them.

With --workload, an operation reads a session and extends its expiry; increments a counter named c000... that expires after a minute; or sends, takes and acknowledges a job in the queue bench-jobs. With retries, each job in the queue bench-retries is first released with a delay of 10 ms.

Without --rate, clients wait for replies, so a stalled server receives fewer requests and the stall barely affects the percentiles. With --rate, latency is measured from each operation's scheduled time, so a stall counts against every operation it delays.

  weensydb bench
  weensydb bench --server 127.0.0.1:11211 --pipeline 16 --value-size etc --zipf 0.99
  weensydb bench --rate 20000 --time 1m
  weensydb bench --workload sessions --value-size 1000
  weensydb bench --page 521 --reads 1
  weensydb bench --transaction 2 --reads 0 --vs 127.0.0.1:6379

Exits with code 1 if the server rejected operations or returned wrong values. Ctrl-C prints the results so far.`
}

// Run executes the command.
func (c *Command) Run(s *session.Session) error {
	ctx, stop := exit.NotifyStop()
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
	for _, no := range []error{load.ErrUnsupported, load.ErrBehind, load.ErrRefused, handshake.ErrRejected, handshake.ErrNoUsers, context.Canceled} {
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
		Workload: c.Workload, Seed: c.Seed, Patience: c.Timeout,
	}
	rounds := cmp.Or(c.Rounds, map[bool]int{false: 1, true: 5}[c.VS != ""])
	if err := session.Above0("--timeout", c.Timeout); err != nil {
		return config, load.Plan{}, err
	}
	mistakes := exit.JoinMistakes(nil, config.Validate())
	if rounds < 1 || c.Time <= 0 || c.Warm < 0 {
		mistakes = append(mistakes, fmt.Errorf("--rounds %d --time %v --warm %v: rounds and time must be positive, and warm-up must not be negative", c.Rounds, c.Time, c.Warm))
	}
	if len(mistakes) > 0 {
		return config, load.Plan{}, &exit.Failure{Code: exit.CodeUsage, Err: errors.Join(mistakes...)}
	}
	return config, load.Plan{Warm: c.Warm, Length: c.Time / time.Duration(rounds), Rounds: rounds}, nil
}

// targets finds out what the servers speak, and which processes they are.
func (c *Command) targets(ctx context.Context, s *session.Session) ([]load.Target, error) {
	address := remote.DefaultWeensy
	if c.Binary {
		address = remote.DefaultMemcache
	}
	first, err := c.target(ctx, s, cmp.Or(c.Server, s.Server, address), c.PID, s.Access, "")
	if err != nil || c.VS == "" {
		return []load.Target{first}, err
	}
	second, err := c.target(ctx, s, c.VS, c.VSPID, c.VSAccess, "vs-")
	return []load.Target{first, second}, err
}

// target describes one server. prefix is that of its TLS and login flags.
func (c *Command) target(ctx context.Context, s *session.Session, address string, pid int, access session.Access, prefix string) (load.Target, error) {
	t := load.Target{Address: address, PID: pid}
	security, err := s.Load(access, prefix)
	if err = cmp.Or(err, security.CheckAddr(address)); err != nil {
		return t, err
	}
	if address, err = security.Leader(ctx, address, c.Timeout); err != nil {
		return t, err
	}
	t.Address, t.Security = address, security.Options
	asking, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	t.Protocol, err = t.Detect(asking)
	switch {
	case c.Binary && security.User != "" && handshake.Closed(err): // memcached with SASL accepts no text
		t.Protocol = load.Binary
	case err != nil:
		return t, cmp.Or(security.Explain(address, err), exit.Unreachable("no response from a server at %s: %w", address, remote.Cause(err)))
	case c.Binary && t.Protocol == load.Weensy:
		return t, exit.Misused("--binary needs a memcache listener, such as %s, but %s is a dialect listener", remote.DefaultMemcache, address)
	case c.Binary && t.Protocol == load.Classic:
		t.Protocol = load.Binary
	case c.Meta && t.Protocol == load.Classic:
		t.Protocol = load.Meta
	}
	t.Name = fmt.Sprintf("%s (%s)", address, t.Protocol)
	if t.PID == 0 {
		t.PID = localProcess(address)
	}
	return t, nil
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
