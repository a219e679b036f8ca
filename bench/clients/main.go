//go:build linux

// Command clients compares the Go client with gomemcache, and watches with Valkey's pub/sub:
//
//	go run ./clients
//
// The servers share one CPU, and this program has another. The ratios are medians of alternating rounds, with their
// 95% confidence intervals.
//
// Both Go clients use the same cache, so that only they differ. Watched writes are durable, whereas Valkey stores
// nothing. An event counts when all watchers have received it. Every client returns each value in memory of its own.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

const (
	serverProcessor = 0
	clientProcessor = 1

	timeout = time.Minute // of one operation
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "clients:", err)
		os.Exit(1)
	}
}

type benchmark struct {
	programs rival.Programs
	rounds   int
	duration time.Duration
	pin      bool
	dir      string
}

// A workload is one row of the table.
type workload struct {
	name    string
	peer    string
	callers int

	// prepare returns WeensyDB's contender, and then the peer's.
	prepare func(ctx context.Context, s *site) ([]contender, error)
}

// A contender is a client and its server.
type contender struct {
	server  *rival.Server
	operate func(ctx context.Context) error // is called by all callers at once
	settle  func(ctx context.Context) error // waits for the effects of the operations; may be nil
}

var workloads = slices.Concat(watchLoads, callLoads)

func run(ctx context.Context, args []string, out io.Writer) error {
	b, flags := &benchmark{}, flag.NewFlagSet("clients", flag.ExitOnError)
	b.programs.WeensyFlags(flags)
	flags.StringVar(&b.programs.Valkey, "valkey", "valkey-server", "the Valkey `program`")
	flags.IntVar(&b.rounds, "rounds", 11, "measurements of each client and load")
	flags.DurationVar(&b.duration, "duration", 500*time.Millisecond, "time of one measurement")
	flags.BoolVar(&b.pin, "pin", true, "keep the servers on one CPU, and the clients on another")
	only := flags.String("only", "", "measure only the loads whose name contains this")
	flags.Parse(args)
	if b.rounds < 6 || b.duration <= 0 {
		return errors.New("-rounds must be at least 6, and -duration must be positive")
	}
	var err error
	if b.dir, err = os.MkdirTemp("", "clients-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if err := b.programs.Build(b.dir); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s. %s. Load average before the run: %s.\n\n", rival.Machine(), b.programs.Revision(), rival.LoadAverage())
	if b.pin {
		runtime.GOMAXPROCS(1)
		if err := rival.Stay(clientProcessor); err != nil {
			return err
		}
	}
	fmt.Fprint(out, "Operations a second, and in parentheses the CPU time of the server and the client for one, in µs.\n\n")
	fmt.Fprint(out, "| Load | WeensyDB | Peer | Ratio |\n|---|---|---|---|\n")
	for _, w := range workloads {
		if !strings.Contains(w.name, *only) {
			continue
		}
		if err := b.compare(ctx, w, out); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	return nil
}

// compare prints the row of a workload.
func (b *benchmark) compare(ctx context.Context, w workload, out io.Writer) error {
	s := &site{benchmark: b}
	defer s.close()
	contenders, err := w.prepare(ctx, s)
	if err != nil {
		return err
	}
	var turns []rival.Turn
	for _, c := range contenders {
		turns = append(turns, rival.Turn{On: c.server, Measure: func(ctx context.Context, _ int) ([]load.Result, error) {
			result, err := c.measure(ctx, w.callers, b.duration)
			return []load.Result{result}, err
		}})
	}
	results, err := rival.TakeTurns(ctx, turns, 1+b.rounds)
	if err != nil {
		return err
	}
	own, peer := results[0][1:], results[1][1:] // the first round warms up
	ratio := rival.MedianInterval(load.SampleOf(own, rate).Ratios(load.SampleOf(peer, rate)))
	fmt.Fprintf(out, "| %s | %s | %s %s | %s |\n", w.name, show(own), w.peer, show(peer), ratio.Show(2))
	return nil
}

func rate(r load.Result) float64 { return r.Rate }

func show(results []load.Result) string {
	server := load.SampleOf(results, func(r load.Result) float64 { return r.ServerCPU })
	client := load.SampleOf(results, func(r load.Result) float64 { return r.OwnCPU })
	return fmt.Sprintf("%s (%s; %s)",
		load.Number(load.SampleOf(results, rate).Median(), 0), load.Number(server.Median(), 1), load.Number(client.Median(), 1))
}

// measure has each caller repeat the operation for the duration.
func (c contender) measure(ctx context.Context, callers int, duration time.Duration) (load.Result, error) {
	runtime.GC() // of what the other contender has left
	serverBefore, ownBefore, beforeErr := c.cpuTimes()
	began := time.Now()
	operations, err := c.repeat(ctx, callers, began.Add(duration))
	if err == nil && c.settle != nil {
		err = c.settle(ctx)
	}
	took := time.Since(began)
	server, own, afterErr := c.cpuTimes()
	n := float64(operations)
	return load.Result{
		Rate:      n / took.Seconds(),
		ServerCPU: (server - serverBefore).Seconds() * 1e6 / n,
		OwnCPU:    (own - ownBefore).Seconds() * 1e6 / n,
	}, errors.Join(err, beforeErr, afterErr)
}

func (c contender) cpuTimes() (server, own time.Duration, _ error) {
	server, serverErr := load.ProcessorTime(c.server.PID())
	own, ownErr := load.ProcessorTime(os.Getpid())
	return server, own, errors.Join(serverErr, ownErr)
}

// repeat returns the number of operations, which is at least one for each caller.
func (c contender) repeat(ctx context.Context, callers int, end time.Time) (int64, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var operations atomic.Int64
	var running sync.WaitGroup
	for range callers {
		running.Go(func() {
			for more := true; more; more = ctx.Err() == nil && time.Now().Before(end) {
				if err := c.operate(ctx); err != nil {
					fail(err)
				}
				operations.Add(1)
			}
		})
	}
	running.Wait()
	return operations.Load(), context.Cause(ctx)
}
