package bufpool

import (
	"runtime"
	"testing"

	"weensydb/internal/testutil"
)

func (p *Pool) resident() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes
}

// TestFreeBuffersStayWithinBudget fills a budget with buffers of each size in turn.
func TestFreeBuffersStayWithinBudget(t *testing.T) {
	const budget = 1 << 20
	var p Pool
	for _, size := range []int{64 << 10, 1 << 20, 128 << 10, 512 << 10, 4 << 10} {
		var used [][]byte
		spare := func() int64 { return int64(budget - (len(used)+1)*size) }
		for spare() >= 0 {
			buf := p.Get(size-1, spare)
			if len(buf) != 0 || cap(buf) != size || p.resident() > spare() {
				t.Fatalf("size %d: length %d, capacity %d, and %d free bytes with %d spare", size, len(buf), cap(buf), p.resident(), spare())
			}
			used = append(used, buf)
		}
		for _, buf := range used {
			p.Put(buf)
		}
	}
}

func TestBuffersAreReusedUntilUnneeded(t *testing.T) {
	var p Pool
	ample := func() int64 { return 1 << 30 }
	first := p.Get(1<<20, ample)[:1]
	p.Put(first)
	p.Put(p.Get(64<<10, ample))
	if again := p.Get(1<<20, ample)[:1]; &again[0] != &first[0] {
		t.Error("a free buffer within the budget was not reused")
	}
	testutil.Eventually(t, "the unused buffer is dropped", func() bool {
		runtime.GC()
		return p.resident() == 0
	})
}
