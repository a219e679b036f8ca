package store_test

import (
	"bytes"
	"fmt"
	"hash/crc64"
	"math"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A member is a Table whose Log appends to a shared list of records while it leads.
type member struct {
	store.Counter
	*store.Table
	leads   atomic.Bool
	records *[][]byte // the record at position p is at index p-1
	applied int
	pledges atomic.Int64
}

func newMember(t testing.TB, records *[][]byte, memory int64) *member {
	arena := store.NewArena(memory, 64<<10)
	t.Cleanup(arena.Close)
	m := &member{records: records}
	m.Table = store.New(store.Options{Log: m, Arena: arena, MaxItemSize: 1 << 20, Mailboxes: &lock.Options{MaxMessages: 8, MaxBytes: 1 << 20}})
	m.Table.SetShortTouches(true)
	return m
}

func (m *member) Reserve(int, int) (store.Reservation, store.Status) {
	if !m.leads.Load() {
		return store.Reservation{}, store.LogFailed
	}
	return store.Reservation{}, store.OK
}

func (m *member) Pledge(int) (store.Reservation, store.Status) {
	m.pledges.Add(1)
	return store.Reservation{Bytes: 1}, store.OK
}

func (m *member) Redeem(store.Reservation) { m.pledges.Add(-1) }

func (m *member) Append(_ store.Reservation, r *store.Record) uint64 {
	*m.records = append(*m.records, r.AppendTo(nil))
	m.applied = len(*m.records)
	return uint64(m.applied)
}

// follow applies the records up to a position.
func (m *member) follow(t testing.TB, position int) {
	for ; m.applied < position; m.applied++ {
		if err := m.Apply(uint64(m.applied+1), (*m.records)[m.applied]); err != nil {
			t.Fatalf("position %d: %v", m.applied+1, err)
		}
	}
}

func (m *member) set(key string, size int, expiry, now int64) store.Status {
	var res store.Result
	m.Execute(&store.Request{Op: store.Set, Key: []byte(key), Value: make([]byte, size), Expiry: expiry}, now, &res)
	return res.Status
}

// A workload produces every kind of record.
type workload struct {
	*rand.Rand
	wall, elapsed int64
	fence         [3]uint64
	loan          lock.Decision
	names         int
}

func (w *workload) item() store.Request {
	ops := []store.Op{store.Set, store.Set, store.Set, store.Get, store.Add, store.Append, store.Delete, store.Touch, store.Exchange}
	r := store.Request{Op: ops[w.IntN(len(ops))], Key: fmt.Append(nil, w.IntN(60)), Key2: fmt.Append(nil, w.IntN(60))}
	r.Value = bytes.Repeat([]byte{byte(w.Int())}, w.IntN(1<<w.IntN(14)))
	if w.IntN(3) == 0 {
		r.Expiry = w.wall + w.Int64N(300)
	}
	if r.Op == store.Touch && r.Expiry != store.Never { // an extension, which is short
		r.Expiry += 300
	}
	return r
}

func (w *workload) coordination(op lock.Op, i int) store.Request {
	c := &store.Coordination{Now: w.elapsed, Request: lock.Request{Op: op, Names: []string{fmt.Sprint("l", i)}, Number: w.fence[i], TTL: 1 + w.Int64N(400)}}
	if op >= lock.Send {
		c.Names, c.Number, c.Token, c.Body = []string{"box"}, w.loan.Number, w.loan.Token, []byte{byte(i)}
	}
	if op == lock.Lock || op == lock.Send {
		c.ID = fmt.Sprint(w.IntN(1000))
	}
	if op == lock.Reserve {
		c.ID, c.Retry = fmt.Sprint(w.IntN(20)), w.IntN(4) == 0
		c.Number *= uint64(w.IntN(2))
	}
	return store.Request{Op: store.Coordinate, Lock: c}
}

func (w *workload) step(m *member) {
	w.wall, w.elapsed = w.wall+w.Int64N(4), w.elapsed+w.Int64N(4)
	req, i := w.item(), w.IntN(len(w.fence))
	switch n := w.IntN(200); {
	case n < 30:
		tx := &store.Transaction{Requests: []store.Request{w.item(), w.item(), w.item()}, Outcomes: make([]store.Outcome, 3), Elapsed: w.elapsed}
		if w.IntN(3) == 0 {
			tx.Requests[0] = w.coordination([]lock.Op{lock.Fence, lock.Ack}[w.IntN(2)], i)
		}
		if w.IntN(4) == 0 {
			tx.Requests[1], tx.Requests[2] = w.coordination(lock.SendAfter, i), w.coordination(lock.Send, i)
		} else if w.IntN(2) == 0 {
			w.names++
			tx.Name = fmt.Sprint("t", w.names)
		}
		req = store.Request{Op: store.Transact, Tx: tx}
	case n < 50:
		req = store.Request{Op: store.Commit + store.Op(w.IntN(4)/3), Key: fmt.Append(nil, "t", w.names-w.IntN(4)), Elapsed: w.elapsed}
	case n < 90:
		req = w.coordination(lock.Lock+lock.Op(w.IntN(int(lock.Discard))), i)
	case n == 90:
		req.Op = store.Flush
	case n == 91 && w.IntN(2) == 0:
		w.wall -= 100
		wall := &w.wall
		m.ResetClock(func() int64 { return *wall })
	case n == 92, n == 93:
		w.elapsed += 30_000
	}
	var res store.Result
	m.Execute(&req, w.wall, &res)
	if c := req.Lock; c != nil && c.Answer.Status == lock.OK && c.Op == lock.Lock {
		w.fence[i] = c.Answer.Number
	} else if c != nil && c.Answer.Status == lock.OK && (c.Op == lock.Take || c.Op == lock.Reserve) {
		w.loan = c.Answer
	}
}

type capture struct {
	image store.Image
	block []byte
}

// capture takes a snapshot through a Sink that is often busy.
func (m *member) capture() (c capture) {
	var mu sync.Mutex
	var calls atomic.Int64
	c.image = m.Snapshot(0, store.Sink{
		Item: func(position uint64, r *store.Record) {
			mu.Lock()
			defer mu.Unlock()
			c.block = store.AppendItem(c.block, position, r)
		},
		Room: func() bool { return calls.Add(1)%2 == 0 },
		Await: func() {
			if calls.Add(1)%16 == 0 {
				runtime.Gosched()
			}
		},
	})
	return c
}

// followBusily follows to the end of the log, beside snapshots, sweeps and statistics.
func (m *member) followBusily(t *testing.T) (captures []capture) {
	var done atomic.Bool
	var wg sync.WaitGroup
	defer wg.Wait()
	defer done.Store(true)
	wg.Go(func() {
		for len(captures) < 3 {
			captures = append(captures, m.capture())
		}
	})
	wg.Go(func() {
		for !done.Load() {
			m.Sweep(0, 64, math.MaxInt)
			m.Stats()
			m.Proceed(math.MaxInt32)
			runtime.Gosched()
		}
	})
	for m.applied < len(*m.records) {
		m.follow(t, m.applied+1)
		runtime.Gosched()
	}
	return
}

func sameState(t *testing.T, what string, got, want *member, clock int64) {
	t.Helper()
	got.Follow(clock)
	want.Follow(clock)
	a, at := group.Digest(got.Table)
	b, bt := group.Digest(want.Table)
	if a != b || at != bt {
		t.Fatalf("%s has digest %x at %+v, want %x at %+v", what, a, at, b, bt)
	}
}

// Two Tables take turns to lead. Each snapshot of the follower is compared with a Table that has
// applied the same records undisturbed.
func TestApplyBesideSnapshots(t *testing.T) {
	var records [][]byte
	leader, follower, quiet := newMember(t, &records, 64<<20), newMember(t, &records, 64<<20), newMember(t, &records, 64<<20)
	w := &workload{Rand: rand.New(rand.NewPCG(1, 2)), wall: 1 << 40}
	for term := range 6 {
		leader.leads.Store(true)
		leader.Restart(w.elapsed, 0)
		for range 800 {
			w.step(leader)
		}
		leader.leads.Store(false)
		clock := leader.Clock(0)
		for _, c := range follower.followBusily(t) {
			restored := newMember(t, &records, 64<<20)
			if err := store.Items(c.block, restored.Restore); err != nil {
				t.Fatal(err)
			}
			if err := restored.Resume(c.image); err != nil {
				t.Fatal(err)
			}
			quiet.follow(t, int(c.image.Position))
			before := quiet.Clock(0)
			sameState(t, fmt.Sprint("a snapshot in term ", term), restored, quiet, clock+1000) // sweeps may have removed what expires
			quiet.Follow(before)
		}
		sameState(t, fmt.Sprint("the follower in term ", term), follower, leader, clock)
		if open, _ := leader.Prepared(); leader.pledges.Load() != int64(len(open)) {
			t.Fatalf("%d pledges for %d prepared transactions", leader.pledges.Load(), len(open))
		}
		leader, follower = follower, leader
	}
	kinds := map[store.Kind]bool{}
	for _, b := range records {
		r, _ := store.ParseRecord(b)
		for _, e := range r.Effects {
			kinds[e.Kind] = true
		}
	}
	if want := int(store.ClockReset) + 3 + int(lock.Deferred-lock.Grant); len(kinds) != want { // with Silent and Retime
		t.Errorf("the log has %d kinds of effects, want %d: %v", len(kinds), want, kinds)
	}
}

// The first snapshot stops Apply in the middle of a record. The second must not begin there.
func TestSnapshotWaitsForARecord(t *testing.T) {
	var records [][]byte
	leader, follower := newMember(t, &records, 8<<20), newMember(t, &records, 8<<20)
	leader.leads.Store(true)
	leader.set("b", 1, store.Never, 1)
	tx := &store.Transaction{Requests: []store.Request{{Op: store.Delete, Key: []byte("a")}, {Op: store.Delete, Key: []byte("b")}}, Outcomes: make([]store.Outcome, 2)}
	follower.follow(t, 1)

	var calls atomic.Int64
	begun, midway, resume := make(chan struct{}), make(chan struct{}), make(chan struct{})
	var wg sync.WaitGroup
	var second capture
	wg.Go(func() {
		follower.Snapshot(0, store.Sink{Item: func(uint64, *store.Record) {}, Room: func() bool { return false }, Await: func() {
			switch calls.Add(1) {
			case 1:
				close(begun)
				<-midway
			case 2: // by Apply
				close(midway)
				<-resume
			}
		}})
		time.AfterFunc(20*time.Millisecond, func() { close(resume) })
		second = follower.capture()
	})
	<-begun
	leader.set("a", 1, store.Never, 1)
	leader.Execute(&store.Request{Op: store.Transact, Tx: tx}, 1, new(store.Result))
	follower.follow(t, 3)
	wg.Wait()
	if second.image.Position != 3 || len(second.block) != 0 {
		t.Errorf("the snapshot is at position %d and holds %q", second.image.Position, second.block)
	}
}

func TestApplyExceedsTheLimitAndStillCompacts(t *testing.T) {
	testutil.SoakOnly(t) // see TestApplyBesideSnapshots
	t.Parallel()
	var records [][]byte
	leader, follower := newMember(t, &records, 64<<20), newMember(t, &records, 2<<20)
	leader.leads.Store(true)
	r := rand.New(rand.NewPCG(3, 4))
	for range 30_000 {
		leader.set(fmt.Sprint(r.IntN(5000)), 1200+r.IntN(400), store.Never, 1)
	}
	follower.follow(t, len(records))
	sameState(t, "the follower", follower, leader, 1)
	if s := follower.Stats(); s.Bytes <= s.Limit || s.Bytes-s.IndexBytes > s.Live*3/2 {
		t.Errorf("%d bytes hold %d bytes of items, with a limit of %d", s.Bytes, s.Live, s.Limit)
	}
}

func TestBoundaryReportsEveryExpiry(t *testing.T) {
	const expiry, now = 1000, 2000
	get := store.Request{Op: store.Get, Key: []byte("k")}
	execute := func(r store.Request) func(*member) {
		return func(m *member) { m.Execute(&r, now, new(store.Result)) }
	}
	for name, look := range map[string]func(*member){
		"get":         execute(get),
		"exchange":    execute(store.Request{Op: store.Exchange, Key: []byte("other"), Key2: get.Key}),
		"transaction": execute(store.Request{Op: store.Transact, Tx: &store.Transaction{Requests: []store.Request{get}, Outcomes: make([]store.Outcome, 1)}}),
		"sweep":       func(m *member) { m.Sweep(now, store.Buckets+1, math.MaxInt) },
		"scan": func(m *member) {
			for b := range store.Buckets {
				m.Scan(b, now, func([]byte, *store.Item, int) {})
			}
		},
		"next": func(m *member) {
			for c := new(store.Cursor); m.Next(c, now); {
			}
		},
	} {
		m := newMember(t, new([][]byte), 8<<20)
		m.leads.Store(true)
		m.set("k", 1, expiry, 1)
		look(m)
		if clock, got := m.Boundary(func() {}); clock != now || got != expiry {
			t.Errorf("%s: clock %d and expiry %d", name, clock, got)
		}
		m.Follow(expiry - 1)
		if clock, got := m.Boundary(func() {}); got > clock {
			t.Errorf("%s: expiry %d outlives a clock of %d", name, got, clock)
		}
	}
}

func TestHashFixesTheOrderOfScans(t *testing.T) {
	order := func() (keys string) {
		arena := store.NewArena(8<<20, 0)
		defer arena.Close()
		hash := func(key []byte) uint64 { return crc64.Checksum(key, crc64.MakeTable(crc64.ECMA)) }
		table := store.New(store.Options{Log: store.NewCounter(0), Arena: arena, MaxItemSize: 100, Hash: hashFunc(hash)})
		for i := range 50 {
			table.Execute(&store.Request{Op: store.Set, Key: fmt.Append(nil, i)}, 1, new(store.Result))
		}
		for b := range store.Buckets {
			table.Scan(b, 1, func(key []byte, _ *store.Item, _ int) { keys += string(key) + " " })
		}
		return keys
	}
	if a, b := order(), order(); a != b || a == "" {
		t.Errorf("the orders are %q and %q", a, b)
	}
}

func BenchmarkApply(b *testing.B) {
	var records [][]byte
	leader, follower := newMember(b, &records, 64<<20), newMember(b, &records, 64<<20)
	leader.leads.Store(true)
	for i := range 100_000 {
		leader.set(fmt.Sprint(i), 100, store.Never, 1)
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if err := follower.Apply(uint64(i+1), records[i%len(records)]); err != nil {
			b.Fatal(err)
		}
	}
}

type hashFunc func(key []byte) uint64

func (f hashFunc) Hash(key []byte) uint64 { return f(key) }
