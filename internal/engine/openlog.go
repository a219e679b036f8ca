package engine

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"

	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// OpenLog opens the log of a single node, and recovers its data into an empty Engine from create.
func OpenLog(o wal.Options, create func() *Engine) (*Engine, *wal.Log, error) {
	o.InAppendix = store.BeginsWithNote
	e := create()
	log, err := e.replayAll(o)
	if OverLimit(err) {
		e.Free()
		e = create()
		log, err = e.replayCurrent(o)
	}
	if err != nil {
		e.Free()
		return nil, nil, err
	}
	e.NoteReplayed(log.SinceSnapshot())
	return e, log, nil
}

// replayAll recovers the Table while the log is being opened.
func (e *Engine) replayAll(o wal.Options) (log *wal.Log, err error) {
	progress := o.Progress // the Log keeps OnSnapshot, which must not keep the Replayer through o
	o.OnSnapshot = func(s *wal.Snapshot) error {
		image, err := store.ParseImage(s.Meta)
		if err != nil {
			return err
		}
		if err := LoadTable(e.table, image, s, progress); err != nil {
			return err
		}
		e.NoteLoaded()
		return nil
	}
	var replayed, observeAt int64 // bytes
	replayer := e.table.NewReplayer(runtime.GOMAXPROCS(0))
	o.Buffer = replayer.Buffer
	o.OnRecord = func(r wal.Record) error {
		if err := checkKind(r); err != nil {
			return err
		}
		if replayed += int64(len(r.Payload)); replayed > observeAt {
			observeAt = replayed + leastLoss // a longer interval could hide the peak before a loss
			e.NoteReplayed(replayed)
		}
		return replayer.Replay(r.Position, r.Payload)
	}
	err = e.Recover(func() (err error) {
		log, err = wal.Open(o)
		return cmp.Or(err, replayer.Close())
	})
	if err != nil && log != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, err
}

func checkKind(r wal.Record) error {
	if r.Stream != 0 || r.Kind != store.RecordKind {
		return fmt.Errorf("unknown record kind %d in stream %d", r.Kind, r.Stream)
	}
	return nil
}

// replayCurrent recovers the Table after it has opened the log, which then stays the same for each reading.
func (e *Engine) replayCurrent(o wal.Options) (*wal.Log, error) {
	o.OnRecord = checkKind
	log, err := wal.Open(o)
	if err != nil {
		return nil, err
	}
	err = e.RecoverCurrent(max(e.Present(), log.SavedTime()), func(t *store.Table) error { return readLog(t, log, o.Progress) })
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

// readLog passes the newest snapshot of an open log, and the records after it, to t.
func readLog(t *store.Table, log *wal.Log, progress func(done, total int64)) error {
	position, err := loadNewest(t, log, progress)
	if err != nil {
		return err
	}
	report := newProgress(progress, log.SinceSnapshot())
	var replayErr error
	err = log.NewReader(position + 1).Read(func(r wal.Record, _ uint64) bool {
		replayErr = t.Replay(r.Position, r.Payload)
		report(len(r.Payload))
		return replayErr == nil
	})
	return cmp.Or(replayErr, err)
}

// loadNewest loads the newest snapshot, if there is one, and returns its position.
func loadNewest(t *store.Table, log *wal.Log, progress func(done, total int64)) (position uint64, err error) {
	s, err := log.OpenSnapshot()
	if errors.Is(err, wal.ErrNoSnapshot) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer s.Close() // it is only read
	image, err := store.ParseImage(s.Meta)
	if err != nil {
		return 0, err
	}
	return s.Position, LoadTable(t, image, s, progress)
}
