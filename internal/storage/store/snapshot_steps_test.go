package store

import (
	"strconv"
	"testing"
)

// TestSnapshotStepsAreSmall fills one stripe, and changes its size and its items between the steps of a snapshot.
func TestSnapshotStepsAreSmall(t *testing.T) {
	const items, size = 4000, 1000
	tab := newTestTable(64<<20, 1<<20, false)
	defer tab.arena.Close()
	var keys [][]byte
	for i := 0; len(keys) < items; i++ {
		key := strconv.AppendInt(nil, int64(i), 10)
		if stripe, _ := tab.place(key); stripe == 0 {
			keys = append(keys, key)
		}
	}
	set := func(key []byte, size int) {
		var res Result
		tab.Execute(&Request{Op: Set, Key: key, Value: make([]byte, size)}, linearNow, &res)
		if res.Status != OK {
			t.Fatal(res.Status)
		}
	}
	for _, key := range keys {
		set(key, size)
	}

	saved := map[string]bool{}
	steps, inStep, largest := 0, 0, 0
	sink := visiting(func(key []byte, _ *Item) {
		if saved[string(key)] {
			t.Errorf("%s was saved twice", key)
		}
		saved[string(key)] = true
		inStep++
	})
	sink.Await = func() {
		largest = max(largest, inStep)
		set(keys[steps], 20*size)
		steps, inStep = steps+1, 0
	}
	tab.Snapshot(linearNow, sink)
	if len(saved) != items {
		t.Errorf("%d of %d items were saved", len(saved), items)
	}
	if limit := 4 * stepPages * PageSize / size; largest > limit {
		t.Errorf("a step saved %d items, want at most %d", largest, limit)
	}
}
