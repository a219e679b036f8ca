package engine

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/heaplimit"
	"weensydb/internal/engine/cachefile"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
)

// OpenCache returns a Local without a log, with the items that the last run has saved. It sets the Logger and
// MaxItemSize of files itself.
func OpenCache(c Config, files ssd.Options) (l *Local, err error) {
	var saved *savedCache
	if c.CacheFile != "" {
		saved = &savedCache{settings: &c.Settings}
		if saved.file, err = cachefile.Open(c.CacheFile); err != nil {
			return nil, err
		}
		defer func() {
			if err != nil {
				saved.file.Close()
			}
		}()
	}
	if len(files.Files) > 0 {
		files.Logger, files.MaxItemSize = c.Logger, c.MaxItemSize
		if c.ssd, err = ssd.Open(files); err != nil {
			return nil, err
		}
	}
	l = newLocal(New(c, nil), nil)
	if c.ssd != nil {
		c.ssd.Start(l.table)
	}
	if saved != nil {
		saved.Engine = l.Engine
		saved.restore(c.NoEviction)
		if err := saved.file.Invalidate(); err != nil {
			return nil, errors.Join(fmt.Errorf("cannot mark the cache file as in use: %w", err), l.Close())
		}
	}
	if l.saved = saved; c.ssd != nil {
		if err := c.ssd.Claim(); err != nil {
			return nil, errors.Join(err, l.Close())
		}
	}
	return l, nil
}

// closeCache is the last step of Close.
func (l *Local) closeCache() (err error) {
	if l.ssd != nil {
		close(l.closing)
		l.diskQueries.Wait()
		err = l.ssd.Close()
	}
	if l.saved == nil {
		return err
	}
	if failure := l.saved.save(); failure != nil {
		err = errors.Join(err, fmt.Errorf("cannot save the cache, so the next start is cold: %w", failure), l.saved.file.Abort())
	}
	return errors.Join(err, l.saved.file.Close())
}

// A savedCache connects an Engine to its cache file.
type savedCache struct {
	*Engine
	settings *config.Settings
	file     *cachefile.File
}

// workers returns how many goroutines save or load. Their blocks, which can hold the largest item
// and grow by copying, take the share of the connections' buffers.
func (c *savedCache) workers() int {
	affordable := c.buffers.Limit() / (2*c.maxItemSize + 1<<20)
	return min(runtime.GOMAXPROCS(0), 8, int(max(affordable, 1)))
}

// A fileMemory reports the memory of a file on tmpfs to heaplimit. It is safe for concurrent use.
type fileMemory struct {
	file  *cachefile.File
	bytes atomic.Int64
}

func (m *fileMemory) grow(n int64) {
	if m.file.InMemory() {
		m.bytes.Add(n)
		heaplimit.Grow(n)
	}
}

func (m *fileMemory) shrink(n int64) {
	if m.file.InMemory() {
		m.bytes.Add(-n)
		heaplimit.Shrink(n)
	}
}

func (m *fileMemory) close() { m.shrink(m.bytes.Load()) }

// restore loads what it can, and logs the outcome. A cache that does not evict may exceed its limit by an
// eighth: items can be packed less densely than before, and earlier releases gave them more memory.
func (c *savedCache) restore(noEviction bool) {
	if limit := c.arena.Limit(); noEviction {
		c.arena.SetLimit(limit + limit/8)
		defer c.arena.SetLimit(limit)
	}
	err := c.file.Unusable
	if err == nil {
		err = c.load()
	}
	switch logger, items := c.logger.With("file", c.settings.CacheFile), c.table.Stats().Items; {
	case err == nil:
		logger.Info("restored the cache", "items", items)
	case err == cachefile.ErrNew:
		logger.Info("the cache starts empty: " + err.Error())
	case items == 0:
		logger.Warn("the cache starts empty: " + err.Error())
	default:
		logger.Warn("restored only a part of the cache: "+err.Error(), "items", items)
	}
}

func (c *savedCache) load() (partial error) {
	cache := store.Cache{Table: c.table}
	if err := c.file.Read(cachefile.TableState, 1, func(state []byte) error { return cache.Resume(state, c.Present()) }); err != nil {
		return err
	}
	var withStubs bool
	if err := c.file.Read(cachefile.SSDState, 1, func(state []byte) error {
		partial = ssd.ErrMissing
		if c.ssd != nil {
			withStubs, partial = c.ssd.Restore(state)
		}
		return nil
	}); err != nil {
		return err
	}
	if partial == ssd.ErrSuperseded {
		return partial
	}
	advance := newProgress(c.settings.Progress, c.file.Size())
	memory := fileMemory{file: c.file}
	memory.grow(c.file.Size())
	defer memory.close()
	load := func(block []byte) error {
		defer advance(len(block))
		memory.shrink(int64(len(block)))
		return cache.Load(block, func() {
			writable := make(chan struct{})
			c.ssd.WhenWritable(func() { close(writable) })
			<-writable
		})
	}
	// The stubs come first: until then, the SSD takes its regions for empty.
	if withStubs {
		partial = cmp.Or(c.file.Read(cachefile.Stubs, c.workers(), load), partial)
	}
	if err := c.file.Read(cachefile.Items, c.workers(), load); err != nil {
		return err
	}
	return partial
}

func (c *savedCache) save() error {
	if err := c.file.Begin(); err != nil {
		return err
	}
	cache, stats := store.Cache{Table: c.table}, c.table.Stats()
	c.logger.Info("saving the cache", "file", c.settings.CacheFile, "items", stats.Items)
	states := [...][]byte{cachefile.TableState: cache.State(c.Present()), cachefile.SSDState: nil}
	if c.ssd != nil {
		states[cachefile.SSDState] = c.ssd.State()
	}
	for section, state := range states {
		if err := c.file.Write(cachefile.Section(section), 1, func(int) error { return c.file.Append(state) }); err != nil {
			return err
		}
	}
	advance := newProgress(c.settings.SaveProgress, stats.Live)
	memory, workers := fileMemory{file: c.file}, c.workers()
	defer memory.close()
	write := func(block []byte, saved int) error {
		defer advance(saved)
		memory.grow(int64(len(block)))
		return c.file.Append(block)
	}
	for _, section := range [...]cachefile.Section{cachefile.Stubs, cachefile.Items} {
		part := func(worker int) error { return cache.Drain(section == cachefile.Stubs, worker, workers, write) }
		if err := c.file.Write(section, workers, part); err != nil {
			return err
		}
	}
	return c.file.Commit()
}

// newProgress returns a function, safe for concurrent use, that adds to the work that is done. show may be nil.
func newProgress(show func(done, total int64), total int64) func(n int) {
	var mu sync.Mutex
	var done int64
	return func(n int) {
		mu.Lock()
		defer mu.Unlock()
		if done += int64(n); show != nil {
			show(done, total)
		}
	}
}
