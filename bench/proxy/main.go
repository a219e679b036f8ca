//go:build linux

// Command proxy compares 'weensydb proxy' with HAProxy, in front of three nodes with TLS and client certificates:
//
//	go run ./proxy
//
// HAProxy gets its fastest configurations: it sends everything to the leader, makes no health checks, and uses X25519
// with either version of TLS. Each row shows the better of the two. CPU time is that of the relay and all nodes. The
// ratios are medians of alternating rounds, with their 95% confidence intervals.
//
// Two more tables measure quiet writes to one key of a single server. It has no TLS, because handshakes would slow only
// the direct clients. The first compares throughput. The second has the CPU time of the proxy alone, for a backlog
// that builds up while the server is stopped.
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
	"slices"
	"strings"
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
		fmt.Fprintln(os.Stderr, "proxy:", err)
		os.Exit(1)
	}
}

type benchmark struct {
	programs rival.Programs
	rounds   int
	duration time.Duration
	backlog  int
	only     string
	site     *site
}

func run(ctx context.Context, args []string, out io.Writer) error {
	b, flags := &benchmark{}, flag.NewFlagSet("proxy", flag.ExitOnError)
	b.programs.WeensyFlags(flags)
	flags.IntVar(&b.rounds, "rounds", 9, "measurements of each relay and load")
	flags.DurationVar(&b.duration, "duration", 500*time.Millisecond, "time of one measurement")
	flags.IntVar(&b.backlog, "backlog", 500, "writes in the smaller backlog")
	flags.StringVar(&b.only, "only", "", "measure only the loads whose name contains this")
	flags.Parse(args)
	if b.rounds < 6 || b.duration <= 0 || b.backlog <= 0 {
		return errors.New("-rounds must be at least 6, and -duration and -backlog must be positive")
	}
	dir, err := os.MkdirTemp("", "proxy-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := cmp.Or(rival.Find("haproxy"), b.programs.Build(dir)); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s. Load average before the run: %s.\n\n", rival.Machine(), rival.LoadAverage())
	if err := b.measureCluster(ctx, dir, out); err != nil {
		return err
	}
	return b.measureHotKey(ctx, dir, out)
}

func (b *benchmark) selects(load string) bool { return strings.Contains(load, b.only) }

func (b *benchmark) measureCluster(ctx context.Context, dir string, out io.Writer) error {
	if !slices.ContainsFunc(workloads, func(w workload) bool { return b.selects(w.name) }) {
		return nil
	}
	b.site = &site{programs: &b.programs, dir: dir}
	defer b.site.stop()
	if err := b.site.start(ctx); err != nil {
		return err
	}
	if err := load.Fill(ctx, b.site.relays[0].target(load.Classic), baseConfig()); err != nil {
		return err
	}
	fmt.Fprint(out, "| Load | `weensydb proxy` | HAProxy | Ratio |\n|---|---|---|---|\n")
	for _, w := range workloads {
		if !b.selects(w.name) {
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
	samples, err := b.takeTurns(len(b.site.relays), func(turn int) (float64, error) {
		return b.measure(ctx, w, b.site.relays[turn])
	})
	if err != nil {
		return err
	}
	own, peer := samples[0], samples[1]
	if higher := samples[2].Median() > peer.Median(); higher == w.throughput {
		peer = samples[2]
	}
	ratio := rival.MedianInterval(own.Ratios(peer))
	fmt.Fprintf(out, "| %s | %s | %s | %s |\n", w.name, load.Number(own.Median(), 0), load.Number(peer.Median(), 0), ratio.Show(2))
	return nil
}

// takeTurns returns the figures of each turn, from alternating rounds.
func (b *benchmark) takeTurns(turns int, measure func(turn int) (float64, error)) ([]load.Sample, error) {
	samples := make([]load.Sample, turns)
	for _, turn := range alternate.Rounds(b.rounds, turns) {
		figure, err := measure(turn)
		if err != nil {
			return nil, err
		}
		samples[turn] = append(samples[turn], figure)
	}
	return samples, nil
}

// measure returns operations per second, or else the microseconds of CPU time for one.
func (b *benchmark) measure(ctx context.Context, w workload, r *relay) (float64, error) {
	c, err := w.start(ctx, r)
	if err != nil {
		return 0, err
	}
	chans.Sleep(ctx, b.duration/2)
	cpuBefore, beforeErr := b.site.cpuTime(r)
	began, first := time.Now(), c.operations()
	for chans.Sleep(ctx, b.duration) && c.operations() == first && time.Since(began) < time.Minute {
	}
	operations, took := float64(c.operations()-first), time.Since(began)
	cpuAfter, afterErr := b.site.cpuTime(r)
	err = errors.Join(c.stop(), beforeErr, afterErr, ctx.Err())
	if w.throughput {
		return operations / took.Seconds(), err
	}
	return (cpuAfter - cpuBefore).Seconds() * 1e6 / operations, err
}
