package store_test

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/quota"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/undolog"
	"weensydb/internal/testutil"
)

// An undoGroup is a leader whose records commit late or never, and a Table that applies only the committed ones.
type undoGroup struct {
	t       *testing.T
	memory  int64
	records [][]byte

	leader, replay *member
	log            *undolog.Log
	committed      undolog.Mark
}

func newUndoGroup(t *testing.T, memory int64) *undoGroup {
	g := &undoGroup{t: t, memory: memory}
	g.leader, g.replay = g.newMember(), g.newMember()
	return g
}

func (g *undoGroup) newMember() *member {
	arena := store.NewArena(g.memory, 64<<10)
	g.t.Cleanup(arena.Close)
	m := &member{records: &g.records}
	m.Table = store.New(store.Options{
		Log: m, Arena: arena, MaxItemSize: 1 << 20, Hash: store.NewSeededHash(g.t, 0),
		Mailboxes: &lock.Options{MaxMessages: 1000, MaxBytes: 1 << 20},
	})
	m.Table.SetShortTouches(true)
	const large = 1 << 30
	m.Table.SetQuotas([]quota.Quota{{Prefix: "1", Size: large}, {Prefix: "l", Size: large}, {Prefix: "b", Size: large}})
	return m
}

func (g *undoGroup) lead(elapsed int64) {
	g.leader.follow(g.t, len(g.records))
	g.leader.Follow(g.committed.Clock)
	g.log = g.leader.Table.BeginUndo(g.committed)
	g.leader.leads.Store(true)
	g.leader.Restart(elapsed, g.committed.Position)
}

// seal returns the mark of a round that ends now.
func (g *undoGroup) seal() undolog.Mark {
	return undolog.Mark{Position: uint64(len(g.records)), Clock: g.leader.Clock(0)}
}

func (g *undoGroup) commit(round undolog.Mark) {
	g.committed = round
	g.log.Commit(round)
}

// depose drops the uncommitted records, and undoes them.
func (g *undoGroup) depose() error {
	g.leader.leads.Store(false)
	g.records = g.records[:g.committed.Position]
	g.leader.applied = len(g.records)
	g.leader.Observe(func(uint64, []store.Effect) { g.t.Error("watches see the undo as a change") })
	defer g.leader.Observe(nil)
	return g.leader.Table.Undo()
}

// compare checks the deposed leader against a replay of the committed log.
func (g *undoGroup) compare() {
	t := g.t
	t.Helper()
	if clock, expiry := g.leader.Boundary(func() {}); clock != g.committed.Clock || expiry > clock {
		t.Fatalf("clock %d and expiry %d after an undo to %d", clock, expiry, g.committed.Clock)
	}
	if err := store.CheckUndone(g.leader.Table); err != nil {
		t.Fatal(err)
	}
	g.replay.follow(t, len(g.records))
	if got, want := store.DescribeRetries(g.leader.Table), store.DescribeRetries(g.replay.Table); got != want {
		t.Fatalf("the deposed leader knows the request IDs\n%s\nwant\n%s", got, want)
	}
	if got, want := store.DescribeNotes(g.leader.Table), store.DescribeNotes(g.replay.Table); got != want {
		t.Fatalf("the deposed leader has the notes\n%s\nwant\n%s", got, want)
	}
	g.replay.Follow(g.committed.Clock)
	if got, want := describeUsage(g.leader), describeUsage(g.replay); got != want {
		t.Fatalf("the deposed leader has\n%s\nwant\n%s", got, want)
	}
	sameState(t, "the deposed leader", g.leader, g.replay, g.committed.Clock)
}

func (g *undoGroup) wantUndone() {
	g.t.Helper()
	if err := g.depose(); err != nil {
		g.t.Fatal(err)
	}
	g.compare()
}

func describeUsage(m *member) string {
	m.Sweep(0, store.Buckets+1, math.MaxInt) // Dead items count until they are removed.
	text := store.DescribeCoordination(m.Table)
	for _, u := range m.Table.Quotas() {
		text += fmt.Sprintf(" %s:%d,%d,%d", u.Prefix, u.Permanent, u.Expiring, u.Locks)
	}
	return text
}

// uncommittedKinds returns the kinds of the uncommitted effects.
func (g *undoGroup) uncommittedKinds() (kinds []store.Kind) {
	for _, b := range g.records[g.committed.Position:] {
		r, _ := store.ParseRecord(b)
		for _, e := range r.Effects {
			kinds = append(kinds, e.Kind)
		}
	}
	return kinds
}

func irreversible(k store.Kind) bool {
	return k == store.FlushIt || k == store.FlushAt || k == store.ClockReset
}

// pauseSnapshot takes some steps of a snapshot. finish lets it end, and returns how many more objects it has saved.
func pauseSnapshot(m *member, steps int) (finish func() int) {
	saved := 0
	next, stop := iter.Pull(func(yield func(struct{}) bool) {
		m.Snapshot(0, store.Sink{
			Item:  func(uint64, *store.Record) { saved++ },
			Room:  func() bool { return true },
			Await: func() { yield(struct{}{}) },
		})
	})
	for range steps {
		next()
	}
	return func() int {
		saved = 0
		stop()
		return saved
	}
}

// clusterStep adds to step what it lacks: request IDs, owners, backlogs, purges, sweeps and the records of shards.
func (w *workload) clusterStep(m *member) {
	execute := func(req store.Request) { m.Execute(&req, w.wall, new(store.Result)) }
	switch w.IntN(50) {
	case 0, 1:
		get := store.Request{Op: store.Get, Key: w.item().Key}
		tx := &store.Transaction{Requests: []store.Request{w.item(), get}, Outcomes: make([]store.Outcome, 2)}
		tx.Elapsed, tx.Receipt = w.elapsed, &store.Receipt{ID: lock.ReceiptID{byte(w.IntN(20))}}
		execute(store.Request{Op: store.Transact, Tx: tx})
	case 2:
		req := w.coordination(lock.Lock, 0)
		req.Lock.Names, req.Lock.Owner = []string{"l1", "l3"}, lock.OwnerOf("user")
		execute(req)
	case 3:
		for range w.IntN(1 << w.IntN(9)) {
			execute(w.coordination(lock.Send, 0))
		}
	case 4:
		purge := &lock.Purge{Mailboxes: w.IntN(4) == 0}
		execute(store.Request{Op: store.Coordinate, Lock: &store.Coordination{Now: w.elapsed, Purge: purge}})
	case 5:
		m.Sweep(w.wall, store.Buckets/4, math.MaxInt)
	case 6:
		m.Shard().Log(nil, store.Annotation(fmt.Sprint(w.IntN(3)), make([]byte, w.IntN(3))))
	case 7:
		block := m.Shard().AppendRemoval(m.Shard().Export(nil, w.item().Key), w.item().Key)
		m.Shard().Import(block, func([]byte) bool { return true })
	case 8, 9:
		req := w.item()
		req.Op, req.Flags, req.Expiry = store.Set, w.Uint32(), w.wall+1+w.Int64N(20)
		if req.Flags%2 == 0 { // A session has one batch, because an undo keeps the number of a later one.
			req.Stamp = stamp.Stamp{Session: uint64(req.Flags) + 1, Batch: 1, Life: 600, Mode: stamp.First}
			req.Stamp.Deadline = m.StampTime(w.wall) + 600_000
		}
		execute(req)
	default:
		w.step(m)
	}
}

// runTerm executes requests, and commits some of their rounds.
func (g *undoGroup) runTerm(w *workload) {
	var rounds []undolog.Mark
	for range 1 + w.IntN(80) {
		w.clusterStep(g.leader)
		if w.IntN(6) == 0 {
			rounds = append(rounds, g.seal())
		}
		if len(rounds) > 0 && w.IntN(7) == 0 {
			g.commit(rounds[0])
			rounds = rounds[1:]
		}
	}
}

// Two Tables take turns to lead, so each both issues its undone positions again and receives them from the other.
func TestUndoOfEveryKindEqualsAReplay(t *testing.T) {
	testutil.Sequential(t)
	undone := map[store.Kind]bool{}
	for run := range testutil.Pick[uint64](10, 20) {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			g := newUndoGroup(t, 64<<20)
			w := &workload{Rand: rand.New(rand.NewPCG(testutil.Seed(t), run)), wall: 1 << 40}
			other := g.newMember()
			for range 30 {
				g.lead(w.elapsed)
				if open, _ := g.leader.Prepared(); g.leader.pledges.Load() != int64(len(open)) {
					t.Fatalf("%d pledges for %d prepared transactions", g.leader.pledges.Load(), len(open))
				}
				finish := pauseSnapshot(g.leader, w.IntN(1<<w.IntN(10)))
				g.runTerm(w)
				kinds, ids := g.uncommittedKinds(), g.leader.Counter
				err := g.depose()
				finish()
				switch reloads := slices.ContainsFunc(kinds, irreversible); {
				case reloads && errors.Is(err, undolog.ErrIrreversible):
					g.leader = g.newMember()
				case reloads || err != nil:
					t.Fatalf("the undo of the kinds %v returns %v", kinds, err)
				default:
					g.compare()
					for _, k := range kinds {
						undone[k] = true
					}
				}
				if w.IntN(2) == 0 {
					g.leader, other = other, g.leader
				}
				g.leader.Counter = ids
			}
		})
	}
	if t.Failed() || testutil.Seed(t) != 1 { // Another seed may miss a rare kind.
		return
	}
	for i, row := range recordkind.Table {
		if k := store.Kind(i); row.Subject != recordkind.Undefined && !irreversible(k) && !undone[k] {
			t.Errorf("no effect of the kind %q was undone; it needs an inverse or a call of Barrier", row.Name)
		}
	}
}

// fill stores n items, and commits them.
func (g *undoGroup) fill(n, size int, expiry int64) {
	for i := range n {
		if status := g.leader.set(fmt.Sprint(i), size, expiry, 1); status != store.OK {
			g.t.Fatalf("item %d has status %v", i, status)
		}
		g.commit(g.seal())
	}
}

func (g *undoGroup) execute(op store.Op, key string, now int64) {
	g.leader.Execute(&store.Request{Op: op, Key: []byte(key)}, now, new(store.Result))
}

func TestUndoBudget(t *testing.T) {
	testutil.Sequential(t)
	for name, c := range map[string]struct {
		committed, uncommitted int // deletes of 1 MB, with a budget of 6 MiB
		want                   error
	}{
		"large values fit":         {0, 6, nil},
		"too many":                 {0, 7, undolog.ErrFull},
		"the excess has committed": {7, 6, nil},
	} {
		t.Run(name, func(t *testing.T) {
			g := newUndoGroup(t, 32<<20)
			g.lead(0)
			g.fill(c.committed+c.uncommitted, 1e6, store.Never)
			for i := range c.committed + c.uncommitted {
				if i == c.committed {
					g.commit(g.seal())
				}
				g.execute(store.Delete, fmt.Sprint(i), 1)
			}
			if c.want == nil {
				g.wantUndone()
			} else if err := g.depose(); !errors.Is(err, c.want) {
				t.Fatalf("the undo returns %v, want %v", err, c.want)
			}
		})
	}
}

func TestUndoOfAMassExpiry(t *testing.T) {
	testutil.Sequential(t)
	g := newUndoGroup(t, 16<<20)
	g.lead(0)
	g.fill(1000, 6000, 100)
	if _, dead := g.leader.Sweep(200, store.Buckets+1, math.MaxInt); dead == 0 {
		t.Fatal("the sweep has removed nothing")
	}
	g.wantUndone()

	g.lead(0)
	for range 2 {
		g.leader.Sweep(200, store.Buckets+1, math.MaxInt)
		g.commit(g.seal())
	}
	if left := g.leader.Stats().Items; left != 0 {
		t.Errorf("%d items are left after their expiry has committed", left)
	}
}

func TestUndoOfEvictions(t *testing.T) {
	testutil.Sequential(t)
	g := newUndoGroup(t, 8<<20)
	g.leader.SetEviction(store.EvictAny)
	g.lead(0)
	g.fill(4000, 2000, store.Never)
	for i := range 300 {
		g.leader.set(fmt.Sprint("new", i), 3000, store.Never, 1)
	}
	if !slices.Contains(g.uncommittedKinds(), store.Remove) {
		t.Fatal("nothing was evicted")
	}
	g.wantUndone()
}

// The reset commits after both expiries. The first item must stay dead, and the second must return.
func TestUndoAfterAClockReset(t *testing.T) {
	g := newUndoGroup(t, 8<<20)
	g.lead(0)
	g.leader.set("first", 1, 1100, 1000)
	g.leader.set("unread", 1, 1100, 1000)
	g.commit(g.seal())
	g.execute(store.Get, "first", 1200)
	wall := int64(100)
	g.leader.ResetClock(func() int64 { return wall })
	g.leader.set("second", 1, 200, wall)
	round := g.seal()
	wall = 300
	g.execute(store.Get, "second", wall)
	g.commit(round)
	g.wantUndone()
}

func TestUndoRestoresForgottenOutcomes(t *testing.T) {
	testutil.Sequential(t)
	g := newUndoGroup(t, 32<<20)
	g.lead(0)
	name := strings.Repeat("x", 240)
	for i := range 13_000 { // About 12,300 fit.
		req := store.Request{Op: store.Abort, Key: fmt.Append(nil, name, i/2), Owner: lock.Owner(1 + i%3)}
		g.leader.Execute(&req, 1, new(store.Result))
		if i < 12_000 {
			g.commit(g.seal())
		}
	}
	if g.leader.Knows(name + "0") {
		t.Fatal("no outcome was forgotten")
	}
	g.wantUndone()
}

func TestUndoCancelsASnapshot(t *testing.T) {
	g := newUndoGroup(t, 8<<20)
	g.lead(0)
	w := &workload{Rand: rand.New(rand.NewPCG(1, 1))}
	send := w.coordination(lock.Send, 0)
	g.leader.Execute(&send, 1, new(store.Result))
	g.fill(100, 1, store.Never)
	finish := pauseSnapshot(g.leader, 1)
	g.execute(store.Delete, "0", 1)
	err := g.depose()
	if saved := finish(); err != nil || saved != 0 {
		t.Fatalf("the undo returns %v, and the snapshot then saves %d objects", err, saved)
	}
	g.compare()
}
