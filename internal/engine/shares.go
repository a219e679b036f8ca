package engine

import (
	"cmp"

	"weensydb/internal/backend/config"
	"weensydb/internal/storage/store"
)

// shares are the parts of a memory limit, in bytes.
type shares struct {
	limit             int64 // as Stats reports it
	arena, buffers    int64
	ssdRead, ssdWrite int64

	// maxRequest is not lowered for ProcessMemory, so every transaction of earlier releases still fits.
	maxRequest int64
}

// A divider holds the settings that the shares depend on.
type divider struct {
	maxItemSize int64
	forItems    bool  // a limit is memory for items; see Config.ItemMemory
	bounded     bool  // with forItems, the process stays within ProcessMemory
	ssdWrite    int64 // the configured write buffer; 0 without an SSD
}

// maxSSDRead bounds the read buffers of the SSD.
const maxSSDRead = 256 << 20

// divide returns the shares of a limit.
func (d divider) divide(limit int64) shares {
	s, total := shares{limit: limit}, limit
	if d.forItems {
		total, s.limit = config.MemoryFor(limit, d.maxItemSize)
	}
	s.arena = config.ItemsMemory(total, d.maxItemSize)
	s.buffers = total - s.arena
	s.maxRequest = s.buffers
	if d.ssdWrite > 0 {
		s.ssdRead = min(s.limit/16, maxSSDRead)
		s.ssdWrite = min(s.limit/32, d.ssdWrite)
	}
	if !d.forItems {
		s.arena -= s.ssdRead + s.ssdWrite
	}
	if !d.forItems || !d.bounded {
		return s
	}
	s.buffers = min(s.buffers, boundedBuffers(s.limit, d.maxItemSize))
	if s.limit < minBounded {
		return s
	}
	// Items get their limit, unless the rest would then exceed ProcessMemory.
	overhead := minRuntime + (s.limit-minBounded)/20 // garbage and retained pages grow with the limit
	others := s.buffers + s.ssdRead + s.ssdWrite + overhead
	s.arena = min(s.arena, ProcessMemory(s.limit, d.maxItemSize)-others)
	return s
}

// minBounded is the smallest memory for items to which ProcessMemory applies. A smaller cache
// would lose too large a part of its items.
const minBounded = 64 << 20

// minRuntime is what a small cache needs for the Go runtime, garbage, sessions and retained pages.
// It includes page 0 of the arena, which would otherwise cost another 2 MiB extent.
const minRuntime = 14<<20 + store.PageSize

// ProcessMemory returns the memory that a cache with Config.ItemMemory and Config.Dedicated stays within.
// Containers for memcached commonly have a fifth more than its -m. Larger items add up to four times their size.
// Each SSD file can exceed it by as much again.
func ProcessMemory(items, maxItemSize int64) int64 {
	const usualItem = 1 << 20
	total := items + max(items/5, 16<<20)
	if maxItemSize <= usualItem {
		return total
	}
	moreBuffers := boundedBuffers(items, maxItemSize) - boundedBuffers(items, usualItem)
	moreReserve := maxItemSize - usualItem
	return total + min(moreBuffers+moreReserve, 4*maxItemSize)
}

// boundedBuffers returns the most that the connections get within ProcessMemory.
func boundedBuffers(items, maxItemSize int64) int64 { return max(items/16, 4*maxItemSize) }

// divider returns the divider of c, and the limit to divide.
func (c *Config) divider(cache bool) (d divider, limit int64) {
	d = divider{maxItemSize: c.MaxItemSize, forItems: c.ItemMemory != 0, bounded: cache && c.Dedicated}
	if c.ssd != nil {
		d.ssdWrite = c.ssd.Stats().WriteBuffer
	}
	return d, cmp.Or(c.ItemMemory, c.Memory)
}
