package engine

import (
	"fmt"
	"testing"

	"weensydb/internal/backend/config"
	"weensydb/internal/storage/store"
)

func TestSharesStayWithinLimit(t *testing.T) {
	const mib = 1 << 20
	for _, limit := range []int64{16 * mib, 64 * mib, 256 * mib, 1 << 30, 64 << 30} {
		for _, item := range []int64{1 << 10, mib, 2 * mib, limit / 8} {
			for _, write := range []int64{0, 4 * mib, 64 * mib} {
				d := divider{maxItemSize: min(item, 512*mib), bounded: true, ssdWrite: write}
				s := d.divide(limit)
				if sum := s.arena + s.buffers + s.ssdRead + s.ssdWrite; sum != limit || s.arena < 2*d.maxItemSize {
					t.Errorf("%+v divides %d into %+v", d, limit, s)
				}
				d.forItems = true
				s = d.divide(limit)
				sum := s.arena + s.buffers + s.ssdRead + s.ssdWrite
				exceeds := limit >= minBounded && sum+minRuntime > ProcessMemory(limit, d.maxItemSize)
				if s.limit != limit || exceeds || s.arena < limit*3/4 {
					t.Errorf("%+v divides %d into %+v", d, limit, s)
				}
				total, _ := config.MemoryFor(limit, d.maxItemSize)
				if released := total - config.ItemsMemory(total, d.maxItemSize); s.maxRequest != released {
					t.Errorf("%+v allows a request %d bytes of %d", d, s.maxRequest, released)
				}
				if write == 0 && limit >= 256*mib && item <= 2*mib && s.arena != limit+d.maxItemSize {
					t.Errorf("%+v leaves items only %d of %d bytes", d, s.arena, limit)
				}
			}
		}
	}
}

func TestSetMemoryWithSSD(t *testing.T) {
	c := newTestCache(t, 1<<20)
	var resized int64
	c.config.Resized = func(limit int64) { resized = limit }
	c.start().SetMemory(64 << 20)
	if stated := c.Stats().Limit; stated != 64<<20 || resized != stated || c.arena.Limit() != 50<<20 {
		t.Errorf("Stats has the limit %d, Resized %d, and the arena %d", stated, resized, c.arena.Limit())
	}
}

func TestFullCacheWithoutEvictionIsRestoredWhole(t *testing.T) {
	c := newTestCache(t)
	c.config.NoEviction, c.config.Memory = true, config.MinMemory+config.MinMemory/32
	c.start()
	var res store.Result
	for i := 0; res.Status == store.OK; i++ {
		c.Execute(&store.Request{Op: store.Set, Key: fmt.Append(nil, i), Value: make([]byte, 1000)}, &res, nil)
	}
	saved := c.Stats().Items
	c.config.Memory = config.MinMemory
	if restored := c.start().Stats().Items; restored != saved || c.Stats().Limit != config.MinMemory {
		t.Errorf("%d items of %d, with the limit %d", restored, saved, c.Stats().Limit)
	}
}
