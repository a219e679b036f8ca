//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"

	"weensydb/internal/clients/alternate"
	"weensydb/internal/clients/load"
)

// The kinds of the rows of -latency.
const (
	capacity = "capacity" // closed loop
	light    = "light"    // arrivals at the rate of -light
	heavy    = "heavy"    // arrivals at the rate of -heavy, or at a share of the last system's capacity
	shared   = "shared"   // arrivals at the rate of -light, for sharedCallers of one client with its default connections
)

const sharedCallers = 32

// heapLimit is the size in bytes up to which the callers' garbage is collected only between turns.
const heapLimit = 3 << 30

func latencyRows() (rows []row) {
	for _, kind := range []string{capacity, light, heavy} {
		rows = append(rows, row{kind: kind}, row{kind: kind, follower: true})
	}
	return append(rows, row{kind: shared, follower: true})
}

// A site is a system's leader or one follower, with callers that are connected to it.
type site struct {
	system
	*pool
	leading   *node
	capacity  []load.Result         // by round
	responses map[string][]response // by kind and round
}

// A place is the leader, or a follower, of each system.
type place struct {
	follower bool
	shared   bool // the callers share one client; otherwise each has a connection
	sites    []*site
	loads    map[string]schedule // by kind
}

func (p *place) name() string {
	switch {
	case p.shared:
		return fmt.Sprintf("follower, %d callers of one client", sharedCallers)
	case p.follower:
		return "follower"
	case len(p.sites[0].processes().nodes) == 1:
		return "single node"
	}
	return "leader"
}

// has reports whether r is measured at p.
func (p *place) has(r row) bool { return r.follower == p.follower && (r.kind == shared) == p.shared }

// measureLatency measures the rows of -latency, and prints their tables.
func (b *benchmark) measureLatency(ctx context.Context) (err error) {
	systems := b.systems()
	for _, s := range systems {
		defer s.processes().stop(&err)
		if err := s.create(ctx); err != nil {
			return err
		}
		if err := fill(ctx, s, b.data); err != nil {
			return err
		}
	}
	var places []*place
	for _, p := range []*place{{}, {follower: true}, {follower: true, shared: true}} {
		if !slices.ContainsFunc(b.rows, p.has) {
			continue
		}
		p.loads = map[string]schedule{
			light:  {rate: b.lightRate, writes: b.lightWrites, length: 2 * b.plan.Length, margin: b.plan.Warm},
			heavy:  {rate: b.heavyRate, writes: b.writes, length: b.plan.Length, margin: b.plan.Warm},
			shared: {rate: b.lightRate, writes: b.writes, length: 2 * b.plan.Length, margin: b.plan.Warm},
		}
		if err := b.measurePlace(ctx, p, systems); err != nil {
			return err
		}
		places = append(places, p)
	}
	b.printLatency(places)
	return nil
}

func (b *benchmark) measurePlace(ctx context.Context, p *place, systems []system) error {
	for _, s := range systems {
		connected, err := b.connect(ctx, s, p)
		if err != nil {
			return err
		}
		defer connected.close()
		p.sites = append(p.sites, connected)
	}
	selected := func(kind string) bool {
		r := row{kind: kind, follower: p.follower}
		return p.has(r) && slices.Contains(b.rows, r)
	}
	needsRate := selected(heavy) && b.heavyRate == 0
	if selected(capacity) || needsRate {
		if err := b.alternate(ctx, p, capacity); err != nil {
			return err
		}
	}
	if needsRate {
		reference := p.sites[len(p.sites)-1]
		plan := p.loads[heavy]
		plan.rate = b.heavyShare * load.SampleOf(reference.capacity, rate).Median()
		p.loads[heavy] = plan
	}
	for _, kind := range []string{light, heavy, shared} {
		if !selected(kind) {
			continue
		}
		if err := b.alternate(ctx, p, kind); err != nil {
			return err
		}
	}
	return nil
}

// connect opens the connections of a place, and lets each caller send a request.
func (b *benchmark) connect(ctx context.Context, s system, at *place) (*site, error) {
	leader, err := s.leader(ctx)
	if err != nil {
		return nil, err
	}
	target := leader
	if at.follower {
		target = s.processes().follower(leader)
	}
	dialer, callers, clients := s, b.callers, b.callers
	if at.shared {
		dialer, callers, clients = withDefaultConns(s), sharedCallers, 1
	}
	p, err := newPool(ctx, dialer, target.client, callers, clients, b.data) // a client with one address stays there
	if err != nil {
		return nil, err
	}
	if err := concurrently(callers, func(i int) error { return p.callers[i].get(ctx) }); err != nil {
		p.close()
		return nil, err
	}
	return &site{system: s, pool: p, leading: leader, responses: map[string][]response{}}, nil
}

// alternate measures all rounds of one row. The systems take turns, and the others are idle.
func (b *benchmark) alternate(ctx context.Context, p *place, kind string) error {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(heapLimit))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	name := row{kind: kind, follower: p.follower}.name()
	for round, i := range alternate.Rounds(b.plan.Rounds, len(p.sites)) {
		s := p.sites[i]
		label := fmt.Sprintf("round %d, %s, %s", round+1, name, s.processes().name)
		runtime.GC()
		finish := b.profile(ctx, s.processes(), s.leading, fmt.Sprint(name, "-", round+1))
		var summary string
		var err error
		if kind == capacity {
			summary, err = b.saturate(ctx, s)
		} else {
			summary, err = b.offer(ctx, s, kind, p.loads[kind].arrivals(uint64(round)))
		}
		if err = cmp.Or(err, finish()); err == nil {
			err = settle(ctx, s.system, s.leading)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", label, err)
		}
		fmt.Fprintf(b.progress, "%s: %s\n", label, summary)
	}
	return nil
}

// saturate measures one round in which every caller sends requests without a pause.
func (b *benchmark) saturate(ctx context.Context, s *site) (summary string, err error) {
	t := s.start(ctx, mixed(b.writes))
	// The callers start at once, and take a few requests to spread out.
	for warmUp := int64(0); warmUp < 2*int64(b.callers); {
		r, err := t.measure(ctx, b.plan.Warm)
		if err != nil || r.Operations == 0 {
			return "", cmp.Or(t.stop(), err)
		}
		warmUp += r.Operations
	}
	result, err := b.measure(ctx, t, s.processes())
	s.capacity = append(s.capacity, result)
	return load.Number(result.Rate, 0) + "/s", cmp.Or(err, t.stop())
}

// offer measures one round of arrivals at a fixed rate.
func (b *benchmark) offer(ctx context.Context, s *site, kind string, arrivals []arrival) (summary string, err error) {
	before, beforeErr := s.processes().cpuTime()
	r, err := s.follow(ctx, arrivals)
	after, afterErr := s.processes().cpuTime()
	r.nodesCPU = float64((after - before).Microseconds()) / float64(len(arrivals))
	err = cmp.Or(err, beforeErr, afterErr)
	s.responses[kind] = append(s.responses[kind], r)
	return fmt.Sprintf("writes %.2f, %.2f ms; reads %.2f, %.2f ms", p50(r.writes), p99(r.writes), p50(r.reads), p99(r.reads)), err
}
