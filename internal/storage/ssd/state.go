package ssd

import (
	"encoding/binary"
	"errors"
	"slices"

	"weensydb/internal/base/binread"
	"weensydb/internal/base/sys/disk"
)

// The state of a Store is a sequence of varints:
//
//	run, 0, number of files
//	for each file    region size, number of regions
//	  for each region  number, generation, sequence, filled, stored
//	  for each stream  the number of its region plus 1, or 0

// State returns what Restore needs, after Close.
func (s *Store) State() (state []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	add := func(numbers ...uint64) {
		for _, n := range numbers {
			state = binary.AppendUvarint(state, n)
		}
	}
	add(s.run, 0, uint64(len(s.files)))
	for _, f := range s.files {
		add(uint64(f.regionSize), uint64(len(f.regions)))
		for _, r := range f.regions {
			add(uint64(r.number), uint64(r.generation.Load()), r.sequence, uint64(r.filled), uint64(r.stored))
		}
		for _, w := range f.streams {
			if w.region == nil {
				add(0)
			} else {
				add(uint64(w.region.number) + 1)
			}
		}
	}
	return state
}

// A savedFile is a file of an earlier run.
type savedFile struct {
	size       int64 // only in the first format
	regionSize int
	regions    []*region // in the order of the file
	streams    [2]uint64 // as encoded
}

func (f *savedFile) decodeRegion(in *binread.Reader, number uint64) {
	r := &region{number: int(number % maxRegions)}
	r.generation.Store(uint32(in.Uvarint()))
	r.sequence = in.Uvarint()
	r.filled = int(min(in.Uvarint(), uint64(f.regionSize)))
	r.stored = int64(in.Uvarint())
	r.written = r.inUse()
	f.regions = append(f.regions, r)
}

func decodeRegionSize(in *binread.Reader) int {
	return int(min(max(in.Uvarint(), disk.DirectBlock), maxRegionSize))
}

func decodeFiles(in *binread.Reader) (files []*savedFile) {
	if layout := in.Bytes(in.Uvarint()); len(layout) > 0 {
		return decodeFirstFormat(&binread.Reader{Rest: layout}, in)
	}
	for n := in.Uvarint(); n > 0 && !in.Bad; n-- {
		f := &savedFile{regionSize: decodeRegionSize(in)}
		for n := in.Uvarint(); n > 0 && !in.Bad; n-- {
			f.decodeRegion(in, in.Uvarint())
		}
		f.streams = [...]uint64{in.Uvarint(), in.Uvarint()}
		files = append(files, f)
	}
	return files
}

// identify returns the position that f had in the saved run, or -1. The files of the first format
// have no position in their headers, and can be told apart only by their sizes.
func (f *file) identify(saved []*savedFile) int {
	sameSize := func(other *savedFile) bool { return other.size == f.lastSize }
	position := f.lastPosition
	if position < 0 {
		position = f.position
		inPlace := position < len(saved) && sameSize(saved[position])
		if i := slices.IndexFunc(saved, sameSize); i >= 0 && !inPlace {
			position = i
		}
	}
	if f.lastRun == 0 || position >= len(saved) {
		return -1
	}
	return position
}

// The errors of Restore.
var (
	ErrSuperseded = errors.New("another run has used the SSD file since the save")
	ErrMissing    = errors.New("an SSD file is missing, or its regions do not suit its new size")
)

// Restore takes over the regions of the run that state is from, and precedes all writes. The files
// may have another order and other sizes. ok reports whether that run's addresses are valid for Holds,
// which they can be even if some values are lost with ErrMissing.
func (s *Store) Restore(state []byte) (ok bool, err error) {
	in := binread.Reader{Rest: state}
	run := in.Uvarint()
	if slices.ContainsFunc(s.files, func(f *file) bool { return f.lastRun != 0 && f.lastRun != run }) {
		return false, ErrSuperseded
	}
	saved := decodeFiles(&in)
	if in.Bad {
		return false, ErrMissing
	}
	// Saved stubs also refer to the regions that are lost, so no new region may take their numbers.
	var reserved []*region
	for _, f := range saved {
		reserved = append(reserved, f.regions...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := s.match(saved)
	if !s.divide(kept, reserved) {
		s.divide(nil, nil)
		return false, ErrMissing
	}
	if slices.ContainsFunc(reserved, func(r *region) bool { return r.inUse() && r.file == nil }) {
		return true, ErrMissing
	}
	return true, nil
}

// match returns the saved file whose regions each file keeps.
func (s *Store) match(saved []*savedFile) map[*file]*savedFile {
	kept, taken := map[*file]*savedFile{}, map[int]bool{}
	for _, f := range s.files {
		i := f.identify(saved)
		if i < 0 || taken[i] {
			continue
		}
		taken[i] = true
		hasValues := slices.ContainsFunc(saved[i].regions, (*region).inUse)
		if hasValues && regionsIn(f.size, saved[i].regionSize) >= minRegions {
			kept[f] = saved[i]
		}
	}
	return kept
}
