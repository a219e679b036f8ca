package ssd

import (
	"errors"
	"math"
	"os"
)

// The reasons for which a value is not written, apart from a timeout.
var (
	errNoRegions = errors.New("the disk is full")
	errTooLarge  = errors.New("a region has at most 64 MiB and a quarter of its file, and keeps its size across a warm restart")
)

// place chooses the file for a new record, among those that respond. In order of preference, the file
//
//  1. has space in its current region,
//  2. has the largest share of free regions,
//  3. has such space, but the writer must wait for its disk, or
//  4. can free a region at the lowest cost.
func (s *Store) place(size int) (*file, error) {
	var emptiest, backlogged *file
	full, err := make([]*file, 0, 8), errTooLarge
	for _, f := range s.files {
		w := &f.streams[spillStream]
		if size > f.regionSize {
			continue
		}
		if f.writes.overdue || f.writes.slow && s.backlogged(w, size) {
			err = os.ErrDeadlineExceeded
			continue
		}
		if w.batchFits(size) {
			return f, nil
		}
		if s.seal(w); !w.regionFits(size) {
			w.region = nil
		}
		switch {
		case w.region == nil && len(f.free) < minFree:
			full = append(full, f)
		case s.backlogged(w, size):
			backlogged = f
		case w.region != nil:
			return f, nil
		case emptiest == nil || f.freeShare() > emptiest.freeShare():
			emptiest = f
		}
	}
	switch {
	case emptiest != nil:
		return emptiest, nil
	case backlogged != nil:
		return backlogged, nil
	case len(full) > 0:
		return cheapestToReclaim(full)
	}
	return nil, err
}

func (f *file) freeShare() float64 { return float64(len(f.free)) / float64(len(f.regions)) }

// cheapestToReclaim returns a file that can be compacted, or else the one with the oldest region.
func cheapestToReclaim(full []*file) (cheapest *file, err error) {
	oldest, err := uint64(math.MaxUint64), errNoRegions
	for _, f := range full {
		switch r, compact := f.victim(); {
		case len(f.regions)-len(f.parked) < minFree:
		case compact && f.reads.overdue:
			err = os.ErrDeadlineExceeded
		case compact:
			return f, nil
		case r != nil && r.sequence < oldest:
			cheapest, oldest = f, r.sequence
		case cheapest == nil: // all its regions are being written
			cheapest = f
		}
	}
	if cheapest == nil {
		return nil, err
	}
	return cheapest, nil
}
