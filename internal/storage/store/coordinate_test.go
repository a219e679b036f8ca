package store

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"weensydb/internal/storage/lock"
)

var testMailboxes = lock.Options{MaxMessages: 1000, MaxBytes: 1 << 20}

// coordinate executes a random request about few locks and mailboxes. Who waits is
// answered, or goes.
func coordinate(t *Table, r *rand.Rand, now int64) {
	names := []string{"one", "two", "three"}
	c := &Coordination{Now: now, Answered: func() {}, Request: lock.Request{
		Op: lock.Op(1 + r.IntN(int(lock.Ack))), Names: []string{names[r.IntN(len(names))]},
		TTL: 1 + r.Int64N(5), Number: r.Uint64N(t.latest() + 1), Token: r.Uint64N(t.latest() + 1), Body: []byte("message"),
	}}
	if c.Op == lock.Lock && r.IntN(2) == 0 {
		c.Names = names[:2]
	}
	if r.IntN(3) == 0 {
		c.Wait = 1 + r.Int64N(3)
	}
	if r.IntN(4) == 0 {
		c.ID, c.Owner = fmt.Sprint(r.IntN(20)), lock.OwnerOf([]string{"", "a", "b"}[r.IntN(3)])
	}
	var res Result
	t.Execute(&Request{Op: Coordinate, Lock: c}, now, &res)
	if res.Status == Waits && r.IntN(2) == 0 {
		t.Abandon(c, now)
	}
}

// sameLocks compares the locks and mailboxes of two Tables.
func sameLocks(got, want *Table) error {
	if !want.locks.enabled() {
		return nil
	}
	state := func(t *Table) []lock.Change {
		changes := t.locks.table.State()
		slices.SortFunc(changes, func(a, b lock.Change) int { // a purge can end several grants of one owner at once
			return cmp.Or(a.Compare(b), cmp.Compare(a.Effect.ID, b.Effect.ID))
		})
		return changes
	}
	g, w := state(got), state(want)
	if len(g) != len(w) {
		return fmt.Errorf("%d changes of locks and mailboxes, not %d", len(g), len(w))
	}
	for i := range w {
		if !reflect.DeepEqual(g[i], w[i]) {
			return fmt.Errorf("change %d of locks and mailboxes is %+v, not %+v", i, g[i], w[i])
		}
	}
	return nil
}

// TestCoordinateTurns grants a lock to those who wait, in their order, and not to one
// who has gone.
func TestCoordinateTurns(t *testing.T) {
	tab, _ := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	var granted []int
	wait := func(i int) *Coordination {
		c := &Coordination{Now: linearNow, Request: lock.Request{Op: lock.Lock, Names: []string{"name"}, TTL: 10, Wait: 1000}}
		c.Answered = func() {
			if c.Answer.Status == lock.OK {
				granted = append(granted, i)
			}
		}
		var res Result
		tab.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, &res)
		if want := map[bool]Status{true: OK, false: Waits}[i == 0]; res.Status != want {
			t.Fatalf("waiter %d: status %d", i, res.Status)
		}
		return c
	}
	wait(0)
	wait(1)
	gone := wait(2)
	wait(3)
	tab.Abandon(gone, linearNow)
	for now, due := int64(linearNow), tab.LocksDue(); due != math.MaxInt64; due = tab.Proceed(now) {
		now = due
	}
	if !slices.Equal(granted, []int{1, 3}) {
		t.Errorf("granted to %v", granted)
	}
}

// TestCoordinateAnsweredAtOnce answers a request after it was put into the queue and before
// Execute returns. It has waited all the same: it is answered once, by Answered.
func TestCoordinateAnsweredAtOnce(t *testing.T) {
	tab, _ := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	run := func(r lock.Request, answered func()) (*Coordination, *Result) {
		c, res := &Coordination{Now: linearNow, Request: r}, &Result{}
		c.Answered = func() { res.Status = OK; answered() }
		tab.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, res)
		return c, res
	}
	name := []string{"name"}
	holder, _ := run(lock.Request{Op: lock.Lock, Names: name, TTL: 10}, nil)
	waiting := lock.Request{Op: lock.Lock, Names: name, TTL: 10, Wait: 1000, ID: "id"}
	run(waiting, func() { // when it has lost its place to the next
		run(lock.Request{Op: lock.Unlock, Names: name, Number: holder.Answer.Number}, nil)
	})
	answers := 0
	if c, res := run(waiting, func() { answers++ }); !c.Waits || res.Status != OK || answers != 1 || c.Answer.Number == 0 {
		t.Errorf("waits %v, status %d, %d answers: %+v", c.Waits, res.Status, answers, c.Answer)
	}
}

// TestCoordinateTime gives a grant its whole lease, also if it is owed to one who came long
// ago, and leaves now, or came a little later with an earlier time.
func TestCoordinateTime(t *testing.T) {
	tab, _ := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	run := func(now int64, wait int64, names ...string) *Coordination {
		c := &Coordination{Now: now, Answered: func() {}, Request: lock.Request{Op: lock.Lock, Names: names, TTL: 1000, Wait: wait}}
		tab.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, &Result{})
		return c
	}
	run(0, 0, "b")
	gone := run(10, 5000, "a", "b")
	next := run(20, 5000, "a")
	tab.Abandon(gone, 900)
	if next.Answer.Status != lock.OK || next.Answer.Waited != 880 {
		t.Errorf("the next one is told %+v", next.Answer)
	}
	run(30, 0, "c") // its time was read before that of the one who left
	if tab.Proceed(1900); len(tab.locks.table.HeldIn(lock.Range{Prefix: "a"}, 1900)) != 1 {
		t.Error("a lease that began at 900 has ended by 1900")
	}
	if tab.Proceed(1899 + 2); len(tab.locks.table.HeldIn(lock.Range{}, 1901)) != 0 {
		t.Error("a lease does not end")
	}
}

// fullLog is a log that has no room any more, if it is full.
type fullLog struct {
	Log
	full bool
}

func (l *fullLog) Reserve(size, inserts int) (Reservation, Status) {
	if l.full {
		return Reservation{}, NoDisk
	}
	return l.Log.Reserve(size, inserts)
}

// TestCoordinateNoDisk: a lease cannot end while the disk is full, but waiting for it does.
func TestCoordinateNoDisk(t *testing.T) {
	tab, _ := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	log := &fullLog{Log: tab.log}
	tab.log = log
	answers := 0
	run := func(wait int64) {
		c := &Coordination{Answered: func() { answers++ }, Request: lock.Request{Op: lock.Lock, Names: []string{"a"}, TTL: 10, Wait: wait}}
		tab.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, &Result{})
	}
	run(0)
	run(100)
	log.full = true
	if tab.Proceed(100); answers != 1 {
		t.Errorf("%d answers after the end of the wait", answers)
	}
	if held, _ := tab.LocksIn(lock.Range{}, 100); len(held) != 1 {
		t.Error("the lease ended, and no log knows of it")
	}
}

// TestCoordinateMany: when very many leases end together, others have their turn in between.
func TestCoordinateMany(t *testing.T) {
	tab, _ := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	const many = 5 * mostAtOnce / 2
	for i := range many {
		tab.ask(lock.Request{Op: lock.Lock, Names: []string{fmt.Sprint(i)}, TTL: 10}, 0)
	}
	turns := 0
	for due := int64(0); due <= 100; turns++ {
		due = tab.Proceed(100)
	}
	if held := len(tab.locks.table.HeldIn(lock.Range{}, 100)); turns != 3 || held != 0 {
		t.Errorf("after %d turns %d locks are held", turns, held)
	}
}
