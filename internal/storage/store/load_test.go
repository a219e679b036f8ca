package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"

	"weensydb/internal/testutil"
)

// loadAll is Load with blocks of a few items, which go to the goroutines in turn.
func loadAll(t *Table, image Image, items []kept, workers int) error {
	return t.Load(image, workers, func(restorers ...func([]byte) error) error {
		return testutil.Concurrently(len(restorers), func(w int) (err error) {
			var block []byte
			for i := w; i < len(items) && err == nil; i += len(restorers) {
				block = binary.AppendUvarint(block, items[i].position)
				block = append(binary.AppendUvarint(block, uint64(len(items[i].bytes))), items[i].bytes...)
				if i%5 == 0 || i+len(restorers) >= len(items) {
					err, block = restorers[w](block), block[:0]
				}
			}
			return err
		})
	})
}

// replayAll replays records from the buffers of a Replayer, so many from each. It also returns the
// position of the last record that it has passed.
func replayAll(t *Table, records []kept, workers, perBuffer int) (position uint64, err error) {
	r := t.NewReplayer(workers)
	for some := range slices.Chunk(records, perBuffer) {
		size := 0
		for _, k := range some {
			size += len(k.bytes)
		}
		buffer := r.Buffer(size)
		clear(buffer)
		for _, k := range some {
			n := copy(buffer, k.bytes)
			if err := r.Replay(k.position, buffer[:n]); err != nil {
				return k.position, errors.Join(err, r.Close())
			}
			buffer, position = buffer[n:], k.position
		}
	}
	return position, r.Close()
}

// crowded puts all keys in four stripes, far apart, and gives many of them the same tag.
type crowded struct{}

func (crowded) Hash(key []byte) uint64 {
	h := fnv.New64()
	h.Write(key)
	x := h.Sum64() * 0x9e3779b97f4a7c15
	return x>>50<<50 | x>>30%4*42
}

func recoveryTable(t *testing.T, memory int64) *Table {
	table := New(Options{Log: &Counter{id: 1 << 30}, Arena: NewArena(memory, 64<<10), MaxItemSize: 64 << 10, Mailboxes: &testMailboxes, Hash: crowded{}})
	t.Cleanup(table.arena.Close)
	return table
}

// randomPut returns a record that puts key n, with any of the optional fields.
func randomPut(r *rand.Rand, n int, position uint64) kept {
	e := Effect{Kind: Put, Key: fmt.Appendf(nil, "%0*d", 1+n%40, n), FreshCAS: r.IntN(4) > 0}
	e.Item = Item{ID: position, CAS: r.Uint64(), Flags: uint32(r.IntN(2)), Expiry: int64(r.IntN(2)) * (linearNow + int64(r.IntN(2000)))}
	size := r.IntN(100)
	if r.IntN(100) == 0 {
		size = r.IntN(3 * PageSize)
	}
	e.parts[0].bytes = slices.Repeat([]byte{byte(position)}, size)
	return kept{position, (&Record{linearNow, []Effect{e}}).AppendTo(nil)}
}

func wantSameState(t *testing.T, got, want *Table) {
	t.Helper()
	if err := got.checkInvariants(); err != nil {
		t.Fatal(err)
	}
	if g, w := got.Stats().Items, want.Stats().Items; g != w || got.last != want.last || got.clock.now() != want.clock.now() {
		t.Fatalf("%d items at position %d, want %d at %d", g, got.last, w, want.last)
	}
	gotItems, err := dump(got, linearNow)
	wantItems, err2 := dump(want, linearNow)
	if err := errors.Join(err, err2, sameItems(gotItems, wantItems)); err != nil {
		t.Fatal(err)
	}
}

func TestLoadEqualsRestore(t *testing.T) {
	testutil.Heavy(t)
	r := newRand(t)
	items := make([]kept, testutil.Pick(5000, 50_000))
	for i := range items {
		items[i] = randomPut(r, i, uint64(i+1))
	}
	items = append(items, items[:9]...) // a key may come twice
	image := Image{Position: uint64(len(items)), Clock: linearNow}
	want := recoveryTable(t, 64<<20)
	testutil.Must(t, feed(want.Restore, items))
	if err := want.Resume(image); err != nil {
		t.Fatal(err)
	}
	for _, workers := range []int{1, 3} {
		got := recoveryTable(t, 64<<20)
		if err := loadAll(got, image, items, workers); err != nil {
			t.Fatal(err)
		}
		wantSameState(t, got, want)
		if g, w := got.arena.Used(), want.arena.Used(); g > w+w/20 {
			t.Errorf("%d goroutines use %d bytes, Restore %d", workers, g, w)
		}
	}
	small := recoveryTable(t, want.arena.Used())
	if err := loadAll(small, image, items, 3); !errors.Is(err, ErrMemory) || small.arena.Used() > small.arena.Limit() {
		t.Errorf("with too little memory: %v, and %d bytes are used", err, small.arena.Used())
	}
	for _, bad := range [][]byte{items[0].bytes[:9], append(slices.Clone(items[0].bytes), 0), {1, byte(FlushIt)}, {}} {
		if err := loadAll(recoveryTable(t, 1<<20), image, []kept{{1, bad}}, 1); !errors.Is(err, ErrRecord) {
			t.Errorf("item %q: %v", bad, err)
		}
	}
}

func TestReplayerEqualsReplay(t *testing.T) {
	r := newRand(t)
	records := make([]kept, testutil.Pick(6000, 60_000))
	for i := range records {
		n, position := r.IntN(len(records)/3), uint64(i+1)
		switch {
		case i%2500 == 2499: // it removes the items that have expired by then
			records[i] = kept{position, (&Record{linearNow, []Effect{{Kind: ClockReset, Item: Item{Expiry: linearNow + 1000}}}}).AppendTo(nil)}
		case r.IntN(5) == 0:
			records[i] = kept{position, (&Record{linearNow, []Effect{{Kind: Remove, Key: fmt.Appendf(nil, "%0*d", 1+n%40, n)}}}).AppendTo(nil)}
		default:
			records[i] = randomPut(r, n, position)
		}
	}
	want := recoveryTable(t, 64<<20)
	testutil.Must(t, feed(want.Replay, records))
	for _, c := range []struct{ workers, perBuffer int }{{1, len(records)}, {2, 7}, {8, 1500}} {
		got := recoveryTable(t, 64<<20)
		if _, err := replayAll(got, records, c.workers, c.perBuffer); err != nil {
			t.Fatal(err)
		}
		wantSameState(t, got, want)
	}
}

// The Replayer begins with room for its queues, and must fail at the same record as Replay.
func TestReplayerAtTheMemoryLimit(t *testing.T) {
	const memory = 12 << 20
	var records []kept
	want := recoveryTable(t, memory)
	for err := error(nil); !errors.Is(err, ErrMemory); {
		position := uint64(len(records) + 1)
		e := Effect{Kind: Put, Key: fmt.Append(nil, position), Item: Item{ID: position}, FreshCAS: true}
		e.parts[0].bytes = make([]byte, 4000)
		records = append(records, kept{position, (&Record{linearNow, []Effect{e}}).AppendTo(nil)})
		err = want.Replay(position, records[position-1].bytes)
	}
	got := recoveryTable(t, memory)
	position, err := replayAll(got, append(records, records[:100]...), 2, 50)
	if !errors.Is(err, ErrMemory) || position != uint64(len(records)) || got.arena.Resident() > memory+extentPages*PageSize {
		t.Errorf("%v at position %d with %d bytes resident; Replay fails at %d", err, position, got.arena.Resident(), len(records))
	}
}
