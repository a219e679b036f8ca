package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil"
)

// TestPinned: a pinned value stays as it was while its item is overwritten, deleted, flushed,
// moved and evicted, and its memory is given back afterwards.
func TestPinned(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	steps := testutil.Size(5000, 5000, 20_000)
	for _, evict := range []bool{false, true} {
		t.Run(fmt.Sprintf("evict=%v", evict), func(t *testing.T) {
			if err := playPinned(newRand(t), steps, evict, true); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestPinnedCatches: where pages do not know that they are pinned, that is found.
func TestPinnedCatches(t *testing.T) {
	testutil.Sequential(t)
	if err := playPinned(newRand(t), 10_000, false, false); !errors.Is(err, errChanged) {
		t.Error(err)
	}
}

var errChanged = errors.New("a pinned value has changed")

// A reading is what somebody has pinned, and what it should be.
type reading struct {
	res  Result
	want []byte
}

func (r *reading) check() error {
	if !bytes.Equal(bytes.Join(r.res.Pinned.Parts, nil), r.want) {
		return errChanged
	}
	return nil
}

// playPinned changes few large values all the time while some of them are pinned.
func playPinned(r *rand.Rand, steps int, evict, known bool) error {
	const readers, keys, most = 4, 60, 60_000
	tab := newTestTable(3<<20, most, evict)
	defer tab.arena.Close()
	readings := make([]*reading, readers)
	m := map[string][]byte{}
	var res Result
	for i := range steps {
		now := int64(i)
		if n := r.IntN(readers); readings[n] != nil && r.IntN(3) == 0 {
			if err := readings[n].check(); err != nil {
				return fmt.Errorf("step %d: %w", i, err)
			}
			readings[n].res.Pinned.Unpin()
			readings[n] = nil
		} else if readings[n] == nil {
			readings[n] = pin(tab, fmt.Sprint("key", r.IntN(keys)), m, now, known)
		}
		key, size := fmt.Sprint("key", r.IntN(keys)), []int{10, 20_000, 50_000}[r.IntN(3)]
		req := &Request{Op: Set, Key: []byte(key), Value: bytes.Repeat([]byte{byte(r.Uint32())}, size)}
		switch n := r.IntN(300); {
		case n == 0:
			req.Op = Flush
		case n == 1:
			tab.Sweep(now, Buckets, 1<<30)
			continue
		case n < 30:
			req.Op = Delete
		case n < 40:
			req.Op, req.Key2 = Exchange, fmt.Append(nil, "key", r.IntN(keys))
		}
		tab.Execute(req, now, &res)
		if req.Op == Flush {
			clear(m)
			tab.Sweep(now, Buckets, 1<<30)
		} else if err := churnCheck(m, req, &res, evict); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
		if i%50 == 0 {
			if err := tab.checkPages(); err != nil {
				return fmt.Errorf("step %d: %w", i, err)
			}
		}
	}
	for _, reading := range readings {
		if reading != nil {
			reading.res.Pinned.Unpin()
		}
	}
	return tab.checkInvariants()
}

// TestPinnedWhenFull: a value that fits the place of the old one is not refused because
// somebody sends that.
func TestPinnedWhenFull(t *testing.T) {
	tab := checkedTable(t, 4<<20, 60_000, false)
	value := make([]byte, 50_000)
	var res Result
	for i := 0; res.Status == OK; i++ {
		tab.Execute(&Request{Op: Set, Key: fmt.Append(nil, i), Value: value}, 1, &res)
	}
	reading := pin(tab, "0", nil, 1, true)
	if tab.Execute(&Request{Op: Set, Key: []byte("0"), Value: value}, 1, &res); res.Status != OK {
		t.Errorf("status %d", res.Status)
	}
	reading.res.Pinned.Unpin()
}

// pin reads a value as one does who sends it from where it lies.
func pin(tab *Table, key string, m map[string][]byte, now int64, known bool) *reading {
	r := &reading{want: m[key]}
	r.res.Stream = func(int) bool { return true }
	tab.Execute(&Request{Op: Get, Key: []byte(key)}, now, &r.res)
	if len(r.res.Pinned.Parts) == 0 { // it is small, or not there
		return nil
	}
	if !known {
		for _, id := range r.res.Pinned.pages {
			tab.arena.setPins(id, 0)
		}
	}
	return r
}

// TestRetainedPagesAreBounded evicts a whole cache of values that stalled readers have pinned.
func TestRetainedPagesAreBounded(t *testing.T) {
	const limit = 12 << 20
	tab := newTestTable(limit, 200_000, true)
	defer tab.arena.Close()
	var retained int64
	tab.arena.ChargeRetained(func(delta int64) { retained += delta })
	value := make([]byte, 150_000)
	var res Result
	var readings []*reading
	for i := range 200 {
		key := fmt.Sprint(i)
		if tab.Execute(&Request{Op: Set, Key: []byte(key), Value: value}, 1, &res); res.Status != OK {
			t.Fatalf("item %d: status %d", i, res.Status)
		}
		if i < 50 {
			readings = append(readings, pin(tab, key, nil, 1, true))
		}
	}
	if mapped := int64(*arenaField[pageID](tab.arena, "next")) * PageSize; retained < limit/2 || mapped > limit+4<<20 {
		t.Errorf("the arena has %d bytes, of which %d are retained", mapped, retained)
	}
	for _, r := range readings {
		r.res.Pinned.Unpin()
	}
	if err := tab.checkInvariants(); err != nil || retained != 0 {
		t.Errorf("%d bytes are still retained; invariants: %v", retained, err)
	}
}
