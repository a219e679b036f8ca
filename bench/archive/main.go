//go:build linux

// Command archive measures what continuous backup costs a server, and how far the archive is behind:
//
//	go run ./archive
//
// The servers share one CPU, and the load generator has another. Rounds with and without a reader of the log
// alternate. That reader stands for an archiver on another machine: on this one, any busy process delays writes
// far more than the stream does. The ratios are medians of the rounds, with their 95% confidence intervals.
//
// A real archiver then runs under uninterrupted load, in the idle time of the generator's CPU. Its archive is in
// memory, so that it does not compete for the servers' disk.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/alternate"
	"weensydb/internal/clients/load"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "archive:", err)
		os.Exit(1)
	}
}

type benchmark struct {
	programs rival.Programs
	config   load.Config
	rounds   int
	duration time.Duration
	db       *database
}

func run(ctx context.Context, args []string, out io.Writer) error {
	b, flags := &benchmark{config: load.DefaultConfig()}, flag.NewFlagSet("archive", flag.ExitOnError)
	b.programs.WeensyFlags(flags)
	b.config.Reads = 0
	b.config.Pipeline = 400 // after its replies, a client sends all writes that have become due
	flags.IntVar(&b.config.Connections, "connections", 1, "number of clients; fewer ones pipeline more writes")
	flags.IntVar(&b.config.Keys, "keys", 1_000_000, "number of keys")
	flags.IntVar(&b.rounds, "rounds", 60, "measurements with and without the log stream")
	flags.DurationVar(&b.duration, "duration", time.Second, "time of one measurement")
	flags.Float64Var(&b.config.Rate, "rate", 40_000, "writes per second")
	shards := flags.Int("shards", 1, "number of shards, of one node each; 1 is a single node")
	flags.Parse(args)
	if b.rounds < 6 || b.duration <= 0 || *shards < 1 {
		return errors.New("-rounds must be at least 6, and -duration and -shards must be positive")
	}
	dir, err := os.MkdirTemp("", "archive-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	runtime.GOMAXPROCS(2) // otherwise it would follow the pinning, and the reader would hold up the generator
	if err := cmp.Or(b.programs.Build(dir), rival.Stay(1)); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s. Load average before the run: %s.\n\n", rival.Machine(), rival.LoadAverage())
	b.db, err = startDatabase(ctx, &b.programs, filepath.Join(dir, "data"), *shards)
	if err != nil {
		return err
	}
	defer b.db.stop()
	if err := load.Fill(ctx, b.db.target(), b.config); err != nil {
		return err
	}
	fmt.Fprint(out, "| Quantity | Alone | Archived | Ratio |\n|---|---|---|---|\n")
	if err := b.measureServers(ctx, out); err != nil {
		return err
	}
	return b.measureArchiver(ctx, out)
}

func (b *benchmark) measureServers(ctx context.Context, out io.Writer) error {
	const alone, streaming = 0, 1
	var cpu, p99 [2]load.Sample
	for _, turn := range alternate.Rounds(b.rounds, 2) {
		result, err := b.round(ctx, turn == streaming)
		if err != nil {
			return err
		}
		cpu[turn] = append(cpu[turn], result.ServerCPU)
		p99[turn] = append(p99[turn], result.Latency.P99)
	}
	row := func(name string, s [2]load.Sample) {
		ratio := rival.MedianInterval(s[streaming].Ratios(s[alone]))
		fmt.Fprintf(out, "| %s | %.1f | %.1f | %s |\n", name, s[alone].Median(), s[streaming].Median(), ratio.Show(2))
	}
	row("Servers' CPU, µs per write", cpu)
	row("p99 of writes, µs", p99)
	return nil
}

func (b *benchmark) round(ctx context.Context, streaming bool) (load.Result, error) {
	wait := func() { chans.Sleep(ctx, b.duration) }
	if !streaming {
		return b.underLoad(ctx, b.db.nodes, wait)
	}
	stop, err := startReader(b.db.addr)
	if err != nil {
		return load.Result{}, err
	}
	result, err := b.underLoad(ctx, b.db.nodes, wait)
	return result, errors.Join(err, stop())
}

// lagPause is the time between two samples of the lag. It is no divisor of the archiver's interval.
const lagPause = 73 * time.Millisecond

// measureArchiver samples the age of the newest restorable time, for as long as the rounds have streamed the log.
func (b *benchmark) measureArchiver(ctx context.Context, out io.Writer) error {
	a, err := startArchiver(ctx, b.db)
	if err != nil {
		return err
	}
	defer a.stop()
	lags := make([]time.Duration, 1+b.duration*time.Duration(b.rounds)/lagPause)
	result, loadErr := b.underLoad(ctx, []*rival.Process{a.Process}, func() {
		for i := 0; i < len(lags) && err == nil && chans.Sleep(ctx, lagPause); i++ {
			var restorable time.Time
			restorable, err = a.restorable()
			lags[i] = time.Since(restorable)
		}
	})
	if err := cmp.Or(loadErr, err); err != nil {
		return err
	}
	slices.Sort(lags)
	row := func(name string, value float64) { fmt.Fprintf(out, "| %s | | %.2f | |\n", name, value) }
	row("Archiver's CPU, µs per write", result.ServerCPU)
	row("p99 of the lag, s", lags[len(lags)*99/100].Seconds())
	row("Base, s", a.base.Seconds())
	return nil
}

// underLoad measures the writes during a call. The ServerCPU of the result is that of processes.
func (b *benchmark) underLoad(ctx context.Context, processes []*rival.Process, during func()) (load.Result, error) {
	clients, err := load.Start(ctx, b.db.target(), b.config)
	if err != nil {
		return load.Result{}, err
	}
	chans.Sleep(ctx, b.duration/4)
	clients.Take() // the warm-up
	before := cpuTime(processes...)
	during()
	used := cpuTime(processes...) - before
	result, err := clients.Stop()
	if err == nil && result.Failed > 0 {
		err = fmt.Errorf("%d writes failed", result.Failed)
	}
	result.ServerCPU = float64(used.Microseconds()) / float64(result.Operations)
	return result, cmp.Or(ctx.Err(), err)
}
