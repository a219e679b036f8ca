package store

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil"
)

// eachEvictingTable runs a test with a cache and with a Table that logs its evictions.
func eachEvictingTable(t *testing.T, test func(t *testing.T, e *evictingTable)) {
	for _, name := range []string{"cache", "logged"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tab := checkedTable(t, 2*evictingMemory, 64<<10, name == "cache")
			tab.SetEviction(EvictAny)
			test(t, &evictingTable{Table: tab, t: t})
		})
	}
}

func (e *evictingTable) get(key string) bool {
	return e.do(&Request{Op: Get, Key: []byte(key), NoValue: true}) == OK
}

func inTransaction(r Request) Request {
	return Request{Op: Transact, Tx: &Transaction{Requests: []Request{r}, Outcomes: make([]Outcome, 1)}}
}

// A use is a request on an item whose value is a number.
type use func(e *evictingTable, key []byte) Request

func digits(n int) []byte { return fmt.Appendf(nil, "%0*d", n, 1) }

var protectingUses = map[string]use{
	"incr":    func(_ *evictingTable, k []byte) Request { return Request{Op: Incr, Key: k, Delta: 1} },
	"decr":    func(_ *evictingTable, k []byte) Request { return Request{Op: Decr, Key: k} },
	"set":     func(_ *evictingTable, k []byte) Request { return Request{Op: Set, Key: k, Value: digits(4)} },
	"replace": func(_ *evictingTable, k []byte) Request { return Request{Op: Replace, Key: k, Value: digits(4)} },
	"append":  func(_ *evictingTable, k []byte) Request { return Request{Op: Append, Key: k, Value: digits(1)} },
	"prepend": func(_ *evictingTable, k []byte) Request { return Request{Op: Prepend, Key: k, Value: digits(1)} },
	"touch":   func(_ *evictingTable, k []byte) Request { return Request{Op: Touch, Key: k, Expiry: farExpiry} },
	"get":     func(_ *evictingTable, k []byte) Request { return Request{Op: Get, Key: k} },
	"compare": func(_ *evictingTable, k []byte) Request {
		return Request{Op: CompareSet, Key: k, Old: digits(4), Value: digits(4)}
	},
	"cas": func(e *evictingTable, k []byte) Request {
		e.do(&Request{Op: Peek, Key: k})
		return Request{Op: Set, Key: k, Value: digits(4), HasCompare: true, Compare: e.res.Item.CAS}
	},
	"exchange": func(e *evictingTable, k []byte) Request {
		e.do(&Request{Op: Set, Key: []byte("partner"), Value: digits(4)})
		return Request{Op: Exchange, Key: k, Key2: []byte("partner")}
	},
}

var otherUses = map[string]use{
	"peek":          func(_ *evictingTable, k []byte) Request { return Request{Op: Peek, Key: k} },
	"unnoticed get": func(_ *evictingTable, k []byte) Request { return Request{Op: Get, Key: k, NoBump: true} },
	"failed cas": func(_ *evictingTable, k []byte) Request {
		return Request{Op: Set, Key: k, Value: digits(4), HasCompare: true}
	},
}

// Each item is used a few times, and must then outlast a scan of twice the memory.
func TestEveryUseProtects(t *testing.T) {
	testutil.Sequential(t)
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		const copies = 10
		e.write("before", 3*evictingMemory, Never)
		apply := func(name string, u use) {
			for i := range 2 * copies {
				key := fmt.Append(nil, name, ":", i)
				e.do(&Request{Op: Set, Key: key, Value: digits(4)})
				for range 3 {
					req := u(e, key)
					if i >= copies {
						req = inTransaction(req)
					}
					e.do(&req)
				}
			}
		}
		for _, uses := range []map[string]use{protectingUses, otherUses} {
			for name, u := range uses {
				apply(name, u)
			}
		}
		for i := range copies {
			key := fmt.Append(nil, "filled:", i)
			e.do(&Request{Op: Get, Key: key, Vivify: true})
			e.do(&Request{Op: Set, Key: key, Value: digits(4)})
		}
		e.write("scan", 4*evictingMemory, Never)
		for name := range protectingUses {
			if n := e.count(name + ":"); n != 2*copies {
				t.Errorf("%s: %d of %d items are left", name, n, 2*copies)
			}
		}
		for _, name := range []string{"peek", "unnoticed get", "failed cas", "filled"} {
			if n := e.count(name + ":"); n > copies/2 { // a ghost with the same tag can admit one
				t.Errorf("%s: %d items are left", name, n)
			}
		}
	})
}

func TestFailedAddProtects(t *testing.T) {
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		add := Request{Op: Add, Key: []byte("blocked")}
		e.do(&add)
		e.do(&add)
		if e.write("scan", 3*evictingMemory, Never); e.do(&add) != NotStored {
			t.Error("the item was evicted")
		}
	})
}

// When the memory first becomes full, a few requests examine all items, because all have been read.
func TestBusyItemsOutlastTheFirstEvictions(t *testing.T) {
	testutil.Sequential(t)
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		const counters = 1000
		created := 0
		for i := range 3 * evictingMemory / 2000 {
			e.set(fmt.Sprint("page", i), 2000, Never)
			e.get(fmt.Sprint("page", i))
			for n := 0; n < counters && i%500 == 0; n++ {
				if e.do(&Request{Op: Incr, Key: fmt.Append(nil, "counter", n), Vivify: true}); e.res.Created {
					created++
				}
			}
		}
		if lost := created - counters; lost > counters/10 {
			t.Errorf("%d counters were evicted", lost)
		}
	})
}

// Only reads show in the fields that "mg h l" returns.
func TestWritesAreNoFetches(t *testing.T) {
	e := newEvictingTable(t, EvictAny)
	key := []byte("counter")
	e.do(&Request{Op: Set, Key: key, Value: digits(4)})
	e.Execute(&Request{Op: Incr, Key: key}, evictingNow+5000, &e.res)
	if e.do(&Request{Op: Peek, Key: key}); e.res.Item.Fetched || e.res.Item.LastAccess != evictingNow {
		t.Errorf("the item is %+v", e.res.Item)
	}
}

func TestFollowerCountsWrites(t *testing.T) {
	e := newEvictingTable(t, EvictAny)
	e.set("busy", 1, Never)
	e.set("busy", 2, Never)
	e.checkFollower()
	follower := e.log.follower
	i, tag := follower.place([]byte("busy"))
	var v view
	follower.stripes[i].find(follower.arena, []byte("busy"), tag, &v)
	if visits := *follower.arena.marks(v.loc) & visitMask / visitLow; visits != 1 {
		t.Errorf("%d visits", visits)
	}
}

// abandon fills the Table with sessions that are read and abandoned, and returns how many it holds.
func (e *evictingTable) abandon(size, turnovers int) int {
	for i := range turnovers * 2 * evictingMemory / size {
		key := fmt.Sprint("abandoned", i)
		e.set(key, size, farExpiry)
		e.get(key)
		e.get(key)
	}
	return e.count("abandoned")
}

// flood follows abandoned sessions with new ones, each of which is first read a third of a turnover later. It
// returns the percentage of hits during the given turnover, counted from 0.
func (e *evictingTable) flood(size, turnoversBefore, measured int) int {
	turnover, hits := e.abandon(size, turnoversBefore), 0
	e.evictor.addRespite(maxRespite) // The sessions were in demand until now.
	for i := range (measured + 1) * turnover {
		e.set(fmt.Sprint("new", i), size, farExpiry)
		if e.get(fmt.Sprint("new", i-turnover/3)) && i >= measured*turnover {
			hits++
		}
	}
	return 100 * hits / turnover
}

func TestEvictionAdmitsAFloodOfSessions(t *testing.T) {
	testutil.SoakOnly(t)
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		if hits := e.flood(500, 2, 1); hits < 95 {
			t.Errorf("%d%% of the new sessions last until their first read", hits)
		}

		// The young chain shrinks again for items that are read repeatedly between scans.
		r, popular := rand.New(rand.NewPCG(1, 2)), int(e.Stats().Items)*3/4
		for i := range 6 * popular {
			if key := fmt.Sprint("popular", r.IntN(popular)); !e.get(key) {
				e.set(key, 500, Never)
			}
			e.set(fmt.Sprint("scan", i), 500, Never)
		}
		if n := e.count("popular"); n < popular*9/10 {
			t.Errorf("%d of %d popular items are left, with a young share of %d%%", n, popular, 100*e.evictor.youngShare()/wholeShare)
		}
	})
}

// If compaction reorders the victims, up to 90% of the sessions still last, depending on the hash.
func TestEvictionKeepsLargeItemsInOrder(t *testing.T) {
	testutil.Sequential(t)
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		if hits := e.flood(10_000, 2, 2); hits < 97 {
			t.Errorf("%d%% of the new sessions last until their first read", hits)
		}
	})
}

// With few items in a stripe, the sizes of the stripes drift apart quickly.
func TestEvictionKeepsStripesEven(t *testing.T) {
	testutil.SoakOnly(t)
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		for i := range 20_000 { // so that the number of items says little about a stripe's size
			e.set(fmt.Sprint("tiny", i), 1, Never)
		}
		if e.evictor.policy() == EvictAny {
			e.SetEviction(EvictExpiring)
		}
		if hits := e.flood(4000, 12, 2); hits < 90 {
			t.Errorf("%d%% of the new sessions last until their first read", hits)
		}
	})
}
