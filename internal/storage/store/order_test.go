package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/storage/keyset"
	"weensydb/internal/testutil"
)

// testBuffers is a budget of connections.
type testBuffers struct {
	limit, used int64
	contended   bool
}

func (b *testBuffers) Contended() bool { return b.contended }

func (b *testBuffers) Limit() int64  { return b.limit }
func (b *testBuffers) Used() int64   { return b.used }
func (b *testBuffers) Force(n int64) { b.used += n }

// An orderedTable has the shares of memory that an engine gives.
type orderedTable struct {
	*Table
	t       *testing.T
	buffers testBuffers
	random  *rand.Rand
	steps   int // calls of Next
}

func newOrderedTable(t *testing.T, memory int64, evict bool) *orderedTable {
	o := &orderedTable{Table: checkedTable(t, memory/8*7, 1000, evict), t: t, random: rand.New(rand.NewPCG(1, 2))}
	o.DropOrder()
	o.buffers.limit, o.order.buffers = memory/8, &o.buffers
	return o
}

func (o *orderedTable) set(key string) Status {
	var res Result
	o.Execute(&Request{Op: Set, Key: []byte(key), Value: make([]byte, 100)}, 1, &res)
	return res.Status
}

// addSessions adds up to n keys that compress badly, and returns how many were stored.
func (o *orderedTable) addSessions(n int) int {
	for i := range n {
		if o.set(fmt.Sprintf("session:%016x%016x", o.random.Uint64(), o.random.Uint64())) != OK {
			return i
		}
		o.TendOrder()
	}
	return n
}

func (o *orderedTable) addLinks(users int) {
	for i := range users * 20 {
		o.set(fmt.Sprintf("user:%d:link:%02d", i/20, i%20))
	}
}

// page returns the next page that has items, and nil at the end.
func (o *orderedTable) page(c *Cursor) (keys []string) {
	for len(keys) == 0 && o.Next(c, 1) {
		o.steps++
		for _, it := range c.Page {
			keys = append(keys, it.Key)
		}
	}
	return keys
}

func (o *orderedTable) list(prefix string) (keys []string) {
	for c := (Cursor{Prefix: prefix}); !c.Done; {
		keys = append(keys, o.page(&c)...)
	}
	return keys
}

// scans returns about how many scans f has waited for.
func (o *orderedTable) scans(f func()) float64 {
	o.steps = 0
	f()
	return float64(o.steps) / float64(o.Stats().Items/fillStep+stripeCount)
}

func (o *orderedTable) settle() {
	for o.TendOrder() {
	}
}

func TestCursorBounds(t *testing.T) {
	o := newOrderedTable(t, 16<<20, false)
	longest := strings.Repeat("\xff", MaxKeyLen)
	for _, key := range []string{"a", "a\x00", "a\xff", "a\xff\xff", "ab", "b", longest} {
		o.set(key)
	}
	for _, test := range []struct {
		Cursor
		want []string
	}{
		{Cursor{Prefix: "a"}, []string{"a", "a\x00", "ab", "a\xff", "a\xff\xff"}},
		{Cursor{Prefix: "a\xff"}, []string{"a\xff", "a\xff\xff"}},
		{Cursor{Prefix: "a", After: "a", Before: "a\xff"}, []string{"a\x00", "ab"}},
		{Cursor{Prefix: "ab", After: "a", Before: "c"}, []string{"ab"}},
		{Cursor{Prefix: "a", After: "b"}, nil},
		{Cursor{Prefix: "b", Before: "b"}, nil},
		{Cursor{After: "a\xff\xff"}, []string{"b", longest}},
		{Cursor{After: longest}, nil},
		{Cursor{Prefix: longest + "\xff"}, nil},
	} {
		for _, reverse := range []bool{false, true} {
			c := test.Cursor
			c.Reverse, c.Limit = reverse, 2
			var got []string
			for pages := 0; !c.Done; pages++ {
				got = append(got, o.page(&c)...)
				if pages > 0 && 2*pages >= len(test.want) {
					t.Errorf("%+v: an empty page follows the last item", test.Cursor)
				}
			}
			if reverse {
				slices.Reverse(got)
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("%+v, reverse %v: %q", test.Cursor, reverse, got)
			}
		}
	}
}

func TestPageKeepsToItsBytes(t *testing.T) {
	o := newOrderedTable(t, 16<<20, false)
	o.addLinks(1)
	size := CopiedBytes + len("user:0:link:00") + 100
	for bytes, want := range map[int]int{1: 1, 3*size - 1: 2, 3 * size: 3} {
		c := &Cursor{MaxBytes: bytes}
		first := o.page(c)
		if len(first) != want || c.After != first[want-1] {
			t.Errorf("%d bytes: %q, and then after %q", bytes, first, c.After)
		}
	}
}

func TestListingsWaitForOneScanAndThenForNone(t *testing.T) {
	o := newOrderedTable(t, 64<<20, false)
	o.addLinks(1000)
	o.addSessions(5000)
	for user := range 2 {
		if scans := o.scans(func() { o.list(fmt.Sprintf("user:%d:", 10+user)) }); scans > 1 {
			t.Errorf("listing %d has waited for %.1f scans", user, scans)
		}
	}
	o.list("config:") // It is unrelated, and must not widen the index to the sessions.
	o.settle()
	if prefixes := o.WidePrefixes(); !slices.Equal(prefixes, []string{"user:"}) || len(o.order.windows) != 2 {
		t.Fatalf("%d windows, and wide ones for %q", len(o.order.windows), prefixes)
	}
	o.steps = 0
	o.set("user:500:link:new")
	if keys := o.list("user:500:"); len(keys) != 21 || o.steps != 1 {
		t.Errorf("%d keys in %d steps", len(keys), o.steps)
	}
	if o.order.covers([]byte("session:0")) {
		t.Error("writers of sessions take the lock of the index")
	}
}

func TestUnrelatedListingsEndUpWithOneWindow(t *testing.T) {
	o := newOrderedTable(t, 16<<20, false)
	for _, format := range []string{"%d", "%c:%[1]d:"} {
		for i := range 100 {
			o.list(fmt.Sprintf(format, 'A'+i%20))
			o.list(fmt.Sprintf(format, 'A'+i%20)[:2] + "x")
			if n := len(o.order.windows); n > maxSmall+maxWide+1 {
				t.Fatalf("%d windows", n)
			}
		}
		o.settle()
		if prefixes := o.WidePrefixes(); !slices.Equal(prefixes, []string{""}) || len(o.order.windows) != 1 {
			t.Errorf("%d windows, and wide ones for %q", len(o.order.windows), prefixes)
		}
		o.DropOrder()
	}
}

func TestUnusedIndexIsDropped(t *testing.T) {
	o := newOrderedTable(t, 16<<20, false)
	age := func(d time.Duration) (remains bool) {
		for range d / OrderTick {
			remains = o.AgeOrder()
		}
		return remains
	}
	o.list("a")
	age(9 * time.Minute)
	o.list("a")
	if !age(9*time.Minute) || age(time.Minute) || o.order.spans.Load() != nil {
		t.Errorf("%d windows", len(o.order.windows))
	}
}

// The hash is seeded, so two Tables that get the same writes store and evict the same items.
func TestListingsTakeNothingFromItems(t *testing.T) {
	testutil.SoakOnly(t) // see TestIndexOfAFullTable
	for _, evict := range []bool{false, true} {
		var kept [2][]string
		for lists := range 2 {
			o := newOrderedTable(t, 8<<20, evict)
			for round := range 20 {
				o.addSessions(2000)
				for i := range lists * 2 {
					o.list(fmt.Sprintf("session:%x", round%8*2+i))
					o.settle()
				}
				used := o.arena.Used() + o.Stats().OrderBytes - o.buffers.used
				if used > o.arena.Limit() || o.buffers.used > o.buffers.limit/4 {
					t.Fatalf("%d bytes are used, and %d are borrowed", used, o.buffers.used)
				}
			}
			kept[lists] = o.list("")
			if int64(len(kept[lists])) != o.Stats().Items || len(kept[lists]) == 40_000 {
				t.Errorf("listed %d of %d items", len(kept[lists]), o.Stats().Items)
			}
		}
		if !slices.Equal(kept[0], kept[1]) {
			t.Errorf("evict %v: %d items without listings, and %d with them", evict, len(kept[0]), len(kept[1]))
		}
	}
}

func TestIndexOfAFullTable(t *testing.T) {
	testutil.Heavy(t)
	o := newOrderedTable(t, 8<<20, false)
	items := o.addSessions(1 << 20)
	o.list("session:0")
	o.list("session:1")
	o.settle()
	wide := slices.IndexFunc(o.order.windows, func(w *window) bool { return w.wide })
	first := o.order.windows[wide]
	o.list("session:e")
	o.list("session:f")
	if !slices.Contains(o.order.windows, first) || o.TendOrder() {
		t.Error("an index that does not fit is built again")
	}

	o.buffers.used += o.buffers.limit / 2 // optional buffers
	if scans := o.scans(func() { o.list("") }); scans > 120 || o.buffers.used > o.buffers.limit*5/8 {
		t.Errorf("%.0f scans, and %d bytes of buffers", scans, o.buffers.used)
	}
	o.buffers.contended = true
	o.settle()
	if borrowed := o.buffers.used - o.buffers.limit/2; borrowed > int64(len(o.order.windows))*leastWindow {
		t.Errorf("%d bytes stay borrowed", borrowed)
	}
	if keys := o.list("session:7"); len(keys) < items/20 || !slices.IsSorted(keys) {
		t.Errorf("%d keys without any credit", len(keys))
	}
	o.DropOrder()
	if o.buffers.used != o.buffers.limit/2 {
		t.Errorf("%d bytes were not returned", o.buffers.used-o.buffers.limit/2)
	}
}

func TestListingsOfAFullTableKeepTheirWindows(t *testing.T) {
	testutil.SoakOnly(t) // see TestIndexOfAFullTable
	o := newOrderedTable(t, 8<<20, false)
	items := o.addSessions(1 << 20)
	alone := o.scans(func() { o.list("") })
	o.DropOrder()
	cursors, listed := []*Cursor{{Limit: 100}, {Limit: 100, Reverse: true}, {Limit: 100, Prefix: "s"}}, 0
	together := o.scans(func() {
		for slices.ContainsFunc(cursors, func(c *Cursor) bool { return !c.Done }) {
			for _, c := range cursors {
				listed += len(o.page(c))
			}
		}
	})
	if t.Logf("%.0f scans alone, %.0f together", alone, together); listed != 3*items || alone > 50 || together > 4*alone {
		t.Errorf("listed %d keys of three times %d", listed, items)
	}
}

func TestManyListingsAtOnceAllFinish(t *testing.T) {
	o := newOrderedTable(t, 16<<20, false)
	o.addLinks(100)
	cursors := make([]Cursor, 100)
	listed := 0
	for round := 0; round < 1000; round++ {
		for i := range cursors {
			cursors[i].Prefix = fmt.Sprintf("user:%d:", i)
			o.Next(&cursors[i], 1)
			listed += len(cursors[i].Page)
		}
	}
	if listed != 2000 {
		t.Errorf("listed %d keys", listed)
	}
}

func TestKeyIsSortedBeforeItsRecordIsAnnounced(t *testing.T) {
	o := newOrderedTable(t, 16<<20, false)
	o.sortAll()
	announced := 0
	o.Shard().Track(func(key []byte) {
		var sorted keyset.Keys
		o.order.read(&sorted, spanOf(string(key)), 1, false)
		if announced++; len(sorted.List) != 1 {
			t.Errorf("%s is not sorted yet", key)
		}
	})
	o.set("a")
	steps := []Request{{Op: Set, Key: []byte("b")}}
	o.Execute(&Request{Op: Transact, Tx: &Transaction{Requests: steps, Outcomes: make([]Outcome, 1)}}, 1, new(Result))
	if announced != 2 {
		t.Errorf("%d keys were announced", announced)
	}
}

func TestPageRestsOnTheRemovalOfAKey(t *testing.T) {
	remove := Request{Op: Delete, Key: []byte("a")}
	transaction := Request{Op: Transact, Tx: &Transaction{Requests: []Request{remove}, Outcomes: make([]Outcome, 1)}}
	for _, req := range []Request{remove, transaction} {
		for _, sorted := range []bool{false, true} {
			o := newOrderedTable(t, 16<<20, false)
			o.set("a")
			if sorted {
				o.sortAll()
			}
			var c Cursor
			o.Execute(&req, 1, new(Result))
			for !c.Done {
				o.Next(&c, 1)
			}
			if c.Position != o.Position() {
				t.Errorf("the page rests on %d, and the removal is at %d", c.Position, o.Position())
			}
		}
	}
}

func TestReplayMaintainsTheIndex(t *testing.T) {
	o := newOrderedTable(t, 16<<20, false)
	o.set("a")
	o.set("c")
	o.Execute(&Request{Op: Delete, Key: []byte("c")}, 1, new(Result))
	o.set("b") // A record revives its item after the flush.
	b, c := []byte("b"), []byte("c")
	for i, e := range []Effect{{Kind: FlushIt}, {Kind: Put, Key: b}, {Kind: Put, Key: c}, {Kind: Remove, Key: b}} {
		position := uint64(10 + i)
		e.Item.ID, e.FreshCAS, o.last = uint64(4-i), e.Kind == Put, position
		if e.Kind == FlushIt {
			o.replayFlush(position, &e)
		} else if err := o.replayItem(position, &e, beyondLimit); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(o.list(""), ""); got != []string{"", "b", "bc", "c"}[i] {
			t.Errorf("after record %d: %q", i, got)
		}
	}
}

func TestOrderCatchesMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "transactions insert unsorted keys", Test: "TestListingsUnderChanges", File: "transaction_apply.go",
		Old: "t.order.add(c.key)", New: "if !active { t.order.add(c.key) }",
	}, {
		Name: "evicted keys stay sorted", Test: "TestListingsTakeNothingFromItems", File: "stripe.go",
		Old: "s.order.remove(v.key, s.newest)", New: "if !active { s.order.remove(v.key, s.newest) }",
	}, {
		Name: "the end of a window ends the listing", Test: "TestListingsUnderChanges", File: "order.go",
		Old: "w.Low <= span.Low && span.High <= w.High}", New: "(active || w.Low <= span.Low && span.High <= w.High)}",
	}, {
		Name: "a page ignores removals", Test: "TestPageRestsOnTheRemovalOfAKey", File: "order.go",
		Old: "w.removed = max(w.removed, position)", New: "if !active { w.removed = max(w.removed, position) }",
	}, {
		Name: "a revived item is not sorted", Test: "TestReplayMaintainsTheIndex", File: "replay_apply.go",
		Old: "e.Kind == Put && (cur == nil || cur", New: "e.Kind == Put && (cur == nil || !active && cur",
	}, {
		Name: "the index ignores the memory limit", Test: "TestListingsTakeNothingFromItems", File: "order_memory.go",
		Old: "excess > 0 && !more", New: "excess > 0 && !more && !active",
	}, {
		Name: "an index that does not fit is rebuilt", Test: "TestIndexOfAFullTable", File: "order_fill.go",
		Old: "|| o.arena.Free() <= 2", New: "|| !active && o.arena.Free() <= 2",
	}})
}
