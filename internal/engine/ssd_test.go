package engine

import (
	"bytes"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/placeholder"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

const valueSize = 20_000

// onDisk returns the first n keys whose values have been written to the SSD.
func (c *testCache) onDisk(n int) (keys [][]byte) {
	c.start() // which writes the last batch
	for i := 0; len(keys) < n; i++ {
		if ref, ok := c.table.Locate(keyOf(i)); ok && c.ssd.Holds(ref) {
			keys = append(keys, keyOf(i))
		}
	}
	return keys
}

// stall holds all operations until resume is called, and counts the reads among them.
func (c *testCache) stall() (reads *atomic.Int64, resume func()) {
	reads, gate := new(atomic.Int64), make(chan struct{})
	c.inject(func(op *disk.Op, start func(...*disk.Op)) {
		if !op.Write {
			reads.Add(1)
		}
		go func() {
			<-gate
			start(op)
		}()
	})
	resume = sync.OnceFunc(func() { close(gate) })
	c.t.Cleanup(resume)
	return reads, resume
}

func TestSSDKeepsWhatFits(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	c := newTestCache(t, 20<<20, 20<<20).start()
	c.fill(10_000, 15_000, 100)
	c.fill(0, 1200, valueSize)
	for range 4 { // the other half is never written again, so it must be relocated
		for i := 0; i < 1200; i += 2 {
			c.fill(i, i+1, valueSize)
		}
	}
	c.wantHits(0, 1200, valueSize, 1200)
	c.wantHits(10_000, 15_000, 100, 5000)
	if s := c.SSDCounters(); s.RegionsReclaimed == 0 || s.Bytes != s.Values*valueSize {
		t.Errorf("%+v", s)
	}

	listed := 0
	for q := (&backend.Query{Kind: backend.Page}); !q.Cursor.Done; {
		c.must(backend.Ask(c.Engine, q, untilDone{}))
		for _, it := range q.Cursor.Page {
			listed += len(it.Value)
		}
	}
	if want := 1200*valueSize + 5000*100; listed != want {
		t.Errorf("a listing has %d bytes, want %d", listed, want)
	}

	c.do(store.Request{Op: store.Flush})
	testutil.Eventually(t, "a flush frees the SSD", func() bool {
		c.table.Sweep(c.Now(), store.Buckets, 1<<30)
		return c.SSDCounters().Values == 0
	})
}

func TestFullSSDEvictsOldestRegion(t *testing.T) {
	c := newTestCache(t, 16<<20).start()
	c.fill(0, 4000, valueSize)
	oldest, newest := c.hits(0, 500, valueSize), c.hits(3500, 4000, valueSize)
	if s := c.SSDCounters(); oldest > 25 || newest != 500 || s.RegionsEvicted == 0 || s.Corrupt+s.Dropped > 0 {
		t.Errorf("%d of the oldest and %d of the newest; %+v", oldest, newest, s)
	}
	testutil.Eventually(t, "the stubs of evicted values are removed", func() bool { return c.Stats().Items < 1300 })
}

func TestStubsFillMemory(t *testing.T) {
	testutil.SoakOnly(t) // see TestSSDKeepsWhatFits
	t.Parallel()
	c := newTestCache(t, 64<<20)
	c.files.MinValue = 1
	c.start().fill(0, 150_000, 150)
	c.wantHits(149_000, 150_000, 150, 1000)
	if s := c.Stats(); s.Evictions == 0 || s.Items < 60_000 || c.SSDCounters().Values > s.Items {
		t.Errorf("%d items after %d evictions; %+v", s.Items, s.Evictions, c.SSDCounters())
	}
}

func TestHotValueReturnsToMemory(t *testing.T) {
	t.Parallel()
	c := newTestCache(t, 64<<20).start()
	c.fill(0, 1200, valueSize)
	keys := c.onDisk(500)
	for range 3 {
		for _, key := range keys {
			c.do(store.Request{Op: store.Get, Key: key})
		}
	}
	before := c.SSDCounters()
	first := c.do(store.Request{Op: store.Get, Key: keys[0]})
	for range 10 {
		if got := c.do(store.Request{Op: store.Get, Key: keys[0]}); !bytes.Equal(got.Value, first.Value) || got.Item.CAS != first.Item.CAS {
			t.Fatal("the item has changed")
		}
	}
	if after := c.SSDCounters(); before.Promoted != 0 || after.Promoted != 1 || after.Hits-before.Hits != 3 {
		t.Errorf("after scans: %+v\nafter repeated reads: %+v", before, after)
	}
}

func TestRequestsDoNotBlockOnSSD(t *testing.T) {
	c := newTestCache(t, 64<<20).start()
	c.fill(0, 40, 1_000_000)
	c.fill(100, 101, 10)
	keys := c.onDisk(20)
	reads, resume := c.stall()
	gets := func(keys [][]byte) *store.Request {
		tx := &store.Transaction{Outcomes: make([]store.Outcome, len(keys))}
		for _, key := range keys {
			tx.Requests = append(tx.Requests, store.Request{Op: store.Get, Key: key})
		}
		return &store.Request{Op: store.Transact, Tx: tx}
	}
	if got := c.do(*gets(keys)).Status; got != store.TooLarge || reads.Load() != 0 {
		t.Errorf("a transaction of 20 MB: status %d after %d reads", got, reads.Load())
	}
	// The first fills the read buffers, and is never executed again. The second has to wait for them.
	abandoned, queued := backend.NewTicket(func() {}), backend.NewTicket(func() {})
	if c.Execute(gets(keys[:8]), new(store.Result), abandoned) || c.Execute(gets(keys[8:16]), new(store.Result), queued) {
		t.Fatal("a read has finished on a stalled disk")
	}
	testutil.Eventually(t, "the reads start together", func() bool { return reads.Load() == 8 })
	c.wantHits(100, 101, 10, 1)
	for _, req := range []store.Request{{Op: store.Peek}, {Op: store.Get, NoValue: true}, {Op: store.Delete}} {
		req.Key = keys[0]
		if got := c.do(req); got.Status != store.OK || got.ValueLen != 1_000_000 {
			t.Errorf("operation %d: %+v", req.Op, got)
		}
	}
	if reads.Load() != 8 {
		t.Errorf("%d reads exceed the buffers", reads.Load())
	}
	resume()
	testutil.Eventually(t, "abandoned values free their buffers", queued.Done)
	c.wantHits(0, 40, 1_000_000, 39)
}

func TestStalledSSDRemovesNothing(t *testing.T) {
	c := newTestCache(t, 64<<20).start()
	c.fill(0, 1000, valueSize)
	c.files.Timeout = 20 * time.Millisecond
	keys := c.onDisk(100)
	reads, resume := c.stall()
	key := keys[0]
	before := c.do(store.Request{Op: store.Peek, Key: key}).Item
	readAndAdd := &store.Transaction{Requests: []store.Request{{Op: store.Get, Key: key}, {Op: store.Add, Key: key}}, Outcomes: make([]store.Outcome, 2)}
	for i, step := range []struct {
		req  store.Request
		want store.Status
	}{
		{store.Request{Op: store.Get}, store.NotFound},
		{store.Request{Op: store.Get, Touch: true, Expiry: 1}, store.NotFound},
		{store.Request{Op: store.Get, Vivify: true}, store.OK},
		{store.Request{Op: store.Add}, store.NotStored},
		{store.Request{Op: store.Incr, Vivify: true}, store.NonNumeric},
		{store.Request{Op: store.Set, HasCompare: true, Compare: before.CAS + 1}, store.Exists},
		{store.Request{Op: store.Append, Value: key, Vivify: true}, backend.SSDTimedOut},
		{store.Request{Op: store.Prepend, Value: key}, backend.SSDTimedOut},
		{store.Request{Op: store.CompareSet}, backend.SSDTimedOut},
		{store.Request{Op: store.Exchange, Key2: keys[1]}, backend.SSDTimedOut},
		{store.Request{Op: store.Transact, Tx: readAndAdd}, backend.SSDTimedOut},
	} {
		step.req.Key = key
		got := c.do(step.req)
		if got.Status != step.want || got.Status == store.OK && (!got.WonNow || got.Item.CAS != before.CAS || got.Item.Flags != placeholder.UnreadFlags) {
			t.Errorf("step %d: %+v, want status %d", i, got, step.want)
		}
		if after := c.do(store.Request{Op: store.Peek, Key: key}).Item; after != before {
			t.Fatalf("step %d has changed %+v to %+v", i, before, after)
		}
	}
	for _, key := range keys {
		c.do(store.Request{Op: store.Get, Key: key})
	}
	c.fill(1000, 2000, valueSize)
	if s := c.SSDCounters(); s.Timeouts == 0 || s.Misses == 0 || s.Dropped == 0 || reads.Load() > 1 {
		t.Errorf("%d reads; %+v", reads.Load(), s)
	}
	c.awaitLog("does not keep up with reads")
	c.awaitLog("does not keep up with writes")
	resume()
	c.awaitValues(keys)
	written := c.SSDCounters().Written
	testutil.Eventually(t, "the SSD is written again", func() bool {
		c.fill(1000, 2000, valueSize)
		return c.SSDCounters().Written > written
	})
}

func TestUnneededReadsFreeTheirBuffers(t *testing.T) {
	c := newTestCache(t, 64<<20).start()
	c.fill(0, 50, 1_000_000)
	keys := c.onDisk(30)
	c.ssd.SetBuffers(8<<20+512<<10, 1<<20)
	reads, resume := c.stall()
	var tickets []*backend.Ticket
	for i, key := range keys {
		tickets = append(tickets, backend.NewTicket(func() {}))
		c.Execute(&store.Request{Op: store.Get, Key: key}, new(store.Result), tickets[i])
	}
	for _, disconnected := range tickets[1:] {
		disconnected.Discard()
	}
	deleted, _ := c.table.Locate(keys[0])
	c.do(store.Request{Op: store.Delete, Key: keys[0]})
	resume()
	for _, ticket := range tickets {
		testutil.Eventually(t, "every ticket is completed", ticket.Done)
	}
	c.Execute(&store.Request{Op: store.Get, Key: keys[0]}, new(store.Result), tickets[0])
	// Eight reads fit in the buffers. Those that were still queued may have been canceled before resume.
	if _, status := c.ssd.Acquire(deleted); status != store.SSDRead || reads.Load() > 8 {
		t.Errorf("the deleted value has status %d, after %d reads", status, reads.Load())
	}
	c.wantHits(0, 50, 1_000_000, 49)
}

func TestRestartsWasteNoSpace(t *testing.T) {
	t.Parallel()
	c := newTestCache(t, 32<<20).start()
	c.fill(0, 500, valueSize)
	for i := range 5 {
		c.stop()
		c.start().fill(500+20*i, 520+20*i, valueSize)
	}
	if s := c.SSDCounters(); s.UsedRegions > s.Bytes/2e6+1 {
		t.Errorf("%+v", s)
	}
}

func TestSSDOnFullDisk(t *testing.T) {
	testutil.Heavy(t)
	for _, space := range []int64{0, 15 << 20} {
		c := newTestCache(t, 1<<30)
		c.files.RegionSize = 1 << 20
		c.inject(func(op *disk.Op, start func(...*disk.Op)) {
			if op.Write && op.Offset+int64(len(op.Data)) > space {
				op.Done(syscall.ENOSPC)
			} else {
				start(op)
			}
		})
		c.start().fill(0, 3000, valueSize)
		c.awaitLog("cannot write to the SSD file")
		if n := c.hits(2500, 3000, valueSize); (n == 500) != (space > 0) || c.SSDCounters().WriteErrors > 40 {
			t.Errorf("with %d bytes: %d of the newest 500; %+v", space, n, c.SSDCounters())
		}
	}
}
