//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// A driver puts a cache-aside load on one server.
type driver struct {
	*options
	workload
	server  *rival.Server
	clients []*client
	evictor *evictor
	draw    func(*rand.Rand) int
	seed    uint64
}

// compareLoad measures w on fresh servers, in alternating rounds.
func (o *options) compareLoad(ctx context.Context, w workload, out io.Writer) error {
	rivals, err := o.rivals(w)
	if err != nil {
		return err
	}
	columns := make([]figures, len(rivals))
	var turns []rival.Turn
	for i, r := range rivals {
		dir, err := os.MkdirTemp(o.dir, "")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		d := &driver{options: o, workload: w, draw: w.distribution()}
		start := func() (err error) {
			d.server, err = r.Start(dir, rival.StartTimeout)
			return err
		}
		if o.pin {
			err = rival.On(0, start)
		} else {
			err = start()
		}
		if err != nil {
			return err
		}
		defer d.server.End(syscall.SIGKILL)
		if d.evictor, err = newEvictor(d.server.PID(), filepath.Join(dir, "file")); err != nil {
			return err
		}
		defer d.evictor.file.Close()
		data := newDataset(w)
		for range o.connections {
			c, err := dial(d.server, data)
			if err != nil {
				return err
			}
			defer c.Close()
			d.clients = append(d.clients, c)
		}
		if err := d.warmUp(ctx); err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
		if o.stats {
			defer d.clients[0].printStats(out, r.Name)
		}
		turns = append(turns, rival.Turn{On: d.server, Measure: func(ctx context.Context, _ int) ([]load.Result, error) {
			if err := d.round(ctx, &columns[i]); err != nil {
				return nil, fmt.Errorf("%s: %w", r.Name, err)
			}
			return nil, nil
		}})
	}
	if _, err := rival.TakeTurns(ctx, turns, o.rounds); err != nil {
		return err
	}
	return report(out, w.name, rivals, columns)
}

// warmUp stores every key, replaces those that were dropped meanwhile, and then runs the load
// until the hit ratio is steady.
func (d *driver) warmUp(ctx context.Context) error {
	const maxPasses, steady = 10, 0.5 // percentage points
	defer d.evictor.start()()
	c := d.clients[0]
	if err := c.scan(ctx, c.set); err != nil {
		return err
	}
	if d.file<<20 > d.keys*d.size {
		if err := c.scan(ctx, c.cacheAside); err != nil {
			return err
		}
	}
	previous := math.Inf(1)
	for range maxPasses {
		n, err := d.play(ctx, 0)
		if err != nil || math.Abs(n.hitPercent()-previous) < steady {
			return err
		}
		previous = n.hitPercent()
	}
	return nil
}

// play runs the load for d.length, at up to rate keys per second. A rate of 0 is unlimited.
func (d *driver) play(ctx context.Context, rate int) (sum counts, err error) {
	var interval time.Duration // between the requests of a connection
	if rate > 0 {
		interval = time.Duration(len(d.clients)*d.batch) * time.Second / time.Duration(rate)
	}
	began := time.Now()
	errs := make([]error, len(d.clients))
	var wg sync.WaitGroup
	for i, c := range d.clients {
		d.seed++
		r := rand.New(rand.NewPCG(d.seed, 0))
		c.counts = counts{}
		wg.Go(func() {
			keys := make([]int, 0, d.batch)
			due := began.Add(interval * time.Duration(i) / time.Duration(len(d.clients)))
			for more := true; more; due = due.Add(interval) {
				time.Sleep(time.Until(due))
				errs[i] = cmp.Or(d.request(c, r, keys), ctx.Err())
				more = errs[i] == nil && time.Since(began) < d.length
			}
		})
	}
	wg.Wait()
	for _, c := range d.clients {
		sum = counts{sum.reads + c.reads, sum.hits + c.hits, sum.overwrites + c.overwrites, sum.rejected + c.rejected, time.Since(began)}
	}
	return sum, cmp.Or(errs...)
}

// request reads or overwrites one batch of distinct keys, which it appends to the empty keys.
func (d *driver) request(c *client, r *rand.Rand, keys []int) error {
	for len(keys) < d.batch {
		if key := d.draw(r); !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	if r.Float64() >= overwrites {
		return c.cacheAside(keys)
	}
	c.overwrites += len(keys)
	return c.set(keys)
}

// playProbed is play with the probe beside it.
func (d *driver) playProbed(ctx context.Context, rate int) (n counts, l latencies, err error) {
	playing, stop := context.WithCancel(ctx)
	var probeErr error
	var probing sync.WaitGroup
	probing.Go(func() { l, probeErr = probe(playing, d.server) })
	n, err = d.play(ctx, rate)
	stop()
	probing.Wait()
	return n, l, cmp.Or(err, probeErr)
}

// round measures the server saturated, and then paced, so that latency is also compared at equal load.
func (d *driver) round(ctx context.Context, f *figures) error {
	defer d.evictor.start()()
	before, err := d.usage()
	if err != nil {
		return err
	}
	n, saturated, err := d.playProbed(ctx, 0)
	if err != nil {
		return err
	}
	after, err := d.usage()
	if err != nil {
		return err
	}
	pacedCounts, paced, err := d.playProbed(ctx, d.rate)
	if err != nil {
		return err
	}
	resident, _, err := d.server.Resident()
	operations, fileReads := float64(n.operations()), after.fileReads-before.fileReads
	f.add("hit ratio, %", 2, n.hitPercent())
	f.add("keys/s", 0, operations/n.elapsed.Seconds())
	f.add("server CPU, µs/key", 1, float64((after.cpu-before.cpu).Microseconds())/operations)
	f.add("evictor CPU, µs/key", 1, float64((after.evictorCPU-before.evictorCPU).Microseconds())/operations)
	f.add("resident MiB", 0, float64(resident)/(1<<20))
	f.add("file reads per 100 hits", 1, 100*fileReads/float64(max(n.hits, 1)))
	f.add("device bytes per file read", 0, float64(after.io.ReadBytes-before.io.ReadBytes)/max(fileReads, 1))
	f.add("device bytes written per key", 0, float64(after.io.WriteBytes-before.io.WriteBytes)/operations)
	f.add("rejected sets", 0, float64(n.rejected))
	f.add("memory hit p99, µs", 0, saturated.micros(99))
	f.add("paced: keys/s", 0, float64(pacedCounts.operations())/pacedCounts.elapsed.Seconds())
	f.add("paced: memory hit p50, µs", 0, paced.micros(50))
	f.add("paced: memory hit p99, µs", 0, paced.micros(99))
	return err
}

// usage is what a server has used since it started.
type usage struct {
	cpu, evictorCPU time.Duration
	io              procfs.ProcIO
	fileReads       float64
}

func (d *driver) usage() (usage, error) {
	process, err := procfs.NewProc(d.server.PID())
	if err != nil {
		return usage{}, err
	}
	device, ioErr := process.IO()
	cpu, cpuErr := load.ProcessorTime(d.server.PID())
	stats, err := d.clients[0].Stats()
	return usage{cpu, time.Duration(d.evictor.cpu.Load()), device, stats["get_extstore"] - stats["miss_from_extstore"]}, errors.Join(ioErr, cpuErr, err)
}

func (c *client) printStats(out io.Writer, server string) {
	stats, _ := c.Stats() // the round has reported a broken connection
	fmt.Fprint(out, server, ":")
	for _, name := range slices.Sorted(maps.Keys(stats)) {
		if strings.Contains(name, "extstore") || name == "evictions" || name == "curr_items" {
			fmt.Fprintf(out, " %s=%.0f", name, stats[name])
		}
	}
	fmt.Fprintln(out)
}
