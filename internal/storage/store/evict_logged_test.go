package store

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"weensydb/internal/base/slot"
	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// An evictingLog applies each record to a follower, and can refuse reservations.
type evictingLog struct {
	Counter
	follower *Table
	records  [][]byte // that the follower has yet to apply
	refuse   func() Status
}

func (l *evictingLog) Reserve(int, int) (Reservation, Status) {
	if l.refuse != nil {
		return Reservation{}, l.refuse()
	}
	return Reservation{}, OK
}

func (l *evictingLog) Append(room Reservation, r *Record) uint64 {
	l.records = append(l.records, r.AppendTo(nil))
	return l.Counter.Append(room, r)
}

// An evictingTable is a Table with a log and a policy.
type evictingTable struct {
	*Table
	t   *testing.T
	log *evictingLog
	res Result
}

const (
	evictingMemory = 8 << 20
	evictingNow    = 1000
	farExpiry      = 1 << 40
)

func newEvictingTable(t *testing.T, policy Eviction) *evictingTable {
	newTable := func(log Log, hash Hasher) *Table {
		tab := New(Options{
			Log: log, Arena: NewArena(evictingMemory, 64<<10), MaxItemSize: 64 << 10, Hash: hash,
			Mailboxes: &lock.Options{MaxMessages: 1000, MaxBytes: 1 << 20},
		})
		t.Cleanup(tab.arena.Close)
		return tab
	}
	follower := newTable(&Counter{id: math.MaxUint64}, newSeededHash(t, 1))
	e := &evictingTable{t: t, log: &evictingLog{follower: follower}}
	e.Table = newTable(e.log, newSeededHash(t, 0))
	e.SetEviction(policy)
	t.Cleanup(e.checkFollower)
	return e
}

// checkFollower checks that the log leads to the same items, also in a Table that has the policy itself.
func (e *evictingTable) checkFollower() {
	follower := e.log.follower
	follower.SetEviction(e.evictor.policy())
	for i, record := range e.log.records {
		if err := follower.Apply(follower.Position()+1, record); err != nil {
			e.t.Fatalf("record %d: %v", i, err)
		}
	}
	e.log.records = nil
	e.access.Store(nil)
	got, _ := dump(follower, evictingNow)
	want, _ := dump(e.Table, evictingNow)
	for _, err := range []error{sameItems(got, want), e.checkInvariants(), follower.checkInvariants()} {
		if err != nil {
			e.t.Error(err)
		}
	}
	if n := follower.Stats().Evictions; n != 0 {
		e.t.Errorf("the follower has evicted %d items", n)
	}
}

func (e *evictingTable) do(req *Request) Status {
	e.Execute(req, evictingNow, &e.res)
	return e.res.Status
}

var evictingValue = make([]byte, 64<<10)

func (e *evictingTable) set(key string, size int, expiry int64) Status {
	return e.do(&Request{Op: Set, Key: []byte(key), Value: evictingValue[:size], Expiry: expiry})
}

// write sets so many bytes of items, none of which may be refused.
func (e *evictingTable) write(prefix string, bytes int, expiry int64) {
	e.t.Helper()
	for i := range bytes / 2000 {
		if status := e.set(fmt.Sprint(prefix, i), 2000, expiry); status != OK {
			e.t.Fatalf("set %s%d has status %d", prefix, i, status)
		}
	}
}

func (e *evictingTable) count(prefix string) (n int) {
	for c := (Cursor{Prefix: prefix, KeysOnly: true}); e.Next(&c, evictingNow); {
		n += len(c.Page)
	}
	return n
}

func (e *evictingTable) coordinate(r lock.Request) Status {
	return e.do(&Request{Op: Coordinate, Lock: &Coordination{Request: r}})
}

// TestEvictionIsLogged mixes all kinds of writes with a log that is often busy.
func TestEvictionIsLogged(t *testing.T) {
	testutil.Sequential(t)
	for _, policy := range []Eviction{EvictExpiring, EvictAny} {
		e, r := newEvictingTable(t, policy), rand.New(rand.NewPCG(1, uint64(policy)))
		e.log.refuse = func() Status { return []Status{OK, OK, OK, LogBusy}[r.IntN(4)] }
		permanent := map[string]bool{}
		draw := func() Request {
			key := fmt.Sprint("key", r.IntN(20_000))
			req := Request{Op: []Op{Set, Set, Set, Set, Get, Touch, Delete}[r.IntN(7)], Key: []byte(key), Expiry: farExpiry}
			req.Value = evictingValue[:r.IntN(1<<(6+r.IntN(10)))]
			if req.Op == Set && r.IntN(40) == 0 {
				req.Expiry = Never
			}
			return req
		}
		for range 12_000 {
			steps := []Request{draw()}
			req := &steps[0]
			if r.IntN(8) == 0 {
				steps = append(steps, draw())
				req = &Request{Op: Transact, Tx: &Transaction{Requests: steps, Outcomes: make([]Outcome, 2)}}
			}
			for e.do(req) == LogBusy {
			}
			if status := e.res.Status; status != OK && status != NotFound {
				t.Fatalf("%v: operation %d has status %d", policy, req.Op, status)
			}
			for _, step := range steps {
				if e.res.Status == OK && step.Op != Get {
					permanent[string(step.Key)] = step.Expiry == Never
				}
			}
		}
		lost := 0
		for key, is := range permanent {
			if is && e.do(&Request{Op: Peek, Key: []byte(key)}) != OK {
				lost++
			}
		}
		if stats := e.Stats(); stats.Evictions < 1000 || stats.Bytes > evictingMemory || (lost > 0) != (policy == EvictAny) {
			t.Errorf("%v: %d evictions, %d of items without a TTL, and %d bytes in use", policy, stats.Evictions, lost, stats.Bytes)
		}
	}
}

// The items without a TTL are there before the policy, as after a restart.
func TestExpiringRefusesWhenNoneIsLeft(t *testing.T) {
	testutil.Sequential(t)
	e := newEvictingTable(t, EvictNone)
	e.write("old", 2<<20, Never)
	e.write("ttl", 2<<20, farExpiry)
	e.SetEviction(EvictExpiring)
	stored := 0
	for e.set(fmt.Sprint("new", stored), 2000, Never) == OK {
		stored++
	}
	if e.res.Status != NoMemory || e.count("ttl") != 0 || e.count("old") != 2<<20/2000 || e.count("new") != stored {
		t.Fatalf("status %d with %d items that have a TTL, %d old ones and %d of %d new ones", e.res.Status, e.count("ttl"), e.count("old"), e.count("new"), stored)
	}
	e.SetEviction(EvictAny)
	e.write("any", 2*evictingMemory, Never)
	if n := e.count("new"); n != 0 {
		t.Errorf("%d items of the earlier policy are left", n)
	}
}

func TestEvictionWaitsForTheLogAndSnapshots(t *testing.T) {
	testutil.Sequential(t)
	e := newEvictingTable(t, EvictAny)
	e.write("key", evictingMemory, Never)
	before := e.Stats()
	check := func(want Status) {
		t.Helper()
		status := e.set("large", 60<<10, Never)
		if after := e.Stats(); status != want || after.Items != before.Items || after.Evictions != before.Evictions {
			t.Errorf("status %d, want %d; %d of %d items are left", status, want, after.Items, before.Items)
		}
	}
	for _, refusal := range []Status{LogBusy, NoDisk, LogFailed} {
		e.log.refuse = func() Status { return refusal }
		check(refusal)
	}
	e.log.refuse = nil

	saved, step := int64(0), 0
	e.Snapshot(evictingNow, Sink{
		Item: func(uint64, *Record) { saved++ },
		Room: func() bool { return step > 1 },
		Await: func() {
			if step++; step == 1 {
				check(SnapshotBusy)
			} else if step == 2 {
				e.write("during", 2<<20, Never)
			}
		},
	})
	if saved != before.Items {
		t.Errorf("the snapshot has %d of %d items", saved, before.Items)
	}
}

func TestEvictionSparesWhatIsHeld(t *testing.T) {
	testutil.Sequential(t)
	e := newEvictingTable(t, EvictAny)
	e.write("held", 20_000, Never)
	e.write("{away}", 200_000, Never)
	var reads []Request
	for i := range 10 {
		reads = append(reads, Request{Op: Peek, Key: fmt.Append(nil, "held", i)})
	}
	if status := e.do(&Request{Op: Transact, Tx: &Transaction{Name: "tx", Requests: reads, Outcomes: make([]Outcome, 10)}}); status != OK {
		t.Fatalf("prepare has status %d", status)
	}
	var away slot.Set
	away.Add(slot.Of([]byte("{away}")))
	served := slot.All().Without(&away)
	e.Shard().Restrict(&Access{Owned: slot.All(), Spanned: served, Served: served, Locks: true})
	e.write("{here}", 2*evictingMemory, Never)

	// Locks and messages displace items, and are never displaced.
	if status := e.coordinate(lock.Request{Op: lock.Lock, Names: []string{"lock"}, TTL: 1000}); status != OK {
		t.Errorf("lock has status %d", status)
	}
	for range 15 {
		if status := e.coordinate(lock.Request{Op: lock.Send, Names: []string{"box"}, Body: evictingValue}); status != OK {
			t.Fatalf("send has status %d", status)
		}
	}
	e.write("{here}", evictingMemory, Never)
	locks := e.Stats().Locks
	if e.count("held") != 10 || e.count("{away}") != 100 || locks.Grants != 1 || locks.Messages != 15 {
		t.Errorf("%d held keys, %d items of a held slot, and %+v", e.count("held"), e.count("{away}"), locks)
	}
}

// An import must end when the memory holds only what it has imported.
func TestEvictionEndsIfAllIsProtected(t *testing.T) {
	testutil.Sequential(t)
	e := newEvictingTable(t, EvictAny)
	e.write("key", evictingMemory, Never)
	e.Shard().Restrict(&Access{Owned: new(slot.Set), Spanned: new(slot.Set), Served: new(slot.Set)})
	before := e.Stats().Items
	if _, status := e.evict(100, evictingNow, &e.res); status != NoMemory || e.Stats().Items != before {
		t.Errorf("status %d; %d of %d items are left", status, e.Stats().Items, before)
	}
}

func TestLowerLimitCausesNoMassEviction(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	e := newEvictingTable(t, EvictAny)
	e.arena.SetLimit(2 * evictingMemory)
	e.write("old", 2*evictingMemory, Never)
	before := e.Stats()
	e.arena.SetLimit(evictingMemory)
	e.Sweep(evictingNow, Buckets, math.MaxInt)
	if n := e.Stats().Evictions - before.Evictions; n != 0 {
		t.Errorf("a sweep has evicted %d items", n)
	}
	e.write("new", 200*2000, Never)
	if n := e.Stats().Evictions - before.Evictions; n > 3*200 {
		t.Errorf("200 sets have evicted %d items", n)
	}
	for i := range 2000 {
		e.do(&Request{Op: Delete, Key: fmt.Append(nil, "old", 4000+i)})
	}
	e.Sweep(evictingNow+2*interruptionTime, Buckets, math.MaxInt)
	deleted := e.arena.Used()
	if e.write("again", 1<<20, Never); e.arena.Used() > deleted {
		t.Errorf("the use has grown from %d to %d bytes after deletes", deleted, e.arena.Used())
	}
	e.write("later", 2*evictingMemory, Never)
	if used := e.arena.Used(); used > evictingMemory {
		t.Errorf("%d bytes are still in use", used)
	}
}

func TestRejectedSetRemovesWhatIsEvictable(t *testing.T) {
	rejections := map[string]func(e *evictingTable, key string){
		"size": func(e *evictingTable, key string) { e.do(&Request{Op: Evict, Key: []byte(key)}) },
		"memory": func(e *evictingTable, key string) {
			if e.do(&Request{Op: Set, Key: []byte(key), Value: make([]byte, evictingMemory)}) != NoMemory {
				t.Errorf("status %d", e.res.Status)
			}
		},
	}
	for reason, reject := range rejections {
		for policy, want := range map[Eviction][2]int{EvictNone: {1, 1}, EvictExpiring: {0, 1}, EvictAny: {0, 0}} {
			e := newEvictingTable(t, policy)
			e.set("ttl", 1, farExpiry)
			e.set("permanent", 1, Never)
			e.set("other", 1, farExpiry)
			reject(e, "ttl")
			reject(e, "permanent")
			e.do(&Request{Op: Set, Key: []byte("other"), Value: make([]byte, evictingMemory), HasCompare: true, Compare: 3})
			if got := [2]int{e.count("ttl"), e.count("permanent")}; got != want || e.count("other") != 1 {
				t.Errorf("%v, %s: %v items are left, want %v; and %d after a cas", policy, reason, got, want, e.count("other"))
			}
		}
	}
}

// The same requests go to a cache, so the hit ratios differ only if the algorithms do.
func TestEvictionHitsAsACache(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	cache := checkedTable(t, evictingMemory, 64<<10, true)
	hits := func(tab *Table) (n int) {
		zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 1, 200_000)
		var res Result
		for range 100_000 {
			key := fmt.Append(nil, zipf.Uint64())
			if tab.Execute(&Request{Op: Get, Key: key, NoValue: true}, evictingNow, &res); res.Status == OK {
				n++
			} else {
				tab.Execute(&Request{Op: Set, Key: key, Value: evictingValue[:1000]}, evictingNow, &res)
			}
		}
		return n
	}
	if got, want := hits(newEvictingTable(t, EvictAny).Table), hits(cache); got < want-1000 {
		t.Errorf("%d hits in 100,000 gets, and %d in a cache", got, want)
	}
}

// transact sets n items of 60 KiB at once, and repeats that while the log is busy.
func (e *evictingTable) transact(n int) Status {
	tx := &Transaction{Outcomes: make([]Outcome, n)}
	for i := range n {
		tx.Requests = append(tx.Requests, Request{Op: Set, Key: fmt.Append(nil, "tx", i), Value: evictingValue[:60<<10], Expiry: farExpiry})
	}
	for e.do(&Request{Op: Transact, Tx: tx}) == LogBusy {
	}
	return e.res.Status
}

// The write exceeds the reserve, each page has an item that must be moved, and the log interrupts it.
func TestLargeWriteInDebt(t *testing.T) {
	testutil.Sequential(t)
	e := newEvictingTable(t, EvictNone)
	e.arena.SetLimit(2 * evictingMemory)
	for i := 0; e.set(fmt.Sprint("key", i), 1000, []int64{Never, farExpiry, farExpiry}[i%3]) == OK; i++ {
	}
	e.arena.SetLimit(evictingMemory)
	e.SetEviction(EvictExpiring)
	reservations := 0
	e.log.refuse = func() Status {
		if reservations++; reservations%150 == 0 {
			return LogBusy
		}
		return OK
	}
	if status := e.transact(16); status != OK || e.Stats().Evictions > 3000 {
		t.Errorf("a write of 1 MB has status %d, and has evicted %d items of 1 KB", status, e.Stats().Evictions)
	}
}

func TestSweepSortsPermanentItems(t *testing.T) {
	e := newEvictingTable(t, EvictAny)
	e.arena.SetLimit(2 * evictingMemory)
	e.write("permanent", evictingMemory, Never)
	e.SetEviction(EvictExpiring)
	e.Sweep(evictingNow, Buckets, math.MaxInt)
	for i := range e.stripes {
		if chains := &e.stripes[i].memory.chains; chains[young].live+chains[old].live > 2*PageSize {
			t.Fatalf("stripe %d has the chains %+v", i, chains)
		}
	}
}

// Each round is a new leader, which had more memory as a follower and has left dead space in it.
func TestDebtDoesNotRaiseTheLimit(t *testing.T) {
	testutil.Sequential(t)
	e, stored := newEvictingTable(t, EvictExpiring), 0
	fill := func() {
		for ; e.set(fmt.Sprint("key", stored), 1000, Never) == OK; stored++ {
			e.set(fmt.Sprint("ttl", stored%300), 1, farExpiry)
		}
	}
	fill()
	for range 3 {
		e.arena.SetLimit(4 * evictingMemory)
		for i := 0; i < stored; i += 3 {
			e.do(&Request{Op: Delete, Key: fmt.Append(nil, "key", i)})
			e.set(fmt.Sprint("key", i), 1000, Never)
			e.set(fmt.Sprint("ttl", i%300), 1, farExpiry)
		}
		e.arena.SetLimit(evictingMemory)
		fill()
	}
	if stats := e.Stats(); stats.Live+stats.IndexBytes > evictingMemory {
		t.Errorf("the items and their index take %d bytes", stats.Live+stats.IndexBytes)
	}
}

func TestSuspendedDebtCausesNoMassEviction(t *testing.T) {
	testutil.Sequential(t)
	e := newEvictingTable(t, EvictExpiring)
	e.arena.SetLimit(3 * evictingMemory)
	e.write("permanent", evictingMemory, Never)
	e.write("ttl", evictingMemory, farExpiry)
	e.arena.SetLimit(evictingMemory)
	if status := e.set("large", 60<<10, farExpiry); status != NoMemory {
		t.Fatalf("status %d, although the items without a TTL exceed the limit", status)
	}
	for i := range 3000 {
		e.do(&Request{Op: Delete, Key: fmt.Append(nil, "permanent", i)})
	}
	if status := e.set("large", 60<<10, farExpiry); status != OK || e.Stats().Evictions > 300 {
		t.Errorf("a set has status %d, and has evicted %d items", status, e.Stats().Evictions)
	}
}

// A new leader would otherwise evict its oldest items to form a young chain, or have only young ones.
func TestFollowerKeepsAYoungChain(t *testing.T) {
	testutil.Heavy(t)
	e := newEvictingTable(t, EvictAny)
	e.write("scan", evictingMemory, Never)
	e.checkFollower()
	var recent, all int64
	for i := range e.log.follower.stripes {
		l := &e.log.follower.stripes[i].memory
		recent, all = recent+l.chains[young].live, all+l.live()
	}
	if recent < all/50 || recent > all/3 {
		t.Errorf("%d of %d bytes are in the young chains", recent, all)
	}
}
