package store

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/quota"
	"weensydb/internal/testutil"
)

// sizes are quotas by prefix.
type sizes map[string]int64

func (s sizes) apply(t *Table) {
	var list []quota.Quota
	for prefix, size := range s {
		list = append(list, quota.Quota{Prefix: prefix, Size: size})
	}
	t.quotas.set(list)
}

func (t *Table) usageOf(prefix string) quota.Usage {
	for _, u := range t.quotas.usage() {
		if u.Prefix == prefix {
			return u
		}
	}
	panic("no quota for " + prefix)
}

// checkQuotas compares the accounts with a recount.
func (t *Table) checkQuotas() error {
	q := t.quotas.current.Load()
	if q == nil {
		return nil
	}
	type counts struct {
		permanent, expiring, young, protected, locks int64
		expiringIn                                   [stripeCount]int32
	}
	want := map[*account]*counts{q.others: {}}
	for _, a := range q.accounts {
		want[a] = new(counts)
	}
	countsOf := func(name string) *counts {
		for _, a := range q.accounts {
			if strings.HasPrefix(name, a.prefix) {
				return want[a]
			}
		}
		return want[q.others]
	}
	for b := range Buckets {
		t.stripes[b/bucketCount].bucket(t.arena, b%bucketCount, func(_ int, v *view) {
			c, size := countsOf(string(v.key)), int64(v.size()+slotSize)
			switch {
			case v.position < t.floor.Load():
				return
			case v.Expiry == Never:
				c.permanent += size
			default:
				c.expiring += size
				c.expiringIn[b/bucketCount]++
			}
			switch t.arena.chainOf(v.loc) {
			case young, large + young:
				c.young += size
			case protected:
				c.protected += size
			}
		})
	}
	if t.locks.enabled() {
		t.locks.table.Usage(func(name string, bytes int64) { countsOf(name).locks += bytes })
	}
	for a, want := range want {
		items := a.items()
		got := counts{
			permanent: items.permanent.Load(), expiring: items.expiring.Load(),
			young: items.young.Load(), protected: items.protected.Load(), locks: a.locks.Load(),
		}
		for i := range got.expiringIn {
			got.expiringIn[i] = items.expiringIn[i].Load()
		}
		if got != *want {
			return fmt.Errorf("I9: the quota of %q counts %+v and has %+v", a.prefix, got, *want)
		}
	}
	return nil
}

// A tenantMix sends random requests for the names of a few prefixes.
type tenantMix struct {
	*rand.Rand
	table *Table
	clock *atomic.Int64
	res   Result
}

func (m *tenantMix) name(n int) string { return fmt.Sprintf("%c:%d", 'a'+m.IntN(4), m.IntN(n)) }

func (m *tenantMix) quotas() sizes {
	s := sizes{}
	for _, prefix := range []string{"a:", "b", []string{"c:", "c:1"}[m.IntN(2)], quota.Others} {
		if m.IntN(4) > 0 {
			s[prefix] = m.Int64N(4 << 20)
		}
	}
	return s
}

func (m *tenantMix) item() Request {
	ops := []Op{Set, Set, Set, Set, Append, Delete, Touch, Get, Exchange}
	req := Request{Op: ops[m.IntN(len(ops))], Key: []byte(m.name(400)), Key2: []byte(m.name(400))}
	req.Value = evictingValue[:[]int{10, m.IntN(3000), m.IntN(50_000)}[m.IntN(3)]]
	if m.IntN(3) > 0 {
		req.Expiry = m.clock.Load() + m.Int64N(5000)
	}
	return req
}

func (m *tenantMix) step() {
	now := m.clock.Add(1)
	req := m.item()
	switch n := m.IntN(3000); {
	case n < 1:
		req = Request{Op: Flush}
	case n < 6:
		m.quotas().apply(m.table)
	case n < 30:
		m.table.Sweep(now, 50, 500)
	case n < 90: // as in a slot move
		block := m.table.Shard().Export(nil, req.Key)
		m.table.Shard().Import(block, func([]byte) bool { return true })
	case n < 400:
		r := lock.Request{Names: []string{m.name(12)}, TTL: 1 + m.Int64N(500), Body: evictingValue[:m.IntN(2000)]}
		r.Op = []lock.Op{lock.Lock, lock.Send, lock.Receive, lock.Take}[m.IntN(4)]
		if r.Op == lock.Lock {
			r.Names = append(r.Names, m.name(12))
		}
		req = Request{Op: Coordinate, Lock: &Coordination{Request: r, Now: now}}
	case n < 800:
		tx := &Transaction{Requests: []Request{req, m.item(), m.item()}, Outcomes: make([]Outcome, 3)}
		req = Request{Op: Transact, Tx: tx}
		if n%2 == 0 {
			tx.Name = fmt.Sprint("tx", now)
			m.table.Execute(&req, now, &m.res)
			req = Request{Op: []Op{Commit, Commit, Abort}[m.IntN(3)], Key: []byte(tx.Name)}
		}
	}
	m.table.Execute(&req, now, &m.res)
}

// mixTenants runs concurrent tenantMixes, and checks the Table after each round.
func mixTenants(t *testing.T, tab *Table, afterRound func(m *tenantMix)) {
	clock := new(atomic.Int64)
	var mixes [3]tenantMix
	for i := range mixes {
		mixes[i] = tenantMix{Rand: rand.New(rand.NewPCG(testutil.Seed(t), uint64(i))), table: tab, clock: clock}
	}
	for round := range 12 {
		mixes[0].quotas().apply(tab)
		tab.SetEviction(Eviction(round / 2 % 3))
		var running sync.WaitGroup
		for i := range mixes {
			running.Go(func() {
				for range 400 {
					mixes[i].step()
				}
			})
		}
		running.Wait()
		if err := tab.checkInvariants(); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		afterRound(&mixes[0])
	}
	if tab.Stats().Evictions == 0 {
		t.Error("nothing was evicted")
	}
}

func newQuotaTable(t *testing.T, memory int64, log Log, s sizes) *Table {
	tab := New(Options{
		Log: log, Arena: NewArena(memory, 64<<10), MaxItemSize: 64 << 10, Hash: newSeededHash(t, 0),
		Mailboxes: &lock.Options{MaxMessages: 1000, MaxBytes: 1 << 20},
	})
	t.Cleanup(tab.arena.Close)
	s.apply(tab)
	return tab
}

func TestQuotasMatchARecount(t *testing.T) {
	testutil.Heavy(t)
	t.Run("cache", func(t *testing.T) {
		mixTenants(t, checkedTable(t, evictingMemory, 64<<10, true), func(*tenantMix) {})
	})
	t.Run("logged", func(t *testing.T) {
		log := new(evictingLog)
		leader := newQuotaTable(t, evictingMemory, log, nil)
		follower := newQuotaTable(t, evictingMemory, new(Counter), nil)
		mixTenants(t, leader, func(m *tenantMix) {
			m.quotas().apply(follower)
			follower.SetEviction(leader.evictor.policy())
			for _, record := range log.records {
				if err := follower.Apply(follower.Position()+1, record); err != nil {
					t.Fatal(err)
				}
			}
			log.records = nil
			if err := follower.checkQuotas(); err != nil {
				t.Fatal("follower:", err)
			}
		})
	})
}

// A recovery writes items without the usual steps, and takes more than the quota.
func TestQuotasCountRecoveredItems(t *testing.T) {
	log := new(evictingLog)
	e := &evictingTable{Table: newQuotaTable(t, evictingMemory, log, sizes{"a:": 2 << 20}), t: t}
	e.write("a:", 1<<20, Never)
	e.do(&Request{Op: Flush})
	floor := e.floor.Load()
	e.write("a:", 2_000_000, Never)
	var records []kept
	for i, record := range log.records {
		records = append(records, kept{uint64(i + 1), record})
	}
	replayed := newQuotaTable(t, evictingMemory, new(Counter), sizes{"a:": 1})
	if _, err := replayAll(replayed, records, 2, 100); err != nil {
		t.Fatal(err)
	}
	loaded := newQuotaTable(t, evictingMemory, new(Counter), sizes{"a:": 1})
	if err := loadAll(loaded, Image{Position: e.Position(), Floor: floor}, records[floor:], 2); err != nil {
		t.Fatal(err)
	}
	for name, tab := range map[string]*Table{"replayed": replayed, "loaded": loaded} {
		if got, want := tab.usageOf("a:"), e.usageOf("a:"); got.Used() != want.Used() || !got.Counted {
			t.Errorf("%s: the usage is %+v, want %d bytes", name, got, want.Used())
		}
	}
}

func TestQuotaOfAName(t *testing.T) {
	prefixes := []string{"!", "*", "*x", "a", "ba", "tenant-0001:", "tenant-0002:", "z\x00", "\xff\xff"}
	s := stripe{quotas: new(quotaManager).newSet(prefixes, nil)}
	for _, c := range [][2]string{
		{"!", "!"}, {" ", "*"}, {"*y", "*"}, {"*xy", "*x"}, {"*", "*"}, {"a", "a"}, {"a\xff", "a"}, {"b", "*"},
		{"bab", "ba"}, {"bb", "*"}, {"tenant-0001:k", "tenant-0001:"}, {"tenant-0002", "*"}, {"tenant-0003:", "*"},
		{"tenant-0002:", "tenant-0002:"}, {"z", "*"}, {"z\x00", "z\x00"}, {"\xff", "*"}, {"\xff\xff\xff", "\xff\xff"},
	} {
		if got := s.account([]byte(c[0])).prefix; got != c[1] {
			t.Errorf("%q belongs to %q, want %q", c[0], got, c[1])
		}
	}
}
