//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

// A bulkResult is one round of a case. Times are in seconds, and sizes in bytes.
type bulkResult struct {
	elapsed  float64
	cpu      map[string]float64 // by role
	proxyCPU float64

	nodePeak, commandPeak int64
	memoryLimit           int64 // of a node; 0 for Valkey

	items   int // that were restored, moved or copied
	clients response
}

func (r bulkResult) totalCPU() (sum float64) {
	for _, used := range r.cpu {
		sum += used
	}
	return sum
}

const (
	spanPatience = 20 * time.Minute
	minPoll      = 10 * time.Millisecond

	// A node is idle if it uses less than idleCPU in idleWindow.
	idleWindow = 250 * time.Millisecond
	idleCPU    = idleWindow / 20
)

// A span measures a group from begin to end.
type span struct {
	group    *group
	profiles string // the beginning of their paths; empty for none
	result   bulkResult

	began       time.Time
	before      map[*node]time.Duration // CPU time; a node that starts later has none
	proxyBefore time.Duration
	profilers   map[*node]*profiler
	clients     *bulkClients // or nil
}

func (s *span) begin(ctx context.Context) (err error) {
	s.began = time.Now()
	s.result.cpu = map[string]float64{}
	s.profilers = map[*node]*profiler{}
	if s.before, err = s.cpuTimes(); err != nil {
		return err
	}
	if s.proxyBefore, err = s.proxyCPU(); err != nil {
		return err
	}
	for n := range s.before {
		if err := s.profile(ctx, n); err != nil {
			return err
		}
	}
	if s.clients != nil {
		s.clients.start(ctx)
	}
	return nil
}

// profile starts the CPU profile of a node as soon as it answers.
func (s *span) profile(ctx context.Context, n *node) error {
	if s.profiles == "" {
		return nil
	}
	return s.group.await(ctx, time.Millisecond, func() (err error) {
		s.profilers[n], err = startProfiler(ctx, n)
		return err
	})
}

// cpuTimes returns those of the running nodes, with their children that have exited.
func (s *span) cpuTimes() (map[*node]time.Duration, error) {
	times := map[*node]time.Duration{}
	for _, n := range s.group.nodes {
		if n.Process == nil {
			continue
		}
		used, err := load.ProcessorTime(n.PID())
		if err != nil {
			return nil, fmt.Errorf("%s: %w", n.name, err)
		}
		times[n] = used
	}
	return times, nil
}

func (s *span) proxyCPU() (time.Duration, error) {
	if s.group.network == nil {
		return 0, nil
	}
	return load.ProcessorTime(s.group.network.PID())
}

// await calls check until it succeeds. Polls cost the nodes CPU time, so their interval grows with the span.
func (s *span) await(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, spanPatience)
	defer cancel()
	for {
		err := check()
		if err == nil || errors.Is(err, errFinal) {
			return err
		}
		if err := s.group.checkRunning(); err != nil {
			return err
		}
		if !chans.Sleep(ctx, max(minPoll, time.Since(s.began)/100)) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// errFinal marks the error of a check that need not be repeated.
var errFinal = errors.New("the measurement has failed")

// run runs a command as a part of the span.
func (s *span) run(ctx context.Context, args ...string) error {
	p, err := rival.Launch(args, s.group.logs)
	if err != nil {
		return err
	}
	defer p.End(syscall.SIGKILL)
	ctx, cancel := context.WithTimeout(ctx, spanPatience)
	defer cancel()
	for !chans.IsClosed(p.Exited()) {
		// The peak in the exit status would include the memory of this process, which the child shares until its exec.
		if _, peak, err := p.Resident(); err == nil {
			s.result.commandPeak = peak
		}
		select {
		case <-p.Exited():
		case <-time.After(minPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	state := p.State()
	if !state.Success() {
		return fmt.Errorf("%s: %v: %s", rival.Command(args...), state, p.Log())
	}
	s.result.cpu["command"] = (state.UserTime() + state.SystemTime()).Seconds()
	return nil
}

// awaitIdle waits until no node is busy or has a child process.
func (s *span) awaitIdle(ctx context.Context) error {
	return s.group.await(ctx, time.Millisecond, func() error {
		before, err := s.cpuTimes()
		if err != nil {
			return err
		}
		chans.Sleep(ctx, idleWindow)
		after, err := s.cpuTimes()
		for n, used := range after {
			if used-before[n] > idleCPU || n.HasChildren() {
				return fmt.Errorf("%s is busy", n.name)
			}
		}
		return cmp.Or(err, ctx.Err())
	})
}

// end completes the result. The elapsed time ends at once, but the CPU time includes deferred work, such as a snapshot.
func (s *span) end(ctx context.Context) (err error) {
	s.result.elapsed = time.Since(s.began).Seconds()
	if s.clients != nil {
		if s.result.clients, err = s.clients.stop(); err != nil {
			return err
		}
	}
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	after, err := s.cpuTimes()
	if err != nil {
		return err
	}
	proxyAfter, err := s.proxyCPU()
	if err != nil {
		return err
	}
	s.result.proxyCPU = (proxyAfter - s.proxyBefore).Seconds()
	for n, used := range after {
		s.result.cpu[n.role] += (used - s.before[n]).Seconds()
		_, peak, err := n.Resident()
		if err != nil {
			return err
		}
		s.result.nodePeak = max(s.result.nodePeak, peak)
	}
	for n, p := range s.profilers {
		if err := save(s.profiles+"-"+n.role+"-"+n.name+".prof", p.stop); err != nil {
			return err
		}
	}
	return nil
}

// assignRoles names the nodes of one shard, of which the first leads.
func assignRoles(prefix string, nodes []*node) {
	for _, n := range nodes {
		n.role = prefix + "followers"
	}
	nodes[0].role = prefix + "leader"
}
