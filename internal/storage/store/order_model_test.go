package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weensydb/internal/storage/keyset"
	"weensydb/internal/testutil"
)

// checkOrder checks that each ready window has exactly the keys of its span. No request is in progress.
func (t *Table) checkOrder() error {
	for _, w := range t.order.windows {
		if !w.ready() {
			continue
		}
		var want []string
		for place := uint32(0); place < EndPlace; {
			place = t.stripes[place/placesPerStripe].walk(t, place, spanOf(""), fillStep, func(key []byte, _ uint32) int {
				if w.Has(key) {
					want = append(want, string(key))
				}
				return 0
			})
		}
		slices.Sort(want)
		var got keyset.Keys
		w.Read(&got, w.Span, len(want)+1, false)
		if len(got.List) != len(want) || !strings.HasPrefix(string(got.Data), strings.Join(want, "")) {
			return fmt.Errorf("the window of %q has %d keys that differ from the %d of the items", w.prefix, len(got.List), len(want))
		}
	}
	return nil
}

// sortAll gives the Table a window for all keys.
func (t *Table) sortAll() {
	t.KeepOrder([]string{""})
	for t.TendOrder() {
	}
}

// An orderStorm lists while others insert, delete, run transactions and flush, and while items expire and are evicted.
type orderStorm struct {
	*Table
	t    *testing.T
	keys []string // sorted; each ends with its index
	now  atomic.Int64
	stop atomic.Bool
}

// TestListingsUnderChanges compares each listing with a scan before it and a scan after it. An item that has the same
// ID in both has existed throughout.
func TestListingsUnderChanges(t *testing.T) {
	for name, c := range map[string]struct {
		memory int64
		evict  bool
	}{"roomy": {64 << 20, false}, "full": {4 << 20, false}, "evicting": {4 << 20, true}} {
		t.Run(name, func(t *testing.T) {
			if !c.evict {
				testutil.SoakOnly(t)
			}
			seed := testutil.Seed(t)
			s := newOrderStorm(t, checkedTable(t, c.memory, 1000, c.evict), seed)
			var writers, listers sync.WaitGroup
			for i := range uint64(2) {
				writers.Go(func() { s.write(rand.New(rand.NewPCG(seed, i))) })
				listers.Go(func() { s.list(rand.New(rand.NewPCG(seed, 10+i))) })
			}
			listers.Wait()
			s.stop.Store(true)
			writers.Wait()
			if full := s.Stats().Refused+s.Stats().Evictions > 0; full != (c.memory < 8<<20) {
				t.Errorf("the Table was full: %v", full)
			}
		})
	}
}

func newOrderStorm(t *testing.T, table *Table, seed uint64) *orderStorm {
	s := &orderStorm{Table: table, t: t, keys: make([]string, 12_000)}
	s.now.Store(1000)
	s.DropOrder()
	r := rand.New(rand.NewPCG(seed, 20))
	for i := range s.keys {
		s.keys[i] = fmt.Sprintf("%c:%d:%016x%016x", 'a'+i%2, i/2%7, r.Uint64(), r.Uint64())
	}
	slices.Sort(s.keys)
	for i := range s.keys {
		s.keys[i] += fmt.Sprintf("%05d", i)
	}
	s.refill(r)
	return s
}

func indexOf[T string | []byte](key T) int {
	i, _ := strconv.Atoi(string(key[len(key)-5:]))
	return i
}

func (s *orderStorm) refill(r *rand.Rand) {
	var res Result
	for i := 0; i < 2*len(s.keys) && res.Status != NoMemory; i++ { // A refusal can take long.
		s.change(r, &res)
	}
}

func (s *orderStorm) change(r *rand.Rand, res *Result) {
	key := s.keys[r.IntN(len(s.keys))]
	req := Request{Op: Set, Key: []byte(key), Value: []byte(strings.Repeat(key, 1+r.IntN(12)))}
	switch r.IntN(8) {
	case 0:
		req.Op, req.Value = Delete, nil
	case 1:
		req.Expiry = s.now.Load() + 1 + r.Int64N(50)
	}
	if r.IntN(4) == 0 {
		req = Request{Op: Transact, Tx: &Transaction{Requests: []Request{req}, Outcomes: make([]Outcome, 1)}}
	}
	s.Execute(&req, s.now.Load(), res)
}

// write changes keys at a limited rate, so that most of them outlast a listing.
func (s *orderStorm) write(r *rand.Rand) {
	var res Result
	for !s.stop.Load() {
		s.change(r, &res)
		s.TendOrder()
		s.Scan(r.IntN(Buckets), 0, func([]byte, *Item, int) {})
	}
}

func (s *orderStorm) scan() []Item {
	items := make([]Item, len(s.keys))
	for bucket := range Buckets {
		s.Scan(bucket, s.now.Load(), func(key []byte, it *Item, _ int) { items[indexOf(key)] = *it })
	}
	return items
}

func (s *orderStorm) list(r *rand.Rand) {
	for range testutil.Size(4, 25, 500) {
		prefix := s.keys[r.IntN(len(s.keys))][:r.IntN(6)]
		c := Cursor{Prefix: prefix, Reverse: r.IntN(2) == 0, Limit: r.IntN(300), KeysOnly: r.IntN(2) == 0}
		if half := len(s.keys) / 2; r.IntN(2) == 0 {
			c.After, c.Before = s.keys[r.IntN(half)], s.keys[half+r.IntN(half)]
		}
		s.check(r, c)
		s.Sweep(s.now.Add(5), Buckets/8, 1<<30)
		switch r.IntN(16) {
		case 0, 1:
			s.DropOrder()
		case 2:
			s.Execute(&Request{Op: Flush}, s.now.Load(), new(Result))
			s.refill(r)
		}
	}
}

func (s *orderStorm) check(r *rand.Rand, first Cursor) {
	position, began, before := s.Position(), s.now.Load(), s.scan()
	listed, previous := make([]bool, len(s.keys)), ""
	selects := func(key string) bool {
		return strings.HasPrefix(key, first.Prefix) && key > first.After && (first.Before == "" || key < first.Before)
	}
	for c := first; s.Next(&c, s.now.Load()); {
		for _, it := range c.Page {
			i := indexOf(it.Key)
			switch {
			case !selects(it.Key), previous != "" && c.Compare(previous, it.Key) >= 0:
				s.t.Errorf("%+v: %s follows %s", first, it.Key, previous)
			case it.CAS < before[i].CAS, before[i].ID == 0 && it.CAS <= position, it.Expiry != Never && it.Expiry <= began:
				s.t.Errorf("%+v is from before the listing", it.Item)
			case it.CAS > c.Position, !c.KeysOnly && string(it.Value) != strings.Repeat(it.Key, it.Length/len(it.Key)):
				s.t.Errorf("%+v in a page that rests on %d", it, c.Position)
			}
			listed[i], previous = true, it.Key
		}
		if len(c.Page) > 0 && r.IntN(4) == 0 { // continue by the last key alone
			c = first
			c.Pass(previous)
		}
	}
	for i, it := range s.scan() {
		if it.ID != 0 && it.ID == before[i].ID && selects(s.keys[i]) && !listed[i] {
			s.t.Errorf("%+v has missed %s", first, s.keys[i])
			return
		}
	}
}
