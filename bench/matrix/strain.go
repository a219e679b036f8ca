//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/load"
)

// A strain is what a server has to bear beside its clients: connections that are
// idle, and a store that is large. Two servers of a kind run side by side, and one of
// them bears it.
type strain struct {
	Name                      string
	PerConnection             float64  // resident bytes of an idle one
	BesideIdle, InLarge       *pairing // p99 and p99.9
	Connections, Items, Small int
}

const smallStore = 1000 // items

// strained measures what bears r.
func strained(ctx context.Context, dir string, r rival.Rival) (s strain, err error) {
	s = strain{Name: r.Name, Connections: *idle, Items: *items, Small: smallStore}
	for _, bear := range []struct {
		n int
		f func(ctx context.Context, laden, free *rival.Server) error
	}{{*idle, s.connect}, {*items, s.enlarge}} {
		if bear.n == 0 {
			continue
		}
		if err := withTwo(dir, r, func(laden, free *rival.Server) error { return bear.f(ctx, laden, free) }); err != nil {
			return s, err
		}
	}
	return s, nil
}

// withTwo runs f with two servers of its own.
func withTwo(dir string, r rival.Rival, f func(laden, free *rival.Server) error) error {
	laden, err := startPinned(r, dir)
	if err != nil {
		return err
	}
	defer laden.End(syscall.SIGKILL)
	free, err := startPinned(r, dir)
	if err != nil {
		return err
	}
	defer free.End(syscall.SIGKILL)
	return f(laden, free)
}

// startPinned starts r on the servers' processor, with a new folder in dir.
func startPinned(r rival.Rival, dir string) (s *rival.Server, err error) {
	own, err := os.MkdirTemp(dir, "")
	if err != nil {
		return nil, err
	}
	err = rival.On(serverProcessor, func() (err error) {
		s, err = r.Start(own, rival.StartTimeout)
		return err
	})
	return s, err
}

// connect opens idle connections to one of them, each of which was used once.
func (s *strain) connect(ctx context.Context, laden, free *rival.Server) error {
	c := common()
	if err := errors.Join(laden.Fill(ctx, c), free.Fill(ctx, c)); err != nil {
		return err
	}
	// So that it has all that its clients need.
	if _, err := load.Measure(ctx, []load.Target{laden.Target()}, c, load.Plan{Length: briefly, Rounds: 1}); err != nil {
		return err
	}
	before, _, err := laden.Resident()
	if err != nil {
		return err
	}
	answer := make([]byte, 100)
	for i := range *idle {
		conn, err := net.Dial("tcp4", laden.Target().Address)
		if err != nil {
			return fmt.Errorf("idle connection %d: %w", i, err)
		}
		defer conn.Close()
		if _, err := conn.Write([]byte("version\r\n")); err != nil {
			return err
		}
		if _, err := conn.Read(answer); err != nil {
			return err
		}
	}
	after, _, err := laden.Resident()
	if err != nil {
		return err
	}
	s.PerConnection = float64(after-before) / float64(*idle)
	s.BesideIdle, err = measurePairs(ctx, laden, free, c, c, func(l load.Latency) float64 { return l.P99 })
	return err
}

// enlarge makes the store of one of them a large one.
func (s *strain) enlarge(ctx context.Context, laden, free *rival.Server) (err error) {
	large, small := common(), common()
	large.Keys, small.Keys = *items, smallStore
	if err := errors.Join(laden.Fill(ctx, large), free.Fill(ctx, small)); err != nil {
		return err
	}
	s.InLarge, err = measurePairs(ctx, laden, free, large, small, func(l load.Latency) float64 { return l.P999 })
	return err
}

// A pairing is a latency of the server that bears something, and of the one that does
// not, in µs by round.
type pairing struct{ laden, free load.Sample }

// String gives the first quartiles, and their ratio. A machine that is not ours alone takes
// the processor away now and then, for a hundred times as long as these latencies are: that
// is in each long round, but not in all short ones.
func (p pairing) String() string {
	laden, free := quartile(p.laden), quartile(p.free)
	return fmt.Sprintf("%s (%s : %s)", load.Number(laden/free, 2), load.Number(laden, 0), load.Number(free, 0))
}

// quartile returns what a quarter of s is below.
func quartile(s load.Sample) float64 { return slices.Sorted(slices.Values(s))[len(s)/4] }

// The rounds of a pairing.
const (
	briefly     = 200 * time.Millisecond
	briefRounds = 25
)

// measurePairs has both servers take turns.
func measurePairs(ctx context.Context, laden, free *rival.Server, c, d load.Config, of func(load.Latency) float64) (*pairing, error) {
	c.Rate, d.Rate = *pace, *pace
	results, err := takeTurns(ctx, []turn{{laden, laden.Target(), c}, {free, free.Target(), d}}, load.Plan{Warm: briefly / 4, Length: briefly, Rounds: briefRounds})
	if err != nil {
		return nil, err
	}
	latency := func(r load.Result) float64 { return of(r.Latency) }
	return &pairing{load.SampleOf(results[0], latency), load.SampleOf(results[1], latency)}, nil
}
