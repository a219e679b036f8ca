package gateway

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/shard"
)

const (
	// pollPause is the time between two questions to a shard that is not ready to answer.
	pollPause = 2 * time.Millisecond

	// raisePause is the minimum time between two raises of a shard for the watches of one node.
	raisePause = 10 * time.Millisecond
)

// Position implements backend.Backend. It raises all shards to the highest position among them.
func (g *Gateway) Position(ctx context.Context) (uint64, error) {
	if g.Catalog() == nil {
		if position, err := g.own.Position(ctx); err != nil || g.Catalog() == nil {
			return position, err
		}
	}
	_, position, err := g.align(ctx, shard.AnySlot)
	return position, err
}

// align brings the owners of a slot, or of shard.AnySlot, to one position that follows all of their
// acknowledged changes. The catalog has the owners at that position.
func (g *Gateway) align(caller context.Context, slot int) (*shard.Catalog, uint64, error) {
	ctx, cancel := context.WithTimeout(caller, g.config.Wait)
	defer cancel()
	for {
		c := g.Catalog()
		owners := c.Owning(slot)
		positions := make([]uint64, len(owners))
		err := forEach(owners, func(i int, s *shard.Shard) error {
			report, err := g.settled(ctx, s, max(c.Moved, c.Compacted), slot != shard.AnySlot)
			positions[i] = report.Position
			return err
		})
		highest := slices.Max(positions)
		if err == nil {
			err = g.raiseAll(ctx, owners, positions, highest)
		}
		if now := g.Catalog(); now.Moved == c.Moved && now.Compacted == c.Compacted || ctx.Err() != nil && err != nil {
			return now, highest, cmp.Or(caller.Err(), err)
		}
	}
}

// raiseAll returns when the shards, which have reported these positions, have reached goal.
func (g *Gateway) raiseAll(ctx context.Context, shards []shard.Shard, positions []uint64, goal uint64) error {
	return forEach(shards, func(i int, s *shard.Shard) (err error) {
		if positions[i] < goal {
			_, err = g.probe(ctx, s, goal)
		}
		return err
	})
}

// settled raises a shard, and returns its report once it has applied the transactions that were
// acknowledged before the call. With unheld, it also waits until no slots are held. That is for the watch
// of one slot, which must not need shard 0, and so gets the commit of a prepared transaction as an event.
func (g *Gateway) settled(ctx context.Context, s *shard.Shard, position uint64, unheld bool) (shard.Report, error) {
	report, err := g.probe(ctx, s, position)
	if err == nil && report.Prepared && !unheld {
		if err := g.awaitCommitted(ctx, s); err != nil {
			return report, err
		}
		report, err = g.probe(ctx, s, 0)
	}
	for first := report.Position; err == nil && (report.Unsettled != 0 && report.Unsettled <= first || unheld && report.Held); {
		chans.Sleep(ctx, pollPause)
		report, err = g.probe(ctx, s, 0)
	}
	return report, err
}

// awaitCommitted waits until a shard has settled the prepared transactions that clients have committed so
// far. Only shard 0 knows those, and it acknowledges a commit even if another shard is unavailable.
func (g *Gateway) awaitCommitted(ctx context.Context, s *shard.Shard) error {
	committed, ok := shard.ParsePromises(g.message(ctx, g.Catalog().Find(0), shard.Inspect()))
	for ok && len(committed) > 0 {
		var open []string
		open, ok = shard.ParsePromises(g.message(ctx, s, shard.Inspect()))
		committed = slices.DeleteFunc(committed, func(name string) bool { return !slices.Contains(open, name) })
		if len(committed) > 0 {
			ok = chans.Sleep(ctx, raisePause)
		}
	}
	if !ok {
		return g.timedOut()
	}
	return nil
}

// probe raises a shard. Afterwards the node's catalog is at least as new as that of the shard.
func (g *Gateway) probe(ctx context.Context, s *shard.Shard, position uint64) (shard.Report, error) {
	diskFull := false
	for ; ctx.Err() == nil; chans.Sleep(ctx, pollPause) {
		report, ok := shard.ParseReport(g.message(ctx, s, shard.Probe(position)))
		if !ok {
			break
		}
		if report.Position >= position && g.Catalog().Version >= report.Version {
			return report, nil
		}
		diskFull = report.DiskFull
	}
	if diskFull {
		return shard.Report{}, backend.ErrShardDiskFull
	}
	return shard.Report{}, g.timedOut()
}

// A raiser combines the raises of one shard that the watches of a node want.
type raiser struct {
	mu      sync.Mutex // guards the rest
	goal    uint64
	running bool
}

// raise tries to raise a shard soon, to a position that another shard has reported. It does not block.
func (g *Gateway) raise(id int, position uint64) {
	x := &g.raisers[id]
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.goal = max(x.goal, position); x.running {
		return
	}
	x.running = true
	go func() {
		var report shard.Report
		for goal := x.take(0); goal != 0; goal = x.take(report.Position) {
			next := time.Now().Add(raisePause)
			if s := g.Catalog().Find(id); s != nil {
				report, _ = shard.ParseReport(g.message(g.life, s, shard.Probe(goal)))
			}
			chans.Sleep(g.life, time.Until(next))
		}
	}()
}

// take returns the goal if it is above reached. Otherwise it returns 0, and the goroutine must end.
func (x *raiser) take(reached uint64) (goal uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.running = x.goal > reached; x.running {
		goal = x.goal
	}
	x.goal = 0
	return goal
}

// awaitCatalog waits for the first catalog, which a leader is known to have logged.
func (g *Gateway) awaitCatalog(ctx context.Context) error {
	changed := g.Changed()
	if c := g.Catalog(); c != nil && c.Version > 0 {
		return nil
	}
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
	case <-time.After(g.config.Wait):
	}
	return backend.ErrNoLeader
}

// forEach calls f for all shards concurrently, and returns the first error.
func forEach(shards []shard.Shard, f func(i int, s *shard.Shard) error) error {
	errs := make([]error, len(shards))
	var all sync.WaitGroup
	for i := range shards {
		all.Go(func() { errs[i] = f(i, &shards[i]) })
	}
	all.Wait()
	return cmp.Or(errs...)
}
