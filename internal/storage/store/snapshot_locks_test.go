package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// A lockLoad makes random changes to locks, messages, stored results and prepared transactions.
type lockLoad struct {
	*rand.Rand
	tab *Table
	rec *recording
	now int64

	leases   []lock.Request // a Fence for each grant and an Ack for each leased message, past or present
	prepared []string
	requests int
}

func newLockLoad(seed uint64) *lockLoad {
	l := &lockLoad{Rand: rand.New(rand.NewPCG(seed, 7))}
	l.tab, l.rec = (&setting{}).newTable(l.Rand)
	return l
}

func (l *lockLoad) name() []string { return []string{fmt.Sprint("name", l.IntN(200))} }
func (l *lockLoad) box() []string  { return []string{fmt.Sprint("box", l.IntN(4))} }

func (l *lockLoad) ttl() int64 { return []int64{1, 50, 10_000_000}[l.IntN(3)] + l.Int64N(2) }

func (l *lockLoad) step() {
	l.requests++
	l.now += l.Int64N(200)
	switch n := l.IntN(40); {
	case n < 6:
		l.ask(lock.Request{Op: lock.Lock, Names: slices.Compact(append(l.name(), l.name()...)), TTL: l.ttl()})
	case n < 16:
		l.ask(lock.Request{Op: lock.Send, Names: l.box(), Body: make([]byte, l.IntN(2000))})
	case n < 26:
		l.ask(lock.Request{Op: lock.Take, Names: l.box(), TTL: l.ttl()})
	case n < 27:
		l.ask(lock.Request{Op: lock.Receive, Names: l.box()})
	case n < 28:
		l.execute(&Coordination{Purge: &lock.Purge{Mailboxes: l.IntN(8) == 0, Prefix: []string{"name1", "box1"}[l.IntN(2)]}})
	case n < 30 && len(l.prepared) > 0:
		name := l.prepared[l.IntN(len(l.prepared))]
		l.tab.Execute(&Request{Op: []Op{Commit, Abort}[l.IntN(2)], Key: []byte(name), Elapsed: l.now}, linearNow, new(Result))
	case len(l.leases) > 0:
		l.use(l.leases[max(0, len(l.leases)-1-l.IntN(100))])
	}
}

// use ends or renews a lease, by itself or in a transaction.
func (l *lockLoad) use(r lock.Request) {
	if l.IntN(2) == 0 {
		if r.Op == lock.Fence {
			r.Op, r.TTL = []lock.Op{lock.Renew, lock.Unlock}[l.IntN(2)], l.ttl()
		} else if l.IntN(2) == 0 {
			r.Op, r.TTL = lock.Lease, l.Int64N(3)*l.ttl()
		}
		l.ask(r)
		return
	}
	tx := &Transaction{Elapsed: l.now, Outcomes: make([]Outcome, 1), Requests: []Request{{Op: Coordinate, Lock: &Coordination{Request: r}}}}
	if l.IntN(3) == 0 {
		tx.Name = fmt.Sprint("tx", l.requests)
		l.prepared = append(l.prepared[max(0, len(l.prepared)-20):], tx.Name)
	}
	l.tab.Execute(&Request{Op: Transact, Tx: tx}, linearNow, new(Result))
}

func (l *lockLoad) ask(r lock.Request) {
	c := &Coordination{Request: r}
	switch n := l.IntN(4); {
	case n == 0:
		c.Receipt = &Receipt{ID: lock.ReceiptID{byte(l.requests), byte(l.requests >> 8)}}
	case n == 1 && (r.Op == lock.Lock || r.Op == lock.Send):
		c.ID, c.Owner = fmt.Sprint(l.requests), lock.OwnerOf([]string{"", "user"}[l.IntN(2)])
	}
	if l.execute(c) != OK || c.Answer.Status != lock.OK {
		return
	}
	switch r.Op {
	case lock.Lock:
		l.leases = append(l.leases, lock.Request{Op: lock.Fence, Names: r.Names[:1], Number: c.Answer.Number})
	case lock.Take:
		l.leases = append(l.leases, lock.Request{Op: lock.Ack, Names: r.Names, Number: c.Answer.Number, Token: c.Answer.Token})
	}
}

func (l *lockLoad) execute(c *Coordination) Status {
	var res Result
	c.Now, c.Answered = l.now, func() {}
	l.tab.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, &res)
	return res.Status
}

// shootBeside takes a snapshot, and calls change between its steps. The sink often has no room. It is
// an error if a change saves more than one object without having been told of room.
func shootBeside(tab *Table, r *rand.Rand, change func()) (image Image, records []kept, err error) {
	changing, credit := false, 0
	image = tab.Snapshot(linearNow, Sink{
		Item: func(position uint64, rec *Record) {
			records = append(records, kept{position, rec.AppendTo(nil)})
			if credit--; changing && credit < 0 {
				err = errors.New("a change has saved an object without room")
			}
		},
		Room: func() bool {
			const recordsOfObject = 8 // a leased message with three expiries
			credit = r.IntN(2) * recordsOfObject
			return credit > 0
		},
		Await: func() {
			if changing { // a follower waits
				credit = math.MaxInt
				return
			}
			changing, credit = true, 0
			change()
			changing = false
		},
	})
	return image, records, err
}

func sameRecords(got, want []kept) error {
	byContent := func(a, b kept) int {
		return cmp.Or(cmp.Compare(a.position, b.position), bytes.Compare(a.bytes, b.bytes))
	}
	got, want = slices.SortedFunc(slices.Values(got), byContent), slices.SortedFunc(slices.Values(want), byContent)
	if !slices.EqualFunc(got, want, func(a, b kept) bool { return byContent(a, b) == 0 }) {
		return fmt.Errorf("the %d records differ from the %d of a snapshot without changes", len(got), len(want))
	}
	return nil
}

// checkLockSnapshots compares snapshots beside changes with quiet ones, on a leader and on a follower, and restores them.
func checkLockSnapshots(seed uint64) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("an invariant is broken: %v", p)
		}
	}()
	l := newLockLoad(seed)
	defer l.tab.arena.Close()
	follower, _ := (&setting{}).newTable(l.Rand)
	defer follower.arena.Close()
	follow := func() {
		for _, r := range recordsAfter(follower.last, l.rec.records) {
			if err := follower.Apply(r.position, r.bytes); err != nil {
				panic(err)
			}
		}
	}
	steps := func(n int) {
		for range n {
			l.step()
		}
	}
	for range 3 {
		steps(500)
		follow()
		_, want, _ := shootBeside(l.tab, l.Rand, func() {})
		image, got, err := shootBeside(l.tab, l.Rand, func() { steps(15) })
		if err = cmp.Or(err, sameRecords(got, want)); err != nil {
			return fmt.Errorf("leader: %w", err)
		}
		_, got, err = shootBeside(follower, l.Rand, follow)
		if err = cmp.Or(err, sameRecords(got, want)); err != nil {
			return fmt.Errorf("follower: %w", err)
		}
		if err := l.checkRestore(image, got); err != nil {
			return fmt.Errorf("restored: %w", err)
		}
	}
	return nil
}

// checkRestore restores records in random order, and replays the rest of the log.
func (l *lockLoad) checkRestore(image Image, records []kept) error {
	next, _ := (&setting{}).newTable(l.Rand)
	defer next.arena.Close()
	l.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	if err := cmp.Or(feed(next.Restore, records), next.Resume(image)); err != nil {
		return err
	}
	_, again, _ := shootBeside(next, l.Rand, func() {})
	if err := cmp.Or(sameRecords(again, records), feed(next.Replay, recordsAfter(image.Position, l.rec.records))); err != nil {
		return err
	}
	if got, want := next.locks.table.Stats(), l.tab.locks.table.Stats(); got != want {
		return fmt.Errorf("the counts are %+v, want %+v", got, want)
	}
	for _, box := range l.tab.locks.table.MailboxesIn(lock.Range{}) {
		receive := &lock.Request{Op: lock.Receive, Names: []string{box.Name}}
		if got, want := next.locks.table.Decide(receive, 0), l.tab.locks.table.Decide(receive, 0); got.Number != want.Number {
			return fmt.Errorf("%s delivers message %d, want %d", box.Name, got.Number, want.Number)
		}
	}
	return sameLocks(next, l.tab)
}

func TestLockSnapshotsAreExact(t *testing.T) {
	seeds := newRand(t)
	for range testutil.Pick(3, 6) {
		seed := seeds.Uint64()
		if err := checkLockSnapshots(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// Each mutant lets one kind of effect change what the snapshot has not saved.
func TestLockSnapshotsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	const blocks = "func (s *Snapshot) Blocks(e *Effect) bool {"
	var mutants []testutil.Mutant
	for _, kind := range []string{"Renewed", "Released", "Expired", "Taken", "Returned", "Removed", "Forgot"} {
		mutants = append(mutants, testutil.Mutant{
			Name: "a snapshot ignores " + kind, Test: "TestLockSnapshotsAreExact", File: "../lock/snapshot.go",
			Old: blocks, New: blocks + " if active && e.Kind == " + kind + " { return false };",
		})
	}
	testutil.CatchMutants(t, ".", mutants)
}

// Only a change to something that the snapshot lacks waits for it.
func TestFullSinkHoldsUpOnlyUnsavedLocks(t *testing.T) {
	tab, _ := (&setting{}).newTable(newRand(t))
	defer tab.arena.Close()
	old := []string{"old"}
	_, grant := tab.ask(lock.Request{Op: lock.Lock, Names: old, TTL: 1000}, 0)
	tab.ask(lock.Request{Op: lock.Send, Names: old}, 0)
	requests := []struct {
		lock.Request
		want Status
	}{
		{lock.Request{Op: lock.Lock, Names: []string{"new"}, TTL: 1000}, OK},
		{lock.Request{Op: lock.Send, Names: old}, OK},
		{lock.Request{Op: lock.Renew, Names: old, Number: grant.Number, TTL: 1000}, OK},
		{lock.Request{Op: lock.Renew, Names: old, Number: grant.Number, TTL: 2000}, SnapshotBusy},
		{lock.Request{Op: lock.Unlock, Names: old, Number: grant.Number}, SnapshotBusy},
		{lock.Request{Op: lock.Receive, Names: old}, SnapshotBusy},
	}
	tab.Snapshot(linearNow, Sink{Item: func(uint64, *Record) {}, Room: func() bool { return false }, Await: func() {
		for i, r := range requests {
			if status, _ := tab.ask(r.Request, 0); status != r.want {
				t.Errorf("request %d: status %d, want %d", i, status, r.want)
			}
		}
		requests = nil
	}})
}

// A snapshot, a restore and a purge each need little memory beside that of the Table.
func TestLocksAreNotCopied(t *testing.T) {
	testutil.SoakOnly(t)
	const count = 20_000
	newTable := func() *Table {
		arena := NewArena(64<<20, linearMaxItem)
		t.Cleanup(arena.Close)
		mailboxes := &lock.Options{MaxMessages: count, MaxBytes: 1 << 30}
		return New(Options{Log: new(Counter), Arena: arena, MaxItemSize: linearMaxItem, Mailboxes: mailboxes})
	}
	tab := newTable()
	for i := range count {
		tab.ask(lock.Request{Op: lock.Lock, Names: []string{fmt.Sprint(i)}, TTL: 1000}, 0)
		tab.ask(lock.Request{Op: lock.Send, Names: []string{"box"}, Body: make([]byte, 100), ID: fmt.Sprint(i)}, 0)
	}
	for range count / 2 {
		tab.ask(lock.Request{Op: lock.Take, Names: []string{"box"}, TTL: 1000}, 0)
	}
	size := tab.locks.table.Memory()

	before, steps, largest, sinceAwait := testutil.LiveHeap(), 0, 0, 0
	tab.Snapshot(linearNow, Sink{Item: func(_ uint64, r *Record) { sinceAwait += r.Size() }, Await: func() {
		largest, sinceAwait = max(largest, sinceAwait), 0
		if steps++; steps == 2 {
			if extra := testutil.LiveHeap() - before; extra > size/100 {
				t.Errorf("a snapshot of %d bytes takes %d more", size, extra)
			}
		}
	}})
	if largest == 0 || largest > 16<<10 {
		t.Errorf("a step of the snapshot saves %d bytes", largest)
	}

	purge := &Coordination{Purge: &lock.Purge{Mailboxes: true, Prefix: "box"}}
	image, records, _ := shootBeside(tab, newRand(t), func() {})
	before = testutil.LiveHeap()
	tab.Execute(&Request{Op: Coordinate, Lock: purge}, linearNow, new(Result))
	if extra := testutil.LiveHeap() - before; extra > 0 || purge.Purge.Purged == 0 {
		t.Errorf("a step of a purge has removed %d messages, and takes %d bytes", purge.Purge.Purged, extra)
	}

	next := newTable()
	before = testutil.LiveHeap()
	testutil.Must(t, feed(next.Restore, records))
	if used := testutil.LiveHeap() - before; used > size {
		t.Errorf("restoring %d bytes takes %d", size, used)
	}
	testutil.Must(t, next.Resume(image))
	runtime.KeepAlive(records)
	runtime.KeepAlive(tab)
}

// A transaction that has ended no longer counts as memory, so the snapshot must not keep it.
func TestEndOfPreparedTransactionSavesIt(t *testing.T) {
	for _, end := range []Op{Commit, Abort} {
		tab, _ := (&setting{}).newTable(newRand(t))
		defer tab.arena.Close()
		var res Result
		tx := &Transaction{Name: "t", Outcomes: make([]Outcome, 1), Requests: []Request{{Op: Set, Key: []byte("k")}}}
		tab.Execute(&Request{Op: Transact, Tx: tx}, linearNow, &res)
		var once sync.Once
		room, saved := false, 0
		endTwice := func() {
			for _, want := range []Status{SnapshotBusy, OK} {
				if tab.Execute(&Request{Op: end, Key: []byte("t")}, linearNow, &res); res.Status != want {
					t.Errorf("operation %d, room %v: status %d, want %d", end, room, res.Status, want)
				}
				room = true
			}
			if saved != 1 {
				t.Errorf("operation %d has saved %d records", end, saved)
			}
		}
		tab.Snapshot(linearNow, Sink{
			Item:  func(uint64, *Record) { saved++ },
			Room:  func() bool { return room },
			Await: func() { once.Do(endTwice) },
		})
		if saved != 1 {
			t.Errorf("the snapshot has %d records", saved)
		}
	}
}
