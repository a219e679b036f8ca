package store

import (
	"fmt"
	"strconv"
	"sync"
	"testing"

	"weensydb/internal/testutil"
)

// A sharedTable is an evicting Table that measures the work of each write.
type sharedTable struct {
	evictingTable
	hash      seededHash
	hashed    int // keys; eviction hashes an item once to examine it, and once more to move it
	maxHashed int // by one write
	written   map[string]int
	reads     bool // add reads each item, which then passes through the old chain too
	drained   bool // its indexes point to pages that were given back
}

func (s *sharedTable) Hash(key []byte) uint64 {
	s.hashed++
	return s.hash.Hash(key)
}

const sharedMemory = 16 << 20

func newSharedTable(t *testing.T, memory int64, cache bool) *sharedTable {
	s := &sharedTable{hash: newSeededHash(t, 0), written: map[string]int{}}
	s.t = t
	s.Table = New(Options{Log: new(Counter), Arena: NewArena(memory, 64<<10), MaxItemSize: 64 << 10, Evict: cache, Hash: s})
	s.SetEviction(EvictExpiring)
	t.Cleanup(func() {
		defer s.arena.Close()
		if s.drained {
			return
		}
		if err := s.checkInvariants(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func eachSharedTable(t *testing.T, memory int64, test func(t *testing.T, s *sharedTable)) {
	for _, name := range []string{"cache", "logged"} {
		t.Run(name, func(t *testing.T) { test(t, newSharedTable(t, memory, name == "cache")) })
	}
}

// half returns the most memory that can be protected.
func (s *sharedTable) half() int64 { return int64(s.arena.Capacity()) * PageSize / 2 }

// put writes an evictable item, and repeats the request if it yields.
func (s *sharedTable) put(key string, size int) {
	s.hashed = 0
	for s.set(key, size, farExpiry) == LogBusy {
	}
	if s.res.Status != OK {
		s.t.Fatalf("set %s has status %d", key, s.res.Status)
	}
	s.maxHashed = max(s.maxHashed, s.hashed)
}

// add writes new items that take a little less than so many bytes.
func (s *sharedTable) add(prefix string, bytes int64, size int) {
	const overhead = 52
	for range int(bytes) / (size + overhead) {
		key := prefix + strconv.Itoa(s.written[prefix])
		s.put(key, size)
		if s.reads {
			s.get(key)
		}
		s.written[prefix]++
	}
}

func (s *sharedTable) wantAll(prefix string) {
	s.t.Helper()
	if n := s.count(prefix); n != s.written[prefix] {
		s.t.Errorf("%d of the %d items of %s are left", n, s.written[prefix], prefix)
	}
}

func TestQuotaProtectsFromAFlood(t *testing.T) {
	testutil.Sequential(t)
	for _, c := range []struct{ own, flood int }{{2000, 2000}, {200, 60_000}, {60_000, 1000}}[:testutil.Pick(1, 3)] {
		for _, late := range []bool{false, true} {
			eachSharedTable(t, sharedMemory, func(t *testing.T, s *sharedTable) {
				t.Logf("value sizes %+v; the quota follows the items: %v", c, late)
				quotas := sizes{"a:": s.half() - 1<<20, "b:": 1 << 20}
				if !late {
					quotas.apply(s.Table)
				}
				s.add("a:", quotas["a:"], c.own)
				quotas.apply(s.Table)
				s.add("b:", 2*sharedMemory, c.flood)
				s.wantAll("a:")
				if u := s.usageOf("b:"); u.Used() < 3*u.Size || u.Evictions != s.Stats().Evictions {
					t.Errorf("the flood should use the free memory, and have all evictions: %+v", u)
				}
			})
		}
	}
}

// The quota follows the items, so the first eviction finds only items that it must protect.
func TestQuotaBoundsTheWorkOfAWrite(t *testing.T) {
	testutil.SoakOnly(t)
	const size, maxPages = 4000, 12 * stripeCount
	for _, memory := range []int64{sharedMemory, 10 * sharedMemory} {
		eachSharedTable(t, memory, func(t *testing.T, s *sharedTable) {
			s.add("a:", s.half(), size)
			sizes{"a:": s.half()}.apply(s.Table)
			s.add("b:", memory, size)
			s.wantAll("a:")
			if pages := s.maxHashed / 2 / (pageRoom / size); pages > maxPages {
				t.Errorf("in %d MiB, one write has moved %d pages", memory>>20, pages)
			}
			s.maxHashed = 0
			s.add("b:", memory/2, size)
			if pages := s.maxHashed / (pageRoom / size); pages > 32 {
				t.Errorf("in %d MiB, one write has examined %d pages after all were sorted", memory>>20, pages)
			}
		})
	}
}

// The flood writes more than the memory between two reads of a key. If it reads nothing, it never reaches the
// stale items that have overflowed into the old chain.
func TestQuotaFollowsTheWorkingSet(t *testing.T) {
	testutil.Sequential(t)
	const size, keys = 2000, 400
	for _, c := range []struct {
		stale, burst int
		reads        bool
	}{{keys, 1, true}, {3 * keys, 1, false}, {keys, keys, true}}[:testutil.Pick(1, 3)] {
		eachSharedTable(t, evictingMemory, func(t *testing.T, s *sharedTable) {
			sizes{"a:": keys * size * 11 / 10, "idle:": 1 << 19}.apply(s.Table)
			s.add("idle:", 1<<19, size)
			s.reads = c.reads
			pass := func(prefix string, keys int, flood int64) (hits int) {
				for i := range keys {
					if key := fmt.Sprint(prefix, i); s.get(key) {
						hits++
					} else {
						s.put(key, size)
					}
					if (i+1)%c.burst == 0 {
						s.add("b:", int64(c.burst)*flood, 8000)
					}
				}
				return hits
			}
			for range 4 {
				pass("a:old", c.stale, 0)
			}
			for passes := 1; pass("a:new", keys, 25_000) < keys*98/100; passes++ {
				if passes == 40 {
					t.Fatalf("%+v: the hit ratio does not recover", c)
				}
			}
			if hits := pass("a:new", keys, 25_000); hits < keys*90/100 {
				t.Errorf("%+v: the next pass has only %d hits", c, hits)
			}
			s.wantAll("idle:")
		})
	}
}

func TestQuotasShareHalfOfTheMemory(t *testing.T) {
	testutil.SoakOnly(t) // see TestQuotaProtectsFromAFlood
	eachSharedTable(t, sharedMemory, func(t *testing.T, s *sharedTable) {
		sizes{"a:": sharedMemory, "b:": 3 * sharedMemory}.apply(s.Table)
		for _, prefix := range []string{"a:", "b:"} {
			s.add(prefix, sharedMemory, 2000)
		}
		for _, memory := range []int64{sharedMemory, sharedMemory * 3 / 4} {
			s.arena.SetLimit(memory)
			s.Sweep(evictingNow, 1, 1)
			s.add("c:", 3*sharedMemory, 4000)
			for prefix, want := range (sizes{"a:": s.half() / 4, "b:": s.half() * 3 / 4}) {
				if u := s.usageOf(prefix); max(u.Protection-want, want-u.Protection) > 1 || u.Used() < want-2*PageSize || u.Used() > want*9/8 {
					t.Errorf("%d bytes should be protected and left: %+v", want, u)
				}
			}
		}
	})
}

func TestRemovedQuotaEndsProtection(t *testing.T) {
	testutil.Sequential(t)
	for _, next := range []sizes{nil, {"c:": 1 << 20}} {
		eachSharedTable(t, sharedMemory, func(t *testing.T, s *sharedTable) {
			sizes{"a:": 2 << 20}.apply(s.Table)
			s.add("a:", 2<<20, 2000)
			next.apply(s.Table)
			s.add("b:", 3*sharedMemory, 4000)
			if n := s.count("a:"); n > s.written["a:"]/20 {
				t.Errorf("with the quotas %v, %d of %d items are left", next, n, s.written["a:"])
			}
		})
	}
}

func TestProtectionCausesNoRefusal(t *testing.T) {
	testutil.Sequential(t)
	t.Run("cache", func(t *testing.T) {
		s := newSharedTable(t, sharedMemory, true)
		sizes{"a:": s.half()}.apply(s.Table)
		s.add("a:", s.half(), 2000)
		s.arena.SetLimit(sharedMemory / 3) // the protection stays until a sweep
		s.add("b:", sharedMemory/4, 60_000)
	})
	t.Run("logged", func(t *testing.T) {
		s := newSharedTable(t, sharedMemory, false)
		sizes{"a:": s.half()}.apply(s.Table)
		s.add("a:", s.half(), 2000)
		for i := 0; s.set(fmt.Sprint("b:", i), 20_000, Never) == OK; i++ {
		}
		if status, left := s.res.Status, s.count("a:"); status != NoMemory || left > 0 {
			t.Errorf("a write has status %d while %d items can be evicted", status, left)
		}
	})
}

// Otherwise all evictable items would be protected, and eviction would no longer spare the used ones.
func TestProtectionLeavesEvictableMemory(t *testing.T) {
	testutil.Sequential(t)
	s := newSharedTable(t, 2*sharedMemory, false)
	sizes{"a:": s.half()}.apply(s.Table)
	s.write("b:", int(s.half()), Never)
	s.Sweep(evictingNow, 1, 1)
	if got, want := s.usageOf("a:").Protection, s.half()*3/4; got > want || got < want*9/10 {
		t.Errorf("%d bytes are protected, want about %d", got, want)
	}
}

func TestProtectionOutlastsAChangeOfPolicy(t *testing.T) {
	testutil.Sequential(t)
	s := newSharedTable(t, sharedMemory, false)
	s.SetEviction(EvictAny)
	sizes{"a:": 5 << 20}.apply(s.Table)
	s.add("a:ttl", 2<<20, 2000)
	s.write("a:permanent", 2<<20, Never)
	s.SetEviction(EvictExpiring)
	s.add("b:", 2*sharedMemory, 4000)
	s.wantAll("a:ttl")
}

// The recount waits for the first stripe, while b: is leaving the quota for all other names, c: stays in it, and
// the quota of d: is removed.
func TestRecountKeepsLimitsAndProtection(t *testing.T) {
	const small, huge = 1 << 20, 1 << 40
	s := newSharedTable(t, sharedMemory, true)
	sizes{"*": huge, "d:": huge / 10}.apply(s.Table)
	s.add("b:", 2*small, 2000)
	s.add("c:", small, 2000)
	former := s.quotas.current.Load()

	var recount sync.WaitGroup
	s.stripes[0].mu.Lock()
	recount.Go(func() { sizes{"b:": 2 * small, "*": small}.apply(s.Table) })
	testutil.Eventually(t, "the recount begins", func() bool { return s.quotas.current.Load() != former })
	s.quotas.shareProtection()
	if limit := former.others.limit(); limit != huge || s.usageOf("b:").Counted {
		t.Errorf("the quotas are %+v, and the limit for other names is %d", s.quotas.usage(), limit)
	}
	for _, a := range former.all() {
		if a.protection() > s.half() {
			t.Errorf("%s has a protection of %d bytes", a.prefix, a.protection())
		}
	}
	for i := 1; i < stripeCount; i++ {
		run := evictionRun{table: s.Table, now: evictingNow, pressure: pressure{protect: true}}
		run.step(&s.stripes[i])
	}
	s.stripes[0].mu.Unlock()
	recount.Wait()

	s.wantAll("b:")
	s.wantAll("c:")
	if a := former.others; a.limit() != small || a.protection() != small {
		t.Errorf("after the recount, other names have the limit %d and the protection %d", a.limit(), a.protection())
	}
}

// Updates leave the protected pages just too full for the usual compaction.
func TestProtectedPagesAreCompacted(t *testing.T) {
	testutil.Sequential(t)
	eachSharedTable(t, evictingMemory, func(t *testing.T, s *sharedTable) {
		sizes{"a:": s.half()}.apply(s.Table)
		for i := 0; i < int(s.half()/390) && s.usageOf("a:").Used() < s.half()-PageSize; i++ {
			key := fmt.Sprint("a:", i)
			s.put(key, 210)
			s.put(key, 390)
			s.written["a:"]++
		}
		s.add("b:", sharedMemory, 60_000)
		s.wantAll("a:")
	})
}

func TestSavedCacheKeepsProtectedItems(t *testing.T) {
	testutil.Sequential(t)
	from, to := newSharedTable(t, 2*sharedMemory, true), newSharedTable(t, sharedMemory, true)
	for _, s := range []*sharedTable{from, to} {
		sizes{"a:": 2 << 20}.apply(s.Table)
	}
	from.add("a:", 2<<20, 2000)
	from.add("b:", 2*sharedMemory, 4000)
	if err := (Cache{to.Table}).Resume(Cache{from.Table}.State(evictingNow), evictingNow); err != nil {
		t.Fatal(err)
	}
	if err := from.checkInvariants(); err != nil {
		t.Fatal(err)
	}
	from.drained = true
	err := Cache{from.Table}.Drain(false, 0, 1, func(block []byte, _ int) error { return Cache{to.Table}.Load(block, nil) })
	if err != nil {
		t.Fatal(err)
	}
	to.written = from.written
	to.wantAll("a:")
}

// A listingSSD accepts every value, and only remembers its key.
type listingSSD map[string]bool

func (d listingSSD) Write(key []byte, _ [][]byte, _ bool) (SSDRef, Status) {
	d[string(key)] = true
	return SSDRef{Length: 2000}, OK
}

func (listingSSD) Busy() bool                      { return false }
func (listingSSD) Holds(SSDRef) bool               { return true }
func (listingSSD) Count(SSDRef, int)               {}
func (listingSSD) Acquire(SSDRef) ([]byte, Status) { return nil, SSDRead }
func (listingSSD) Release(SSDRef, bool, bool)      {}

func TestProtectedValuesStayInMemory(t *testing.T) {
	testutil.Sequential(t)
	s, ssd := newSharedTable(t, sharedMemory, true), listingSSD{}
	s.Table = New(Options{Log: new(Counter), Arena: s.arena, MaxItemSize: 64 << 10, Evict: true, Hash: s, SSD: ssd})
	sizes{"a:": 2 << 20, "b:": 2 << 20, "small:": 1 << 16}.apply(s.Table)
	s.add("small:", 1<<18, 1)
	s.add("a:", 2<<20, 2000)
	s.add("b:", 2*sharedMemory, 2000)
	s.wantAll("a:")
	s.wantAll("small:")
	s.wantAll("b:") // what leaves the protected chain goes to the SSD too
	for key := range ssd {
		if key[0] == 'a' {
			t.Fatalf("%s is on the SSD", key)
		}
	}
}
