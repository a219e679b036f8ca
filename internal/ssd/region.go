package ssd

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"weensydb/internal/binread"
	"weensydb/internal/chans"
	"weensydb/internal/counters"
	"weensydb/store"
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

// space tracks the regions.
type space struct {
	regions    []*region
	free       []*region // the last is used first
	parked     []*region // free, but the disk has no space for them
	parkedAt   int64     // tick
	sequence   uint64
	reclaimDue signal
}

// divide creates the regions. Consecutive ones are in different files, to spread the load.
func (s *Store) divide() {
	for start, found := int64(headerSize), true; found; start += int64(s.regionSize) {
		found = false
		for i, f := range s.files {
			if start+int64(s.regionSize) <= s.options.Files[i].Size {
				s.regions, found = append(s.regions, &region{number: len(s.regions), file: f, start: start}), true
			}
		}
	}
	s.free = slices.Clone(s.regions)
	slices.Reverse(s.free)
}

func (r *region) address(offset int) uint64 {
	return (uint64(r.generation.Load())<<regionBits|uint64(r.number))<<offsetBits | uint64(offset)
}

// locate returns the region and offset of a value, or nil if it has been reclaimed.
func (s *Store) locate(ref store.SSDRef) (*region, int) {
	number, offset := int(ref.Address>>offsetBits%maxRegions), int(ref.Address%maxRegionSize)
	if number < len(s.regions) && s.regions[number].address(offset) == ref.Address {
		return s.regions[number], offset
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

// allocate takes a free region.
func (s *Store) allocate() *region {
	r := s.free[len(s.free)-1]
	s.free = s.free[:len(s.free)-1]
	s.sequence++
	s.stats.RegionsAllocated++
	r.sequence, r.written = s.sequence, true
	chans.Signal(s.reclaimDue)
	return r
}

// release frees r, and with it any values that it still has.
func (s *Store) release(r *region) {
	r.generation.Store((r.generation.Load() + 1) % (1 << generationBits))
	r.sequence, r.filled, r.stored, r.values, r.bytes = 0, 0, 0, 0, 0
	if s.free = append(s.free, r); !r.written && len(s.parked) > 0 {
		s.park()
	}
	s.resumeWriters()
}

// parkTime is how long a Store does not try to grow its files after the disk was full.
const parkTime = time.Minute

// park confines the Store to the disk space that it has.
func (s *Store) park() {
	s.parkedAt = s.now
	s.free = slices.DeleteFunc(s.free, func(r *region) bool {
		if !r.written {
			s.parked = append(s.parked, r)
		}
		return !r.written
	})
}

func (s *Store) unpark() {
	if len(s.parked) > 0 && s.now-s.parkedAt > s.ticks(parkTime) {
		s.free, s.parked = append(s.parked, s.free...), nil
	}
}

// layout encodes what gives addresses their meaning.
func (s *Store) layout() []byte {
	b := binary.AppendUvarint(nil, uint64(s.regionSize))
	for _, f := range s.options.Files {
		b = binary.AppendUvarint(b, uint64(f.Size))
	}
	return b
}

// State returns what Restore needs, after Close. As varints: the run, the length of the layout, the
// layout, the generation, sequence, filled and stored bytes of each region, and for each stream the
// number of its region plus 1, or 0.
func (s *Store) State() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	layout := s.layout()
	b := append(binary.AppendUvarint(binary.AppendUvarint(nil, s.run), uint64(len(layout))), layout...)
	for _, r := range s.regions {
		for _, n := range [...]uint64{uint64(r.generation.Load()), r.sequence, uint64(r.filled), uint64(r.stored)} {
			b = binary.AppendUvarint(b, n)
		}
	}
	for _, w := range s.streams {
		b = binary.AppendUvarint(b, uint64(slices.Index(s.regions, w.region)+1))
	}
	return b
}

// Restore takes over the values of the run that state is from, and reports whether it could. It
// precedes all writes. superseded means that another run has used the files since.
func (s *Store) Restore(state []byte) (ok, superseded bool) {
	in := binread.Reader{Rest: state}
	run := in.Uvarint()
	ok = string(in.Bytes(in.Uvarint())) == string(s.layout())
	for _, f := range s.files {
		ok, superseded = ok && f.lastRun == run, superseded || f.lastRun != 0 && f.lastRun != run
	}
	if !ok {
		return false, superseded
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.regions {
		r.generation.Store(uint32(in.Uvarint()))
		r.sequence, r.filled, r.stored = in.Uvarint(), int(min(in.Uvarint(), uint64(s.regionSize))), int64(in.Uvarint())
		r.written, s.sequence = r.sequence != 0, max(s.sequence, r.sequence)
	}
	for i := range s.streams {
		if n := in.Uvarint() - 1; n < uint64(len(s.regions)) {
			s.streams[i].region = s.regions[n]
		}
	}
	s.free = slices.DeleteFunc(s.free, func(r *region) bool { return r.sequence != 0 })
	return true, false
}

// Stats returns the counters.
func (s *Store) Stats() *counters.SSD {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.stats
	for _, r := range s.regions {
		c.Values, c.Bytes, c.Fragmented = c.Values+r.values, c.Bytes+r.bytes, c.Fragmented+max(0, int64(r.filled)-r.bytes)
	}
	for _, f := range s.files {
		c.Queued += int64(f.reading + len(f.unstarted))
	}
	c.FreeRegions = int64(len(s.free) + len(s.parked))
	c.UsedRegions, c.Limit = int64(len(s.regions))-c.FreeRegions, int64(len(s.regions))*int64(s.regionSize)
	c.MinValue, c.WriteBuffer = max(s.options.MinValue, store.MinSSDValue), s.options.WriteBuffer
	return &c
}
