package cluster

import (
	"cmp"
	"context"
	"errors"
	"io"

	"weensydb/internal/backend"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
)

// Snapshot takes a snapshot for a client, and sends it in the format of a single node. If it is
// not sent, its purpose is to free disk space, so the other members take one too.
func (l roundLog) Snapshot(t backend.Transfer) {
	w, term := l.worker, l.worker.term
	w.backups.Go(func() {
		if t.Part != 0 {
			if err := l.sendPart(term, t); err != nil {
				engine.FailBackup(t, err)
			}
			return
		}
		if t.WithBytes && w.engine.Shrinkage().Recent && !w.node.storage.Full() {
			l.sendAside(term, t)
			return
		}
		others := make(chan error, 1)
		if t.WithBytes {
			others <- nil
		} else {
			w.backups.Go(func() { others <- w.node.snapshots.requestOfOthers(term) })
		}
		// The term ends the wait, because a Load waits for this goroutine, and the next snapshot for that Load.
		err := w.node.awaitSnapshot(term, replica.ErrNotLeader)
		switch err = cmp.Or(err, <-others); {
		case errors.Is(err, replica.ErrNotLeader):
			engine.FailBackup(t, err)
		case t.WithBytes && w.storedCatalog() != nil:
			engine.FailBackup(t, errShardsEnabled)
		case t.WithBytes && disk.IsFull(err):
			l.stream(term, t)
		case err != nil:
			engine.FailBackup(t, err)
		default:
			l.sendNewest(t)
		}
	})
}

var errShardsEnabled = errors.New("shards were enabled meanwhile; try again")

// sendAside sends a backup that replaces no files, because those may be the only copy of lost data.
func (l roundLog) sendAside(term context.Context, t backend.Transfer) {
	w := l.worker
	capture := func(block func([]byte) error) (store.Image, error) {
		w.node.snapshotWaiters.Add(1)
		defer w.node.snapshotWaiters.Add(-1)
		image, _, err := w.engine.Capture(1, func(raw []byte) error { return cmp.Or(term.Err(), block(raw)) })
		return image, err
	}
	file, err := w.node.storage.WriteBackup(l.committed(term, capture))
	if err == nil {
		defer file.Close()
	}
	switch {
	case w.storedCatalog() != nil:
		engine.FailBackup(t, errShardsEnabled)
	case disk.IsFull(err):
		l.stream(term, t)
	case err != nil:
		engine.FailBackup(t, err)
	default:
		engine.SendBackup(t, file.Position, file.Size, file)
	}
}

func (l roundLog) sendNewest(t backend.Transfer) {
	backup, err := l.worker.node.storage.OpenBackup()
	if err != nil {
		engine.FailBackup(t, err)
		return
	}
	defer backup.Close()
	engine.SendBackup(t, backup.Position, backup.Size, backup)
}

// stream sends a backup past a full disk. It gets its footer only when all of it is committed.
func (l roundLog) stream(term context.Context, t backend.Transfer) {
	l.worker.engine.StreamBackup(t, term.Done(), func(to io.Writer, capture engine.CaptureFunc) error {
		return l.worker.node.storage.StreamBackup(to, l.committed(term, capture))
	})
}

// committed returns the argument of storage.Storage.StreamBackup.
func (l roundLog) committed(term context.Context, capture engine.CaptureFunc) func(func([]byte) error) (store.Image, uint64, error) {
	return func(block func([]byte) error) (store.Image, uint64, error) {
		image, err := capture(block)
		nextID := l.UnusedID()
		if !l.awaitCommit(term) {
			err = replica.ErrNotLeader
		}
		return image, nextID, err
	}
}

// awaitCommit reports whether all that is appended commits in this term.
func (l roundLog) awaitCommit(term context.Context) bool {
	committed := make(chan struct{})
	l.WhenStable(l.Barrier(0), func() { close(committed) })
	select {
	case <-committed:
	case <-term.Done():
	}
	return term.Err() == nil // the round may be one of a later term
}
