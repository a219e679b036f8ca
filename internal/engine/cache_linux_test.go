package engine

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"weensydb/internal/base/sys/heaplimit"
	"weensydb/internal/testutil"
)

// TestCacheMovesThroughTmpfs checks that no item is in the arena and in the file at once.
func TestCacheMovesThroughTmpfs(t *testing.T) {
	dir, err := os.MkdirTemp("/dev/shm", "weensydb")
	if err != nil || os.Getpagesize() > 8<<10 {
		testutil.Lacks(t, "/dev/shm, and small pages")
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	c, before := newTestCache(t), heaplimit.External()
	c.config.Memory, c.config.CacheFile = 32<<20, filepath.Join(dir, "cache")
	c.start().fill(0, 100, 150_000) // every stripe's first item is large
	c.fill(100, 5000, 1000)
	if !c.saved.file.InMemory() {
		testutil.Lacks(t, "tmpfs at /dev/shm")
	}
	fileBytes := func() int64 {
		var stat syscall.Stat_t
		syscall.Stat(c.config.CacheFile, &stat)
		return stat.Blocks * 512
	}
	arena := c.arena
	limit := arena.Resident() + 2<<20
	c.saved.settings.SaveProgress = func(_, _ int64) {
		if sum := arena.Resident() + fileBytes(); sum > limit {
			t.Errorf("the arena and the file take %d bytes, more than %d", sum, limit)
		}
	}
	var interrupted []byte
	c.config.Progress = func(done, total int64) {
		if left := fileBytes(); left > total-done+256<<10 {
			t.Errorf("the file takes %d bytes when %d of %d are loaded", left, done, total)
		}
		if interrupted == nil {
			interrupted, _ = os.ReadFile(c.config.CacheFile)
		}
	}
	c.start().wantHits(0, 100, 150_000, 100)
	c.wantHits(100, 5000, 1000, 4900)

	c.crash()
	c.config.Progress = nil
	c.must(os.WriteFile(c.config.CacheFile, interrupted, 0o600))
	c.start().wantHits(100, 5000, 1000, 0)
	c.awaitLog("the previous run did not stop cleanly")
	if c.stop(); heaplimit.External() != before {
		t.Errorf("%d bytes are still reported to heaplimit", heaplimit.External()-before)
	}
}
