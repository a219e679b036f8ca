package store_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"weensydb/internal/base/slot"
	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A onceTable is a leader with its own clock.
type onceTable struct {
	*member
	t   *testing.T
	now int64
}

func newOnceTable(t *testing.T) *onceTable {
	o := &onceTable{newMember(t, new([][]byte), 16<<20), t, 1 << 40}
	o.leads.Store(true)
	return o
}

// appendTo returns the first copy of a write that appends x to key, and has 10 seconds.
func (o *onceTable) appendTo(key string, session uint64, batch, index uint32) store.Request {
	st := stamp.Stamp{Session: session, Batch: batch, Index: index, Life: 10, Mode: stamp.First, Connection: 1}
	st.Deadline = o.StampTime(o.now) + 10_000
	return store.Request{Op: store.Append, Key: []byte(key), Value: []byte("x"), Stamp: st}
}

func inMode(mode stamp.Mode, req store.Request) store.Request {
	req.Stamp.Mode = mode
	return req
}

func (o *onceTable) do(req store.Request) *store.Result {
	res := new(store.Result)
	o.Execute(&req, o.now, res)
	return res
}

func (o *onceTable) want(req store.Request, want store.Status) {
	o.t.Helper()
	if got := o.do(req).Status; got != want {
		o.t.Fatalf("%+v has the status %d, want %d", req.Stamp, got, want)
	}
}

func (o *onceTable) create(key string) {
	o.want(store.Request{Op: store.Set, Key: []byte(key)}, store.OK)
}

func (o *onceTable) wantAppends(key string, want int) {
	o.t.Helper()
	if got := o.do(store.Request{Op: store.Get, Key: []byte(key), NoValue: true}).ValueLen; got != want {
		o.t.Fatalf("%d writes to %s have taken effect, want %d", got, key, want)
	}
}

// pass advances the clock in steps, and sweeps after each.
func (o *onceTable) pass(steps int, step int64) {
	for range steps {
		o.now += step
		for range store.SessionPages {
			o.Sweep(o.now, 1, math.MaxInt)
		}
	}
}

// successors returns new leaders with the state of o: one from its log, and one from a snapshot.
func (o *onceTable) successors() []*onceTable {
	replayed, restored := newOnceTable(o.t), newOnceTable(o.t)
	*replayed.records = append(*replayed.records, *o.records...)
	replayed.follow(o.t, len(*o.records))
	*restored.records = append(*restored.records, *o.records...)
	c := o.capture()
	testutil.Must(o.t, store.Items(c.block, restored.Restore))
	testutil.Must(o.t, restored.Resume(c.image))
	replayed.now, restored.now = o.now, o.now
	return []*onceTable{replayed, restored}
}

func TestCopiesKeepTheOrderOfTheirSession(t *testing.T) {
	o := newOnceTable(t)
	o.create("k")
	lost, second, old := o.appendTo("k", 1, 2, 0), o.appendTo("k", 1, 2, 1), o.appendTo("k", 1, 1, 0)
	position := o.do(second).Position
	for _, o := range append(o.successors(), o) {
		if res := o.do(second); res.Status != store.OK || res.Position != position {
			t.Errorf("a copy has the status %d, and waits for %d instead of %d", res.Status, res.Position, position)
		}
		o.want(lost, store.Withdrawn)
		o.want(old, store.Late)
		o.want(inMode(stamp.Resent, old), store.Forgotten)
		o.want(o.appendTo("k", 1, 3, 0), store.OK)
		o.want(second, store.Late)
		o.wantAppends("k", 2)
	}
}

func TestFailuresAreFinal(t *testing.T) {
	o := newOnceTable(t)
	lone := inMode(stamp.Lone, o.appendTo("k", 1, 1, 0))
	if o.want(lone, store.NotStored); len(*o.records) > 0 {
		t.Error("the failure of a lone write is logged")
	}
	first, cancelled, late := o.appendTo("k", 2, 1, 0), o.appendTo("k", 3, 1, 0), o.appendTo("k", 4, 1, 0)
	late.Stamp.Deadline += 5000
	o.want(inMode(stamp.Resent, lone), store.NotStored)
	o.want(first, store.NotStored)
	o.want(inMode(stamp.Cancel, cancelled), store.Withdrawn)
	o.want(inMode(stamp.Resent, late), store.Late)
	o.create("k")
	o.now += 5000
	for _, o := range append(o.successors(), o) {
		o.want(lone, store.NotStored)
		o.want(first, store.NotStored)
		o.want(cancelled, store.Withdrawn)
		o.want(late, store.Late)
		o.wantAppends("k", 0)
	}
}

func TestNoClockDoublesAWrite(t *testing.T) {
	o := newOnceTable(t)
	o.create("k")
	executed, delayed := o.appendTo("k", 1, 1, 0), inMode(stamp.Lone, o.appendTo("k", 3, 1, 0))
	executed.Stamp.Deadline--
	o.want(executed, store.OK)
	began := o.now

	o.pass(1, 3600_000) // A jump ends no session.
	o.want(inMode(stamp.Resent, executed), store.OK)
	o.want(delayed, store.Late)
	o.pass(4, 15_000)
	if n := o.Stats().NoteBytes; n != 0 {
		t.Fatalf("sessions have %d bytes a minute after their deadline", n)
	}

	// The clock of this leader is an hour behind.
	behind := o.successors()[1]
	behind.Follow(began)
	behind.now = began
	behind.want(inMode(stamp.Resent, executed), store.Forgotten)
	behind.want(executed, store.Late)
	behind.wantAppends("k", 1)

	waiting := o.appendTo("k", 5, 1, 0)
	o.now = began
	o.ResetClock(func() int64 { return began })
	for _, o := range append(o.successors(), o) {
		o.want(delayed, store.Late)
		o.want(waiting, store.OK)
		o.wantAppends("k", 2)
	}
}

func TestNotesMoveWithTheirSlot(t *testing.T) {
	var moved slot.Set
	moved.Add(slot.Of([]byte("k")))
	source, target := newOnceTable(t), newOnceTable(t)
	source.create("k")
	source.create("stays")
	executed, acknowledged := source.appendTo("k", 1, 1, 0), source.appendTo("k", 3, 1, 0)
	source.want(executed, store.OK)
	source.want(acknowledged, store.OK)
	source.want(source.appendTo("stays", 3, 2, 0), store.OK)

	source.Shard().Restrict(&store.Access{Spanned: new(slot.Set)})
	source.want(executed, store.Elsewhere)
	block := source.Shard().Export(nil, []byte("k"))
	for page := range store.SessionPages {
		block = source.Shard().ExportSessions(block, page, &moved)
	}
	if _, status := target.Shard().Import(block, func([]byte) bool { return true }); status != store.OK {
		t.Fatal("the import has the status", status)
	}
	for _, o := range append(target.successors(), target) {
		o.want(inMode(stamp.Resent, executed), store.OK)
		o.want(acknowledged, store.Late)
		o.wantAppends("k", 2)
	}
}

// flood invents sessions, and returns how many were accepted. Each connection sends perConnection of them.
func (o *onceTable) flood(user string, sessions, perConnection int) (accepted int) {
	req, res := o.appendTo("none", 0, 1, 0), new(store.Result)
	req.Owner = lock.OwnerOf(user)
	for i := range sessions {
		req.Stamp.Session, req.Stamp.Connection = uint64(100+i), uint32(100+i/perConnection)
		o.Execute(&req, o.now, res)
		switch res.Status {
		case store.NotStored:
			accepted++
		case store.ManyStamps:
		default:
			o.t.Fatal("an invented session has the status", res.Status)
		}
	}
	return accepted
}

func TestInventedSessionsHarmNobody(t *testing.T) {
	testutil.Heavy(t)
	const budget, sessions = 4 << 20, 1_000_000
	for user, perConnection := range map[string]int{"": sessions, "flooder": 100} {
		o := newOnceTable(t)
		o.create("k")
		earlier := o.appendTo("k", 1, 1, 0)
		o.want(earlier, store.OK)
		accepted := o.flood(user, sessions, perConnection)
		st := o.Stats()
		if st.NoteBytes > budget/2+1000 || st.RefusedStamps != uint64(sessions-accepted) || len(*o.records) != 2+accepted {
			t.Errorf("%d sessions have %d bytes and %d records; %d were refused",
				accepted, st.NoteBytes, len(*o.records), st.RefusedStamps)
		}

		o.want(inMode(stamp.Resent, earlier), store.OK)
		for i := range uint32(90) {
			o.want(o.appendTo("k", uint64(2+i/30), 1, i), store.OK)
		}
		o.wantAppends("k", 91)
		o.pass(6, 15_000)
		if o.flood(user, 1000, perConnection) != 1000 {
			t.Error("the budget has not returned")
		}
	}
}

func TestRefusedBatchKeepsItsOrder(t *testing.T) {
	o := newOnceTable(t)
	o.create("k")
	touch := o.appendTo("none", 1, 1, 0)
	for o.do(touch).Status == store.NotStored {
		touch.Stamp.Index++
	}
	o.want(touch, store.ManyStamps)
	next := inMode(stamp.Resent, o.appendTo("k", 1, 1, touch.Stamp.Index+1)) // The budget has room for resent writes.
	o.want(next, store.ManyStamps)
	o.want(inMode(stamp.Resent, touch), store.NotStored)
	o.want(next, store.OK)
	o.want(o.appendTo("k", 1, 2, 0), store.OK)
	if n := o.Stats().NoteBytes; n > 1000 {
		t.Errorf("a session keeps %d bytes after its large batch", n)
	}
}

func TestFullDatabaseAcceptsStampedDeletes(t *testing.T) {
	o := newOnceTable(t)
	for size := 100_000; size > 0; size /= 10 {
		for i := 0; o.set(fmt.Sprint(size, "-", i), size, store.Never, o.now) == store.OK; i++ {
		}
	}
	refused := o.appendTo("new", 1, 1, 0)
	refused.Op, refused.Value = store.Set, []byte(strings.Repeat("x", 150_000))
	o.want(refused, store.NoMemory)
	for i := range uint64(20) {
		remove := o.appendTo(fmt.Sprint("100000-", i), 2+i, 1, 0)
		remove.Op = store.Delete
		o.want(remove, store.OK)
		o.want(inMode(stamp.Resent, remove), store.OK)
	}
	o.want(inMode(stamp.Resent, refused), store.NoMemory)
	refused.Stamp.Batch++
	o.want(refused, store.OK)
}

func TestStampsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	const order, clocks, move = "TestCopiesKeepTheOrderOfTheirSession", "TestNoClockDoublesAWrite", "TestNotesMoveWithTheirSlot"
	const failures, flood = "TestFailuresAreFinal", "TestInventedSessionsHarmNobody"
	never := func(name, test, file, condition string) testutil.Mutant {
		return testutil.Mutant{Name: name, Test: test, File: file, Old: condition, New: "(!active && " + condition + ")"}
	}
	without := func(name, test, file, statement string) testutil.Mutant {
		return testutil.Mutant{Name: name, Test: test, File: file, Old: statement, New: "if !active { " + statement + " }"}
	}
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		never("an overtaken write is executed", order, "once.go", "s.overtaken(p, t.access.Load() != nil)"),
		never("an old batch is executed", order, "once.go", "s.batch > st.Batch"),
		never("failures have no note", failures, "once.go", "res.Status.Final()"),
		never("a cancelled write is executed", failures, "once.go", "st.Mode == stamp.Cancel"),
		never("the floor is ignored", clocks, "once.go", "st.Deadline <= t.sessions.floor.Load()"),
		never("a move leaves out sessions without notes", move, "sessions.go", "r.result == nil"),
		without("a copy does not wait for its record", order, "once.go", "res.Position = max(res.Position, n.position)"),
		without("a snapshot leaves out sessions", order, "snapshot.go", "snap.saveSessions(&t.sessions, lead)"),
		without("a reset turns the stamp clock back", clocks, "clock_reset.go", "t.sessions.lead.Add(max(0, from-to))"),
		without("connections have no share", flood, "note_budget.go", "addShare(b.connections, owner.connection, size)"),
		without("users have no share", flood, "note_budget.go", "addShare(b.users, owner.user, size)"),
	})
}
