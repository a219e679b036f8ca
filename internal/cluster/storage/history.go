package storage

import (
	"cmp"
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// A History is a snapshot and the entries after it. It can be read several times.
type History struct {
	Checkpoint group.Checkpoint
	Last       uint64 // the last entry
	Now        int64  // in Unix milliseconds; must be 0 for a Table that will follow the log

	Progress func(done, total int64) // of the snapshot; may be nil
	OnEntry  func(*pb.Entry) error   // is called after each has been applied; may be nil

	storage  *Storage
	snapshot *wal.Snapshot
}

// OpenHistory opens the newest snapshot, or returns wal.ErrNoSnapshot. The caller closes the History.
func (s *Storage) OpenHistory(last uint64) (*History, error) {
	snapshot, c, err := s.OpenSnapshot()
	if err != nil {
		return nil, err
	}
	return &History{Checkpoint: c, Last: last, storage: s, snapshot: snapshot}, nil
}

// Close closes the snapshot.
func (h *History) Close() { h.snapshot.Close() } // it was only read

// Read fills an empty Table. The error is raft.ErrCompacted if a newer snapshot has replaced the entries.
func (h *History) Read(t *store.Table) (group.Cursor, error) {
	cursor := h.Checkpoint.Start()
	if err := engine.LoadTable(t, h.Checkpoint.Image, h.snapshot, h.Progress); err != nil {
		return cursor, err
	}
	for cursor.Index < h.Last {
		entries, err := h.storage.Entries(cursor.Index+1, h.Last+1, group.RoundBytes)
		if err != nil {
			return cursor, cmp.Or(h.storage.Err(), err)
		}
		for _, entry := range entries {
			if err = cursor.Apply(t, entry); h.OnEntry != nil {
				err = errors.Join(err, h.OnEntry(entry))
			}
			if err != nil {
				return cursor, err
			}
		}
	}
	return cursor, nil
}

// Recover reads the History into an empty Engine.
func (h *History) Recover(e *engine.Engine) (cursor group.Cursor, err error) {
	err = e.Recover(func() (err error) {
		cursor, err = h.Read(e.Table())
		return err
	})
	return cursor, err
}

// RecoverCurrent is Recover by engine.Engine.RecoverCurrent. Items expire by the logged clock or by Now.
func (h *History) RecoverCurrent(e *engine.Engine) (cursor group.Cursor, err error) {
	err = e.RecoverCurrent(h.Now, func(t *store.Table) (err error) {
		cursor, err = h.Read(t)
		return err
	})
	return cursor, err
}
