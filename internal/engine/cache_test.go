package engine

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A testCache is a cache with a cache file, a clock that the test moves, and optionally an SSD.
type testCache struct {
	*Local
	t       *testing.T
	config  Config
	files   ssd.Options
	logPath string
	time    atomic.Int64 // Unix ms
	fault   atomic.Pointer[diskFault]
	hang    atomic.Pointer[hang]
}

type diskFault func(op *disk.Op, start func(...*disk.Op))

// newTestCache returns one that is not open yet, with an SSD file of each size.
func newTestCache(t *testing.T, sizes ...int64) *testCache {
	dir := t.TempDir()
	c := &testCache{t: t, logPath: filepath.Join(dir, "log")}
	log, err := os.Create(c.logPath)
	c.must(err)
	c.time.Store(1_800_000_000_000)
	c.config = Config{Resolved: config.Settings{
		Memory: config.MinMemory, MaxItemSize: 1 << 20, RequestTimeout: time.Hour, Logger: lockcheck.Logger(slog.New(slog.NewTextHandler(log, nil))),
		Now: func() time.Time { return time.UnixMilli(c.time.Load()) }, Elapsed: func() time.Duration { return 0 },
	}.Resolve()}
	c.config.CacheFile, c.files.Timeout = filepath.Join(dir, "cache"), time.Hour
	for i, size := range sizes {
		c.files.Files = append(c.files.Files, ssd.File{Path: filepath.Join(dir, fmt.Sprint("values", i)), Size: size})
	}
	c.files.Intercept = func(path string, op *disk.Op, start func(...*disk.Op)) {
		if h := c.hang.Load(); h != nil && h.path == path {
			<-h.end
		}
		if f := c.fault.Load(); f != nil && *f != nil {
			(*f)(op, start)
		} else {
			start(op)
		}
	}
	t.Cleanup(func() {
		c.stop()
		log.Close()
	})
	return c
}

func (c *testCache) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *testCache) inject(f diskFault) { c.fault.Store(&f) }

// start opens c, after a clean stop if it is open.
func (c *testCache) start() *testCache {
	c.t.Helper()
	c.stop()
	l, err := OpenCache(c.config, c.files)
	c.must(err)
	c.Local = l
	c.Start()
	return c
}

func (c *testCache) stop() {
	c.t.Helper()
	if l := c.Local; l != nil {
		c.Local = nil
		c.must(l.Close())
	}
}

// crash leaves the cache file as it is now.
func (c *testCache) crash() {
	c.saved.file.Close()
	c.saved = nil
	c.stop()
}

func (c *testCache) do(req store.Request) store.Outcome {
	call := backend.Call{Request: req}
	call.Run(c.Engine, untilDone{})
	return call.Result.Outcome
}

func (c *testCache) awaitLog(text string) {
	c.t.Helper()
	testutil.Eventually(c.t, "the log says "+text, func() bool {
		log, _ := os.ReadFile(c.logPath)
		return strings.Contains(string(log), text)
	})
}

// noise is the source of values.
var noise = func() []byte {
	b := make([]byte, 2<<20)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}()

func keyOf(i int) []byte { return fmt.Append(nil, "key", i) }

// fill sets the keys from first up to end.
func (c *testCache) fill(first, end, size int) {
	c.t.Helper()
	for i := first; i < end; i++ {
		if got := c.do(store.Request{Op: store.Set, Key: keyOf(i), Value: noise[i:][:size]}).Status; got != store.OK {
			c.t.Fatalf("set %d: status %d", i, got)
		}
	}
}

// hits returns how many of the keys of fill exist, and checks their values.
func (c *testCache) hits(first, end, size int) (n int) {
	c.t.Helper()
	for i := first; i < end; i++ {
		if got := c.do(store.Request{Op: store.Get, Key: keyOf(i), NoBump: true}); bytes.Equal(got.Value, noise[i:][:size]) {
			n++
		} else if got.Status != store.NotFound {
			c.t.Fatalf("get %d: status %d with a wrong value", i, got.Status)
		}
	}
	return n
}

func (c *testCache) wantHits(first, end, size, want int) {
	c.t.Helper()
	if got := c.hits(first, end, size); got != want {
		c.t.Fatalf("%d hits among the keys from %d to %d, want %d; %+v", got, first, end, want, c.SSDCounters())
	}
}

func TestWarmRestartWithOtherLimits(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	c := newTestCache(t)
	c.config.Memory = 64 << 20
	var saved, loaded [2]int64
	c.config.SaveProgress = func(done, total int64) { saved = [2]int64{done, total} }
	c.config.Progress = func(done, total int64) { loaded = [2]int64{done, total} }
	c.start().fill(0, 30_000, 1000)
	c.fill(30_000, 30_001, 5000)
	c.start().wantHits(0, 30_000, 1000, 30_000)
	if saved[0] != saved[1] || saved[0] < 30e6 || loaded[0] < 30e6 || loaded[0] > loaded[1] {
		t.Errorf("progress ended at %v and %v", saved, loaded)
	}

	c.config.MaxItemSize = 2000
	c.start().wantHits(30_000, 30_001, 5000, 0)
	for _, refusing := range []bool{false, true} {
		c.config.Memory, c.config.NoEviction = map[bool]int64{false: 24 << 20, true: 16 << 20}[refusing], refusing
		n, allowed := c.start().hits(0, 30_000, 1000), c.arena.Limit()
		if refusing {
			allowed += allowed / 8
		}
		if n < 9000 || c.arena.Used() > allowed {
			t.Errorf("%d items in %d bytes, with a limit of %d", n, c.arena.Used(), c.arena.Limit())
		}
	}

	c.do(store.Request{Op: store.Flush, Expiry: c.Now() + 1000})
	c.stop()
	c.time.Add(1000)
	c.start().wantHits(0, 30_000, 1000, 0)
}

func TestWarmRestartWithManyItems(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	c := newTestCache(t).start()
	c.fill(0, 120_000, 1) // every index has several pages
	c.start().wantHits(0, 120_000, 1, 120_000)
}

func TestDamagedCacheFile(t *testing.T) {
	c := newTestCache(t).start()
	c.fill(0, 2000, 1000)
	if runtime.GOOS != "windows" { // which does not remove an open file
		c.must(os.Remove(c.config.CacheFile)) // the save creates it again
	}
	c.stop()
	intact, err := os.ReadFile(c.config.CacheFile)
	c.must(err)
	for _, at := range []int{16, 20, 30, 58, 63, 66, 75, len(intact) / 2, len(intact) - 1} {
		flipped := bytes.Clone(intact)
		flipped[at] ^= 0x40
		for _, content := range [][]byte{flipped, intact[:at]} {
			c.must(os.WriteFile(c.config.CacheFile, content, 0o600))
			if n := c.start().hits(0, 2000, 1000); n == 2000 || (n > 0) != (at > 100) {
				t.Errorf("%d items after damage at byte %d", n, at)
			}
			c.stop()
		}
	}
	c.awaitLog("the cache starts empty: the file is corrupt or truncated")
	c.awaitLog("the cache starts empty: the file is from a later release")
	c.awaitLog("restored only a part of the cache")
}

func TestWarmRestartWithOtherSSD(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	for name, change := range map[string]func(c *testCache){
		"removed": func(c *testCache) { c.must(os.Remove(c.files.Files[0].Path)) },
		"tiny":    func(c *testCache) { c.files.Files[0].Size = 1 << 20 },
		"unused":  func(c *testCache) { c.files.Files = nil },
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCache(t, 16<<20).start()
			c.fill(0, 600, 20_000)
			inMemory := 600 - c.SSDCounters().Values
			c.stop()
			change(c)
			if c.start(); c.Stats().Items != inMemory || inMemory == 600 {
				t.Errorf("%d items, and %d were in memory", c.Stats().Items, inMemory)
			}
			c.wantHits(0, 600, 20_000, int(inMemory))
			c.awaitLog("an SSD file is missing")
		})
	}
	t.Run("used by another run", func(t *testing.T) {
		c := newTestCache(t, 16<<20).start()
		c.fill(0, 10, 10)
		file := c.config.CacheFile
		c.config.CacheFile = ""
		c.start()
		c.config.CacheFile = file
		c.start().wantHits(0, 10, 10, 0)
		c.awaitLog("another run has used the SSD file")
	})
}

func TestInterruptedWarmStart(t *testing.T) {
	c := newTestCache(t, 16<<20).start()
	c.fill(0, 600, 20_000)
	dir, interrupted := filepath.Dir(c.config.CacheFile), t.TempDir()
	copyFiles := sync.OnceValue(func() error { return os.CopyFS(interrupted, os.DirFS(dir)) })
	c.config.Progress = func(_, _ int64) { copyFiles() }
	c.start().must(copyFiles())
	c.stop()
	c.config.CacheFile, c.files.Files[0].Path = filepath.Join(interrupted, "cache"), filepath.Join(interrupted, "values0")
	c.start().wantHits(0, 600, 20_000, 600)
	c.stop()
}

func TestCacheFilesAreExclusive(t *testing.T) {
	c := newTestCache(t, 1<<20).start()
	second := c.config
	for file, files := range map[string]ssd.Options{c.config.CacheFile: {}, "": c.files} {
		second.CacheFile = file
		if _, err := OpenCache(second, files); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("a second server: %v", err)
		}
	}
	c.stop()
	for _, path := range []string{c.logPath, c.files.Files[0].Path, t.TempDir()} {
		before, _ := os.ReadFile(path)
		second.CacheFile = path
		_, err := OpenCache(second, ssd.Options{})
		if after, _ := os.ReadFile(path); err == nil || !bytes.Equal(before, after) {
			t.Errorf("%s as the cache file: %v", path, err)
		}
	}
}
