package store

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/storage/arena"
	"weensydb/internal/testutil"
)

// A restore divides the slots by Free plus Bytes, usually while the memory of a flush is being reclaimed.
func TestStatsKeepTheCapacityWhileMemoryIsFreed(t *testing.T) {
	const pages = 512
	table := newTestTable(16<<20, 1000, false)
	defer table.arena.Close()
	first, second := &table.stripes[0], &table.stripes[1]
	table.arena.Grow(pages)
	taken, ok := table.arena.Take(nil, pages, arena.Adding)
	if !ok {
		t.Fatal("the arena has no pages")
	}
	second.memory.spare = taken
	before := table.Stats()

	first.mu.Lock()
	result := make(chan Stats)
	go func() { result <- table.Stats() }()
	testutil.Eventually(t, "Stats waits for the first stripe", func() bool {
		stacks := make([]byte, 4<<20)
		stacks = stacks[:runtime.Stack(stacks, true)]
		return slices.ContainsFunc(strings.Split(string(stacks), "\n\n"), func(stack string) bool {
			return strings.Contains(stack, t.Name()) && strings.Contains(stack, "Mutex).Lock")
		})
	})
	for _, id := range taken {
		table.arena.Give(id)
	}
	second.memory.spare = nil
	first.mu.Unlock()

	if got := <-result; got.Free+got.Bytes != before.Free+before.Bytes {
		t.Errorf("the capacity is %d bytes, want %d", got.Free+got.Bytes, before.Free+before.Bytes)
	}
}
