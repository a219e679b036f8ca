package storage

import (
	"sync/atomic"

	"weensydb/internal/engine"
	"weensydb/internal/storage/wal"
)

// A heldLog translates Options.Hold, which has a position of the group, for the wal.Log.
type heldLog struct {
	hold  *engine.ArchiverHold
	after atomic.Uint64 // a position of the wal.Log; 0, which holds all, until the first snapshot
}

func (h *heldLog) need() wal.Need {
	need := h.hold.Need()
	need.After = h.after.Load()
	return need
}

// locateHold precedes a snapshot. After a failed read, the hold stays at its earlier place.
func (s *Storage) locateHold(stream uint64) {
	need := s.held.hold.Need()
	if need.Limit == 0 {
		return
	}
	if start, _, err := s.seekSegment(stream, need.After); err == nil {
		s.held.after.Store(max(start, 1) - 1)
	}
}

// SaveHold is engine.ArchiverHold.Save for Options.Hold.
func (s *Storage) SaveHold() error { return s.held.hold.Save(s.dir) }
