//go:build linux

// Command archive measures what continuous backup costs a server, and how far the archive is behind:
//
//	go run ./archive
//
// Two equal databases take turns under the same load, and one of them has an archiver. The figures are medians
// of the rounds, and the ratios have their 95% confidence intervals.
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
	b.config.Reads, b.config.Connections, b.config.Pipeline = 0, 50, 8
	flags.IntVar(&b.config.Keys, "keys", 1_000_000, "number of keys")
	flags.IntVar(&b.rounds, "rounds", 30, "measurements with and without the archiver")
	flags.DurationVar(&b.duration, "duration", 3*time.Second, "time of one measurement")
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
	lags                   []float64   // in seconds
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
	// The base has caused a snapshot. After this one, both databases take their next ones in the same rounds.
	if err := alone.db.command("snapshot", "--server", alone.db.addr); err != nil {
		return err
	}
	for _, i := range alternate.Rounds(b.rounds, len(both)) {
		if err := b.measure(ctx, both[i], a); err != nil {
			return err
		}
	}
	report(out, &alone, &archived, a.base)
	return nil
}

func report(out io.Writer, alone, archived *series, base time.Duration) {
	fmt.Fprint(out, "| Quantity | Alone | With the archiver | Ratio |\n|---|---|---|---|\n")
	compared := func(name string, without, with load.Sample) {
		ratio := rival.MedianInterval(with.Ratios(without))
		fmt.Fprintf(out, "| %s | %.1f | %.1f | %s |\n", name, without.Median(), with.Median(), ratio.Show(2))
	}
	single := func(name string, value float64) { fmt.Fprintf(out, "| %s | | %.2f | |\n", name, value) }
	lags := slices.Sorted(slices.Values(archived.lags))
	compared("Servers' CPU, µs per write", alone.serverCPU, archived.serverCPU)
	compared("p99 of writes, µs", alone.p99, archived.p99)
	single("Archiver's CPU, µs per write", archived.archiverCPU.Median())
	single("p99 of the lag, s", lags[len(lags)*99/100])
	single("Base, s", base.Seconds())
}

const (
	// lagPause is the time between two samples of the lag. It is no divisor of the archiver's interval.
	lagPause = 73 * time.Millisecond
	warmUp = 500 * time.Millisecond
)

// measure adds a round to s. It samples the lag in the turns of both databases, because that takes CPU time
// from the load generator.
func (b *benchmark) measure(ctx context.Context, s *series, a *archiver) error {
	clients, err := load.Start(ctx, s.db.target(), b.config)
	if err != nil {
		return err
	}
	began := time.Now()
	chans.Sleep(ctx, warmUp)
	clients.Take()
	serverBefore, archiverBefore := cpuTime(s.db.nodes...), cpuTime(a.Process)
	for end := time.Now().Add(b.duration); err == nil && time.Now().Before(end) && chans.Sleep(ctx, lagPause); {
		var restorable time.Time
		restorable, err = a.restorable()
		lag := min(time.Since(restorable), time.Since(began)) // the database was idle before its turn
		s.lags = append(s.lags, lag.Seconds())
	}
	server, archiver := cpuTime(s.db.nodes...)-serverBefore, cpuTime(a.Process)-archiverBefore
	result, stopErr := clients.Stop()
	if err = cmp.Or(ctx.Err(), err, stopErr); err == nil && result.Failed > 0 {
		err = fmt.Errorf("%d writes failed", result.Failed)
	}
	s.serverCPU = append(s.serverCPU, float64(server.Microseconds())/float64(result.Operations))
	s.archiverCPU = append(s.archiverCPU, float64(archiver.Microseconds())/float64(result.Operations))
	s.p99 = append(s.p99, result.Latency.P99)
	return err
}
