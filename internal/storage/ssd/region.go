package ssd

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
)

// An address has a region's generation, its number, and an offset in it.
const (
	generationBits = 18
	regionBits     = 20
	offsetBits     = 26
)

// A region is the unit in which space is allocated and reclaimed.
type region struct {
	number     int
	file       *file
	start      int64         // in the file
	generation atomic.Uint32 // changes when it is reclaimed, which invalidates its addresses

	sequence uint64   // orders the regions in use by age; 0: it is not in use
	filled   int      // bytes in sealed batches
	batches  []*batch // not yet written
	written  bool     // it has disk space
	stored   int64    // bytes of all values that were put in it
	values   int64    // that stubs refer to
	bytes    int64    // of those
}

func (r *region) inUse() bool { return r.sequence != 0 }

// space tracks the regions of a file.
type space struct {
	regionSize int
	regions    []*region
	free       []*region // the last is used first
	parked     []*region // free, but the disk has no space for them
	parkedAt   int64     // tick
	reclaimDue signal
}

// divide creates the regions. A file in kept continues with its saved regions, as far as they lie within
// it, and with their size. New regions avoid the numbers of reserved. It reports false if there are too many.
func (s *Store) divide(kept map[*file]*savedFile, reserved []*region) bool {
	taken := map[int]bool{}
	for _, r := range reserved {
		taken[r.number] = true
	}
	s.regions = nil
	next := 0
	for _, f := range s.files {
		saved := cmp.Or(kept[f], &savedFile{regionSize: s.options.regionSize(f.size, s.options.MaxItemSize)})
		count := regionsIn(f.size, saved.regionSize)
		regions := slices.Clone(saved.regions[:min(count, len(saved.regions))])
		for ; len(regions) < count; next++ {
			if next == maxRegions {
				return false
			}
			if !taken[next] {
				regions = append(regions, &region{number: next})
			}
		}
		s.install(f, saved, regions)
	}
	return true
}

// install makes regions those of f.
func (s *Store) install(f *file, saved *savedFile, regions []*region) {
	f.regionSize, f.regions = saved.regionSize, regions
	f.free, f.streams = nil, [2]stream{}
	for i, r := range slices.Backward(regions) {
		r.file = f
		r.start = headerSize + int64(i)*int64(f.regionSize)
		if missing := r.number + 1 - len(s.regions); missing > 0 {
			s.regions = append(s.regions, make([]*region, missing)...)
		}
		s.regions[r.number] = r
		s.sequence = max(s.sequence, r.sequence)
		if !r.inUse() {
			f.free = append(f.free, r)
		} else if w := slices.Index(saved.streams[:], uint64(r.number)+1); w >= 0 {
			f.streams[w].region = r
		}
	}
}

func (r *region) address(offset int) uint64 {
	return (uint64(r.generation.Load())<<regionBits|uint64(r.number))<<offsetBits | uint64(offset)
}

// locate returns the region and offset of a value, or nil if it has been reclaimed.
func (s *Store) locate(ref store.SSDRef) (*region, int) {
	number, offset := int(ref.Address>>offsetBits%maxRegions), int(ref.Address%maxRegionSize)
	if number >= len(s.regions) {
		return nil, 0
	}
	if r := s.regions[number]; r != nil && r.address(offset) == ref.Address {
		return r, offset
	}
	return nil, 0
}

// Holds implements store.SSD.
func (s *Store) Holds(ref store.SSDRef) bool {
	r, _ := s.locate(ref)
	return r != nil
}

// Count implements store.SSD.
func (s *Store) Count(ref store.SSDRef, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r, _ := s.locate(ref); r != nil {
		r.values, r.bytes = r.values+int64(n), r.bytes+int64(n)*int64(ref.Length)
	}
}

// allocate takes a free region of f.
func (s *Store) allocate(f *file) *region {
	r := f.free[len(f.free)-1]
	f.free = f.free[:len(f.free)-1]
	s.sequence++
	s.stats.RegionsAllocated++
	r.sequence, r.written = s.sequence, true
	chans.Signal(f.reclaimDue)
	return r
}

// release frees r, and with it any values that it still has.
func (s *Store) release(r *region) {
	f := r.file
	r.generation.Store((r.generation.Load() + 1) % (1 << generationBits))
	r.sequence, r.filled, r.stored, r.values, r.bytes = 0, 0, 0, 0, 0
	if f.free = append(f.free, r); !r.written && len(f.parked) > 0 {
		s.park(f)
	}
	s.resumeWriters()
}

// releaseUnwritten frees the regions that f has not finished writing, so that the next run does not
// report their values as corrupt.
func (s *Store) releaseUnwritten(f *file) {
	s.mu.Lock()
	defer s.unlock()
	for _, r := range f.regions {
		if len(r.batches) > 0 {
			s.release(r)
		}
	}
}

// parkTime is how long a Store does not try to grow a file after its disk was full.
const parkTime = time.Minute

// park confines f to the disk space that it has.
func (s *Store) park(f *file) {
	f.parkedAt = s.now
	f.free = slices.DeleteFunc(f.free, func(r *region) bool {
		if !r.written {
			f.parked = append(f.parked, r)
		}
		return !r.written
	})
}

func (s *Store) unpark(f *file) {
	if len(f.parked) > 0 && s.now-f.parkedAt > s.ticks(parkTime) {
		f.free, f.parked = append(f.parked, f.free...), nil
	}
}

// Stats returns the counters.
func (s *Store) Stats() *Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.stats
	for _, f := range s.files {
		for _, r := range f.regions {
			c.Values, c.Bytes, c.Fragmented = c.Values+r.values, c.Bytes+r.bytes, c.Fragmented+max(0, int64(r.filled)-r.bytes)
		}
		free := len(f.free) + len(f.parked)
		c.FreeRegions += int64(free)
		c.UsedRegions += int64(len(f.regions) - free)
		c.Limit += int64(len(f.regions)) * int64(f.regionSize)
		c.Queued += int64(f.reads.len() + f.writes.len())
	}
	c.MinValue = max(s.options.MinValue, store.MinSSDValue)
	c.WriteBuffer = cmp.Or(s.writeLimit, s.options.WriteBuffer)
	return &c
}
