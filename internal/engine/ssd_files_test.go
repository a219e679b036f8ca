package engine

import (
	"bytes"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A hang blocks whoever starts an operation on a file, as io_submit does on a saturated device.
type hang struct {
	path string
	end  chan struct{}
}

func (c *testCache) hangFile(i int) (resume func()) {
	h := &hang{c.files.Files[i].Path, make(chan struct{})}
	c.hang.Store(h)
	resume = sync.OnceFunc(func() { close(h.end) })
	c.t.Cleanup(resume)
	return resume
}

// keysIn returns the keys below end whose values are in a file. It restarts c.
func (c *testCache) keysIn(file, end int) (keys [][]byte) {
	c.start()
	content, err := os.ReadFile(c.files.Files[file].Path)
	c.must(err)
	records := map[string]bool{}
	for _, record := range bytes.Split(content, []byte("key"))[1:] {
		for digits := range 5 {
			records["key"+string(record[:digits+8])] = true
		}
	}
	for i := range end {
		if _, ok := c.table.Locate(keyOf(i)); ok && records[string(keyOf(i))+string(noise[i:][:8])] {
			keys = append(keys, keyOf(i))
		}
	}
	if len(keys) == 0 {
		c.t.Fatal("the file has no values")
	}
	return keys
}

// awaitValues reads keys until each has been a hit. With a short timeout, a healthy disk can cause misses.
func (c *testCache) awaitValues(keys [][]byte) {
	c.t.Helper()
	for _, key := range keys {
		testutil.Eventually(c.t, string(key)+" is a hit", func() bool {
			return c.do(store.Request{Op: store.Get, Key: key, NoBump: true}).Status == store.OK
		})
	}
}

// The timeout is an hour, so the test ends only if nothing waits for the hung disk.
func TestHungDiskDoesNotAffectAnother(t *testing.T) {
	t.Parallel()
	const size = 100_000
	c := newTestCache(t, 16<<20, 32<<20)
	c.files.RegionSize = 1 << 20
	c.start().fill(0, 200, size)
	hung, healthy := c.keysIn(0, 200), c.keysIn(1, 200)
	resume := c.hangFile(0)
	var ends []func()
	for _, key := range hung { // more than the read buffers hold
		ref, _ := c.table.Locate(key)
		end, _ := c.ssd.Fetch([]store.SSDRef{ref}, func() {})
		ends = append(ends, end)
	}
	c.fill(200, 280, size)
	for _, key := range healthy {
		if got := c.do(store.Request{Op: store.Get, Key: key, NoBump: true}).Status; got != store.OK {
			t.Fatalf("%s: status %d", key, got)
		}
	}
	for _, end := range ends {
		end()
	}
	resume()
	c.wantHits(0, 280, size, 280)
}

func TestFullFileIsUsedBesideHungDisk(t *testing.T) {
	t.Parallel()
	c := newTestCache(t, 64<<20, 4<<20)
	c.files.Timeout = 20 * time.Millisecond
	c.start().hangFile(0)
	next := 0
	testutil.Eventually(t, "the healthy file is reused", func() bool {
		c.fill(next, next+100, valueSize)
		next += 100
		return c.SSDCounters().RegionsEvicted > 0
	})
}

// The timeout is an hour, as if the disk were slow but did respond.
func TestListingDoesNotDelayTheSave(t *testing.T) {
	t.Parallel()
	c := newTestCache(t, 16<<20).start()
	c.fill(0, 120, 100_000)
	c.config.Memory *= 2 // Otherwise the load may spill a value, which is then listed from the write buffer.
	c.start()
	reads, resume := c.stall()
	q, listed := &backend.Query{Kind: backend.Page}, backend.NewTicket(resume)
	for c.Query(q, listed) {
	}
	testutil.Eventually(t, "the listing reads", func() bool { return reads.Load() > 0 })
	if c.stop(); q.Err != errs.ErrClosed {
		t.Errorf("the incomplete page has the error %v", q.Err)
	}
}

func TestLargeItemsOnSSD(t *testing.T) {
	t.Parallel()
	const size, items = 10_000_000, 5
	c := newTestCache(t, 1<<20, 128<<20) // the first file cannot hold any
	c.config.Memory, c.config.MaxItemSize = 80<<20, 10<<20
	c.files.RegionSize, c.files.WriteBuffer = 1<<20, 1<<20
	c.start()
	value := slices.Repeat(noise, 6)
	for i := range items {
		c.do(store.Request{Op: store.Set, Key: keyOf(i), Value: value[i:][:size]})
	}
	for i := range items {
		if got := c.do(store.Request{Op: store.Get, Key: keyOf(i)}); !bytes.Equal(got.Value, value[i:][:size]) {
			t.Errorf("item %d: status %d", i, got.Status)
		}
	}
	if s := c.SSDCounters(); s.Hits == 0 {
		t.Errorf("%+v", s)
	}
}

func TestWarmRestartWithChangedSSDFiles(t *testing.T) {
	testutil.SoakOnly(t) // see TestWarmRestartWithOtherSSD
	t.Parallel()
	const items, size = 160, 100_000
	c := newTestCache(t, 16<<20, 16<<20)
	files := c.files.Files
	restart := func(with ...ssd.File) {
		c.files.Files = with
		c.start()
	}
	c.start().fill(0, items, size)
	c.stop()
	spare := files[0].Path + ".moved"
	c.must(os.Rename(files[0].Path, spare))
	c.must(os.Rename(files[1].Path, files[0].Path))
	c.must(os.Rename(spare, files[1].Path))
	c.start().wantHits(0, items, size, items)

	limit := c.SSDCounters().Limit
	files[0].Size *= 2
	added := ssd.File{Path: spare, Size: 8 << 20}
	restart(added, files[1], files[0])
	c.fill(items, 2*items, size)
	c.wantHits(0, 2*items, size, 2*items)
	if got := c.SSDCounters().Limit; got < limit+20<<20 {
		t.Errorf("the capacity has grown from %d to %d bytes", limit, got)
	}

	// The new file must not be taken for the lost one.
	remaining := 2*items - len(c.keysIn(1, 2*items))
	c.stop()
	c.must(os.Remove(files[1].Path))
	c.start().wantHits(0, 2*items, size, remaining)
	c.awaitLog("an SSD file is missing")

	files[0].Size = 5 << 20
	restart(added, files[1], files[0])
	if n := int(c.Stats().Items); n >= remaining || c.hits(0, 2*items, size) != n || c.SSDCounters().Corrupt > 0 {
		t.Errorf("%d of %d items after a file has shrunk; %+v", n, remaining, c.SSDCounters())
	}
}

func TestPreallocatedFiles(t *testing.T) {
	t.Parallel()
	c := newTestCache(t, 16<<20)
	for _, path := range []string{c.config.CacheFile, c.files.Files[0].Path} {
		c.must(os.WriteFile(path, make([]byte, 1<<20), 0o600))
		c.must(os.Truncate(path, 20<<20))
	}
	c.start().fill(0, 120, 100_000)
	c.awaitLog("the cache starts empty: the file is new")
	c.start().wantHits(0, 120, 100_000, 120)
}
