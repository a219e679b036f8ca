//go:build linux

// Command archive measures what continuous backup costs a server, and how far the archive is behind:
//
//	go run ./archive
//
// The servers share one CPU. The load generator has another, which the archiver uses at the lowest priority.
// The archive is in memory, so that it does not compete for the servers' disk.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"weensydb/bench/rival"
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
	flags.IntVar(&b.rounds, "rounds", 5, "measurements with and without the archiver")
	flags.DurationVar(&b.duration, "duration", 8*time.Second, "time of one measurement")
	rate := flags.Float64("rate", 40_000, "writes per second on one node; two shards get half")
	if flags.Parse(args); b.rounds < 1 || b.duration <= 0 {
		return fmt.Errorf("-rounds %d or -duration %v is out of range", b.rounds, b.duration)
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
	fmt.Fprint(out, "| Servers | Writes per second | CPU alone, µs per write | Ratio with the archiver | p99 alone, µs | Ratio with the archiver "+
		"| Archiver's CPU, µs per write | p99 of the lag, s | Base, s |\n|---|---|---|---|---|---|---|---|---|\n")
	for _, shards := range []int{1, 2} {
		b.config.Rate = *rate / float64(shards)
		if err := b.row(ctx, dir, shards, out); err != nil {
			return err
		}
	}
	return nil
}

// A measurement is one period of load. The CPU times are in microseconds per write.
type measurement struct {
	serverCPU, archiverCPU, p99 float64
	lags                        []float64 // in seconds
}

func (b *benchmark) row(ctx context.Context, dir string, shards int, out io.Writer) error {
	db, err := startDatabase(ctx, &b.programs, dir, shards)
	if err != nil {
		return err
	}
	defer db.stop()
	if err := load.Fill(ctx, db.target(), b.config); err != nil {
		return err
	}
	var cpuAlone, cpuWith, p99Alone, p99With, archiverCPU, bases load.Sample
	var lags []float64
	for range b.rounds {
		// A base takes a snapshot, so both measurements follow one, and neither contains another.
		a, err := startArchiver(ctx, db)
		if err != nil {
			return err
		}
		with, err := b.measure(ctx, db, a)
		if a.stop(); err == nil {
			err = db.command("snapshot", "--server", db.addr)
		}
		if err != nil {
			return err
		}
		alone, err := b.measure(ctx, db, nil)
		if err != nil {
			return err
		}
		cpuAlone, cpuWith = append(cpuAlone, alone.serverCPU), append(cpuWith, with.serverCPU)
		p99Alone, p99With = append(p99Alone, alone.p99), append(p99With, with.p99)
		archiverCPU, bases = append(archiverCPU, with.archiverCPU), append(bases, a.base.Seconds())
		lags = append(lags, with.lags...)
	}
	slices.Sort(lags)
	name := "one node"
	if shards > 1 {
		name = fmt.Sprint(shards, " shards")
	}
	fmt.Fprintf(out, "| %s | %.0f | %s | %s | %s | %s | %s | %.2f | %s |\n", name, b.config.Rate, cpuAlone.Show(1), cpuWith.Ratios(cpuAlone).Show(2),
		p99Alone.Show(0), p99With.Ratios(p99Alone).Show(2), archiverCPU.Show(1), lags[len(lags)*99/100], bases.Show(1))
	return nil
}

// lagPause is the time between two samples of the lag. It is no divisor of the archiver's interval.
const lagPause = 73 * time.Millisecond

// measure runs the load. a may be nil.
func (b *benchmark) measure(ctx context.Context, db *database, a *archiver) (m measurement, err error) {
	clients, err := load.Start(ctx, db.target(), b.config)
	if err != nil {
		return m, err
	}
	chans.Sleep(ctx, b.duration/4)
	clients.Take() // the warm-up
	serverBefore, archiverBefore := cpuTime(db.nodes...), a.cpuTime()
	for end := time.Now().Add(b.duration); err == nil && time.Now().Before(end) && chans.Sleep(ctx, lagPause); {
		if a != nil {
			var restorable time.Time
			restorable, err = a.restorable()
			m.lags = append(m.lags, time.Since(restorable).Seconds())
		}
	}
	server, archiver := cpuTime(db.nodes...)-serverBefore, a.cpuTime()-archiverBefore
	result, stopErr := clients.Stop()
	if err = cmp.Or(ctx.Err(), err, stopErr); err == nil && result.Failed > 0 {
		err = fmt.Errorf("%d writes failed", result.Failed)
	}
	m.serverCPU = float64(server.Microseconds()) / float64(result.Operations)
	m.archiverCPU = float64(archiver.Microseconds()) / float64(result.Operations)
	m.p99 = result.Latency.P99
	return m, err
}
