//go:build linux

package main

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"weensydb/bench/slow"
	"weensydb/internal/clients/load"
)

// An arrival is one request of an open-loop load.
type arrival struct {
	at      time.Duration // since the start
	write   bool
	counted bool
}

// A schedule describes a Poisson process of reads and writes. Its arrivals count for length, and
// continue for a margin before and after, so that each one that counts meets the full load.
type schedule struct {
	rate           float64 // per second
	writes         float64 // share
	length, margin time.Duration
}

func (s schedule) arrivals(seed uint64) (all []arrival) {
	random := rand.New(rand.NewPCG(seed, 0))
	for at := time.Duration(0); at < s.length+2*s.margin; {
		write := random.Float64() < s.writes
		counted := at >= s.margin && at < s.margin+s.length
		all = append(all, arrival{at, write, counted})
		at += time.Duration(random.ExpFloat64() / s.rate * float64(time.Second))
	}
	return all
}

// A response holds the latencies of an open-loop load, all measured from the scheduled times.
type response struct {
	writes, reads load.Result
	lag           load.Result // until a caller began the request
	nodesCPU      float64     // µs per operation
}

// follow gives each arrival, when it is due, to the caller that has been idle longest. If all are
// busy, the arrival waits, and that time is part of its latency.
func (p *pool) follow(ctx context.Context, arrivals []arrival) (response, error) {
	writes, reads, lag := newTraffic(len(p.callers)), newTraffic(len(p.callers)), newTraffic(len(p.callers))
	ctx, writes.cancel = context.WithCancel(ctx)
	due := make(chan arrival, len(arrivals))
	start := time.Now().Add(time.Duration(len(p.callers)) * startupPerCaller)
	for i, c := range p.callers {
		writes.running.Go(func() {
			ctx, cancel := context.WithCancel(ctx) // the callers would contend for a shared one
			defer cancel()
			for a := range due {
				op, t := (*caller).get, reads
				if a.write {
					op, t = (*caller).set, writes
				}
				began := time.Since(start)
				err := op(c, ctx)
				if a.counted || err != nil {
					t.tallies[i].add(time.Since(start)-a.at, err)
					lag.tallies[i].add(began-a.at, nil)
				}
			}
		})
	}
	err := dispatch(ctx, start, arrivals, due)
	err = cmp.Or(writes.stop(), reads.failure(), err)
	return response{writes: writes.take(), reads: reads.take(), lag: lag.take()}, err
}

// startupPerCaller is the time allowed for starting a goroutine before the first arrival.
const startupPerCaller = 5 * time.Microsecond

// dispatch sends each arrival at its time, and closes due.
func dispatch(ctx context.Context, start time.Time, arrivals []arrival, due chan<- arrival) error {
	defer close(due)
	timer, err := slow.NewTimer()
	if err != nil {
		return err
	}
	defer timer.Close()
	for _, a := range arrivals {
		if err := cmp.Or(timer.SleepUntil(start.Add(a.at)), ctx.Err()); err != nil {
			return err
		}
		due <- a
	}
	return nil
}
