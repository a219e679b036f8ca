//go:build linux

// Command archive measures what continuous backup costs a server, and how far the archive is behind:
//
//	go run ./archive
//
// Two equal databases take turns under the same load, and one of them has an archiver. The figures are medians
// of the rounds, and the ratios have their 95% confidence intervals. The lag comes from one uninterrupted period
// of load, because the archiver could catch up between turns.
//
// The servers share one CPU. The load generator has another, which the archiver uses only while it is idle.
// The archive is in memory, so that it does not compete for the servers' disk.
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
	"slices"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/alternate"
	"weensydb/internal/chans"
	"weensydb/load"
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
}

func run(ctx context.Context, args []string, out io.Writer) error {
	b, flags := &benchmark{config: load.DefaultConfig()}, flag.NewFlagSet("archive", flag.ExitOnError)
	b.programs.WeensyFlags(flags)
	b.config.Reads = 0
	b.config.Pipeline = 400 // after its replies, a client sends all writes that have become due
	flags.IntVar(&b.config.Connections, "connections", 50, "number of clients; fewer ones pipeline more writes")
	flags.IntVar(&b.config.Keys, "keys", 1_000_000, "number of keys")
	flags.IntVar(&b.rounds, "rounds", 40, "measurements with and without the archiver")
	flags.DurationVar(&b.duration, "duration", 2*time.Second, "time of one measurement")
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
	if err := cmp.Or(b.programs.Build(dir), rival.Stay(1)); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s. Load average before the run: %s.\n\n", rival.Machine(), rival.LoadAverage())
	return b.compare(ctx, dir, *shards, out)
}

// A series has the measurements of one database.
type series struct {
	db *database

	serverCPU, archiverCPU load.Sample // in microseconds per write
	p99                    load.Sample // in microseconds
}

func (b *benchmark) compare(ctx context.Context, dir string, shards int, out io.Writer) (err error) {
	var alone, archived series
	both := []*series{&alone, &archived}
	for i, s := range both {
		s.db, err = startDatabase(ctx, &b.programs, filepath.Join(dir, fmt.Sprint(i)), shards)
		if err != nil {
			return err
		}
		defer s.db.stop()
		if err := load.Fill(ctx, s.db.target(), b.config); err != nil {
			return err
		}
	}
	a, err := startArchiver(ctx, archived.db)
	if err != nil {
		return err
	}
	defer a.stop()
	lag, err := b.measureLag(ctx, archived.db, a)
	if err != nil {
		return err
	}
	for _, s := range both { // so that they take their next snapshots in the same rounds
		if err := s.db.command("snapshot", "--server", s.db.addr); err != nil {
			return err
		}
	}
	for _, i := range alternate.Rounds(b.rounds, len(both)) {
		if err := b.measure(ctx, both[i], a); err != nil {
			return err
		}
	}
	report(out, &alone, &archived, lag, a.base)
	return nil
}

func report(out io.Writer, alone, archived *series, lag, base time.Duration) {
	fmt.Fprint(out, "| Quantity | Alone | With the archiver | Ratio |\n|---|---|---|---|\n")
	compared := func(name string, without, with load.Sample) {
		ratio := rival.MedianInterval(with.Ratios(without))
		fmt.Fprintf(out, "| %s | %.1f | %.1f | %s |\n", name, without.Median(), with.Median(), ratio.Show(2))
	}
	single := func(name string, value float64) { fmt.Fprintf(out, "| %s | | %.2f | |\n", name, value) }
	compared("Servers' CPU, µs per write", alone.serverCPU, archived.serverCPU)
	compared("p99 of writes, µs", alone.p99, archived.p99)
	single("Archiver's CPU, µs per write", archived.archiverCPU.Median())
	single("p99 of the lag, s", lag.Seconds())
	single("Base, s", base.Seconds())
}

// lagPause is the time between two samples of the lag. It is no divisor of the archiver's interval.
const lagPause = 73 * time.Millisecond

// measureLag returns the 99th percentile of the age of the newest restorable time, over as long as all rounds take.
func (b *benchmark) measureLag(ctx context.Context, db *database, a *archiver) (time.Duration, error) {
	clients, err := load.Start(ctx, db.target(), b.config)
	if err != nil {
		return 0, err
	}
	lags := make([]time.Duration, 1+b.duration*time.Duration(b.rounds)/lagPause)
	for i := 0; i < len(lags) && err == nil && chans.Sleep(ctx, lagPause); i++ {
		var restorable time.Time
		restorable, err = a.restorable()
		lags[i] = time.Since(restorable)
	}
	_, stopErr := stopLoad(ctx, clients)
	slices.Sort(lags)
	return lags[len(lags)*99/100], cmp.Or(err, stopErr)
}

// stopLoad fails if the load was interrupted, or a write has failed.
func stopLoad(ctx context.Context, clients *load.Run) (load.Result, error) {
	result, err := clients.Stop()
	if err == nil && result.Failed > 0 {
		err = fmt.Errorf("%d writes failed", result.Failed)
	}
	return result, cmp.Or(ctx.Err(), err)
}

// measure adds a round to s.
func (b *benchmark) measure(ctx context.Context, s *series, a *archiver) error {
	clients, err := load.Start(ctx, s.db.target(), b.config)
	if err != nil {
		return err
	}
	chans.Sleep(ctx, b.duration/4)
	clients.Take() // the warm-up
	serverBefore, archiverBefore := cpuTime(s.db.nodes...), cpuTime(a.Process)
	chans.Sleep(ctx, b.duration)
	server, archiver := cpuTime(s.db.nodes...)-serverBefore, cpuTime(a.Process)-archiverBefore
	result, err := stopLoad(ctx, clients)
	s.serverCPU = append(s.serverCPU, float64(server.Microseconds())/float64(result.Operations))
	s.archiverCPU = append(s.archiverCPU, float64(archiver.Microseconds())/float64(result.Operations))
	s.p99 = append(s.p99, result.Latency.P99)
	return err
}
