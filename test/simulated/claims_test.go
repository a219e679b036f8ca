package simulated

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"weensydb/internal/archive/archiver"
	"weensydb/internal/archive/replay"
	"weensydb/internal/chans"
	"weensydb/internal/testutil/archivetest"
)

// claims are the times that the archivers have reported as restorable, each with the archive as it was then.
type claims struct {
	mu      sync.Mutex // guards the rest
	all     []claim
	objects map[string][]byte // those of all claims; a segment or a base never changes
}

type claim struct {
	time    int64
	standby bool
	names   []string
}

func (c *claims) add(state archiver.State, from *archivetest.Memory) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.objects == nil {
		c.objects = map[string][]byte{}
	}
	names := from.Names("")
	for _, name := range names {
		if c.objects[name] == nil {
			c.objects[name] = from.Get(name)
		}
	}
	c.all = append(c.all, claim{state.Restorable, state.Standby, names})
}

// runAndRecord runs an archiver, and records its claims.
func (a *archiving) runAndRecord(ctx context.Context, process *archiver.Archiver) error {
	var recorder sync.WaitGroup
	defer recorder.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	recorder.Go(func() {
		for last := int64(0); chans.Sleep(ctx, 200*time.Millisecond); {
			if state := process.State(); state.Restorable != last && state.Restorable != 0 {
				last = state.Restorable
				a.claims.add(state, a.store)
			}
		}
	})
	return process.Run(ctx)
}

// checkClaims restores the first claim, those of standbys, and some others. Only a wrong clock excuses a refusal.
func (d *audit) checkClaims() {
	d.claims.mu.Lock()
	defer d.claims.mu.Unlock()
	for i, c := range d.claims.all {
		if i == 0 || c.standby || d.rng.IntN(len(d.claims.all)) < d.restores/10 {
			d.checkClaim(c)
		}
	}
}

func (d *audit) checkClaim(c claim) {
	if c.time >= d.clock.UnixMilli() { // the clocks of all shards had jumped
		return
	}
	then := *d
	then.truncated = true
	then.archiving = new(archiving)
	then.world, then.journal, then.store = d.world, d.journal, new(archivetest.Memory)
	for _, name := range c.names {
		then.store.Set(name, d.claims.objects[name])
	}
	then.open(d.database.Identity, func(string) bool { return true })
	m, reasons := then.atTime(c.time, false)
	reasons = slices.DeleteFunc(reasons, func(reason error) bool { return !errors.Is(reason, replay.ErrAmbiguousTime) })
	then.check("claimed time", replay.Options{Target: replay.AtTime(c.time)}, m, reasons...)
}
