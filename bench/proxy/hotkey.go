//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

const (
	// window limits the writes that are sent and not yet applied. Nothing else slows a client that awaits no reply.
	window = 1000

	// settleTime is how long the proxy has for reading the end of a backlog.
	settleTime = 100 * time.Millisecond
)

// A hotLoad increments one key with noreply. Each write is a packet of its own.
type hotLoad struct {
	name        string
	connections int // that last, or 0
}

var hotLoads = []hotLoad{{"one key, 50 lasting connections", 50}, {"one key, a connection for each write", 0}}

func (b *benchmark) measureHotKey(ctx context.Context, dir string, out io.Writer) error {
	loads := slices.DeleteFunc(slices.Clone(hotLoads), func(l hotLoad) bool { return !b.selects(l.name) })
	if len(loads) == 0 {
		return nil
	}
	b.site = &site{programs: &b.programs, dir: dir}
	defer b.site.stop()
	direct, err := b.site.startSingle(ctx, 10*b.backlog+2*window)
	if err != nil {
		return err
	}
	fmt.Fprint(out, "\n| Quiet writes per second | `weensydb proxy` | Direct | HAProxy | Proxy / direct |\n")
	fmt.Fprint(out, "|---|---|---|---|---|\n")
	for _, l := range loads {
		if err := b.compareThroughput(ctx, l, direct, out); err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
	}
	fmt.Fprintf(out, "\n| µs of the proxy's CPU for a backlog | %s writes | %s writes | Ratio |\n|---|---|---|---|\n",
		load.Number(float64(b.backlog), 0), load.Number(float64(10*b.backlog), 0))
	for _, l := range loads {
		if err := b.compareBacklogs(ctx, l, direct, out); err != nil {
			return fmt.Errorf("a backlog on %s: %w", l.name, err)
		}
	}
	return nil
}

func (b *benchmark) compareThroughput(ctx context.Context, l hotLoad, direct *relay, out io.Writer) error {
	w := workload{throughput: true, start: func(_ context.Context, r *relay) (*clients, error) {
		c, err := openCounter(direct.addr, r.addr, l.connections)
		if err != nil {
			return nil, err
		}
		steps := repeat(1, c.fillWindow)
		return &clients{c.applied.Load, func() error {
			defer c.close()
			return errors.Join(steps.stop(), c.awaitApplied())
		}}, nil
	}}
	routes := []*relay{b.site.relays[0], direct, b.site.relays[1]}
	samples, err := b.takeTurns(len(routes), func(turn int) (float64, error) { return b.measure(ctx, w, routes[turn]) })
	if err != nil {
		return err
	}
	printRow(out, l.name, samples, samples[0].Ratios(samples[1]))
	return nil
}

func (b *benchmark) compareBacklogs(ctx context.Context, l hotLoad, direct *relay, out io.Writer) error {
	sizes := []int{b.backlog, 10 * b.backlog}
	samples, err := b.takeTurns(len(sizes), func(turn int) (float64, error) {
		return b.measureBacklog(ctx, l, direct, sizes[turn])
	})
	if err != nil {
		return err
	}
	printRow(out, l.name, samples, samples[1].Ratios(samples[0]))
	return nil
}

// measureBacklog returns the microseconds of CPU time that the proxy takes from the first write until the server has
// applied the last.
func (b *benchmark) measureBacklog(ctx context.Context, l hotLoad, server *relay, writes int) (float64, error) {
	proxy := b.site.relays[0]
	c, err := openCounter(server.addr, proxy.addr, l.connections)
	if err != nil {
		return 0, err
	}
	defer c.close()
	chans.Sleep(ctx, settleTime)
	before, beforeErr := load.ProcessorTime(proxy.PID())
	stopErr := syscall.Kill(server.PID(), syscall.SIGSTOP)
	sendErr := c.send(writes)
	chans.Sleep(ctx, settleTime)
	continueErr := syscall.Kill(server.PID(), syscall.SIGCONT)
	if err := errors.Join(beforeErr, stopErr, sendErr, continueErr, ctx.Err()); err != nil {
		return 0, err
	}
	if err := c.awaitApplied(); err != nil {
		return 0, err
	}
	chans.Sleep(ctx, settleTime) // for the last replies, and the ends of the sessions
	after, err := load.ProcessorTime(proxy.PID())
	return (after - before).Seconds() * 1e6, err
}

func printRow(out io.Writer, name string, samples []load.Sample, ratios load.Sample) {
	fmt.Fprintf(out, "| %s |", name)
	for _, sample := range samples {
		fmt.Fprintf(out, " %s |", load.Number(sample.Median(), 0))
	}
	fmt.Fprintf(out, " %s |\n", rival.MedianInterval(ratios).Show(2))
}
