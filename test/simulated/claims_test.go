package simulated

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/archiver"
	"weensydb/internal/archive/replay"
	"weensydb/internal/base/chans"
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

func (c *claims) snapshot() []claim {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.all)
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

// useShardThatIsDown has two archivers, while shard 0 acknowledges a write that they cannot store.
func (a *archiving) useShardThatIsDown() {
	a.addArchiver()
	a.addArchiver()
	a.write(200 * time.Millisecond)
	a.pause()
	key := a.newKeyOn(0)
	a.machines[1].kill()
	u := newTextUser(a.load, a.machines[0])
	defer u.close()
	_, err := u.ask("set "+key+" 0 0 1\r\n1\r\n", "STORED")
	must(a.t, err)
	written := a.unixMilli(a.now())
	time.Sleep(40 * time.Second)

	for _, c := range a.claims.snapshot() {
		if c.time > written {
			a.t.Errorf("%d is reported as restorable, but the write of %d is not archived", c.time, written)
		}
	}
	database := &archive.Database{Store: a.store, Identity: a.lastHeader().Identity}
	result, err := replay.Restore(a.life, []*archive.Database{database}, io.Discard, replay.Options{})
	must(a.t, err)
	if warnings := strings.Join(result.Warnings, "\n"); !strings.Contains(warnings, "has not advanced") {
		a.t.Errorf("the latest state has the warnings %q", warnings)
	}
	a.awaitHealth()
	a.journal.paused.Store(false)
	a.write(200 * time.Millisecond)
}
