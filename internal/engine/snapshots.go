package engine

import (
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/errs"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/wal"
)

// A snapshotter takes snapshots: when somebody asks for one, when the log has
// grown or has filled the disk, after a Shrinkage, and at a stop. One is taken at a time; who asks
// meanwhile shares the next.
type snapshotter struct {
	engine      *Engine
	log         *wal.Log
	dir         wal.FS
	logger      *slog.Logger
	segmentSize int64 // bytes
	stats       SnapshotStats

	// grown is nil unless the log is in memory. Such a log must not wait for the next tick, because it grows
	// faster than one on a disk, and because virtual time stands still while a test writes.
	grown <-chan struct{}

	wanted  chan struct{} // holds one token
	quit    chan struct{}
	running sync.WaitGroup
	sending sync.WaitGroup // of backups

	streams       chan *backupStream
	queuedStreams atomic.Int32

	mu       lockcheck.Mutex // guards the rest
	requests []snapshotRequest
	stopped  bool
}

// A snapshotRequest holds the arguments of snapshotter.request.
type snapshotRequest struct {
	forBackup bool
	done      func(*BackupFile, error)
}

const (
	// snapshotPause is how often it looks whether the log has grown.
	snapshotPause = time.Second

	// snapshotRetry is how long it waits after one has failed, unless asked.
	snapshotRetry = time.Minute

	// leastLog is how many segments the log has at least before it is cut.
	leastLog = 4
)

func newSnapshotter(e *Engine, log *wal.Log, dir wal.FS, segmentSize int64) *snapshotter {
	return &snapshotter{
		engine: e, log: log, dir: dir, logger: e.logger, segmentSize: segmentSize,
		wanted: make(chan struct{}, 1), quit: make(chan struct{}), streams: make(chan *backupStream),
	}
}

// start begins to look at the log.
func (s *snapshotter) start() {
	s.running.Go(func() {
		tick := s.engine.pace.Tick(snapshotPause)
		var pause time.Time // no attempt by itself before
		for {
			select {
			case <-s.quit:
				return
			case b := <-s.streams:
				s.produce(b)
				continue
			case <-s.wanted:
				if s.spare() {
					continue
				}
			case <-s.grown:
				if !s.due() {
					continue
				}
			case now := <-tick:
				s.saveHold()
				if !s.due() || now.Before(pause) {
					continue
				}
			}
			if err := s.take(1); err != nil {
				pause = time.Now().Add(snapshotRetry)
			}
		}
	})
}

func (s *snapshotter) saveHold() {
	if err := s.engine.hold.Save(s.dir); err != nil {
		s.logger.Warn("cannot store the position of the archiver", "err", err)
	}
}

// due reports whether a snapshot would free space, or the log has become longer than the snapshot: a
// start would read as much again.
func (s *snapshotter) due() bool {
	since := s.log.SinceSnapshot() // first, so that the Shrinkage covers all of it
	shrunk := s.engine.Shrinkage()
	return shrunk.Due || s.log.Cramped() || s.outgrown(since-shrunk.Log)
}

// outgrown reports whether so many bytes of log make a snapshot due.
func (s *snapshotter) outgrown(log int64) bool {
	newest, _ := s.log.NewestSnapshot()
	return log > max(leastLog*s.segmentSize, newest.Size)
}

// request has one taken of what there is now, and done called, from another
// goroutine. Only a request for a backup gets a file.
func (s *snapshotter) request(forBackup bool, done func(*BackupFile, error)) {
	s.mu.Lock()
	stopped := s.stopped
	if !stopped {
		s.requests = append(s.requests, snapshotRequest{forBackup, done})
	}
	s.mu.Unlock()
	if stopped {
		done(nil, errs.ErrClosed)
		return
	}
	chans.Signal(s.wanted)
}

// spare answers the requests without a snapshot, if they are all for backups, and the files may be the only copy
// of lost data. It reports whether it has.
func (s *snapshotter) spare() bool {
	if !s.engine.Shrinkage().Recent || s.log.Cramped() {
		return false
	}
	s.mu.Lock()
	requests := s.requests
	explicit := slices.ContainsFunc(requests, func(r snapshotRequest) bool { return !r.forBackup })
	if !explicit {
		s.requests = nil
	}
	s.mu.Unlock()
	if explicit {
		return false
	}
	for _, r := range requests {
		r.done(s.writeAside())
	}
	return true
}

// take takes one, with a number of goroutines that compress and write, and tells
// who has asked for it before.
func (s *snapshotter) take(workers int) error {
	s.mu.Lock()
	requests := s.requests
	s.requests = nil
	s.mu.Unlock()
	began := time.Now()
	err := s.snapshot(workers)
	s.stats.Record(time.Since(began), err)
	if err != nil {
		s.logger.Warn("cannot take a snapshot; the write-ahead log is not truncated", "err", err)
	}
	for _, r := range requests {
		if r.forBackup && err == nil {
			r.done(s.openNewest())
		} else {
			r.done(nil, err)
		}
	}
	return err
}

func (s *snapshotter) snapshot(workers int) error {
	began := time.Now()
	w, err := s.log.CreateSnapshot()
	if err != nil {
		return err
	}
	image, items, err := s.engine.CaptureBeside(s.log, workers, w.Block)
	if err != nil {
		w.Abort()
		return err
	}
	if err := w.Commit(image.Position, image.AppendTo(nil)); err != nil {
		return err
	}
	s.engine.NotePublished()
	info, _ := s.log.NewestSnapshot()
	s.logger.Info("snapshot taken", "position", info.Position, "items", items, "bytes", info.Size, "took", time.Since(began).Round(time.Millisecond).String())
	return nil
}

// stop ends it, after a last snapshot if a start would have to read much of the
// log without. Nothing changes any more.
func (s *snapshotter) stop() {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	close(s.quit)
	s.running.Wait()
	s.saveHold()
	s.spare()
	s.sending.Wait()
	newest, _ := s.log.NewestSnapshot()
	s.mu.Lock()
	asked := len(s.requests) > 0
	s.mu.Unlock()
	shrunk := s.engine.Shrinkage()
	log := s.log.SinceSnapshot() - shrunk.Log
	long := log > newest.Size/stopShare && !shrunk.Recent
	// Short runs end before the first call of due, and must not let the log grow without bound. After a
	// loss, the log that the next recovery excuses can stay.
	overdue := shrunk.Due || s.outgrown(log-mostSmallLog)
	reopens := s.grown == nil
	if s.log.Err() == nil && (asked || reopens && (long || overdue)) {
		s.take(runtime.GOMAXPROCS(0))
	}
}

// stopShare: at a stop a log is left that is at most this part of the snapshot,
// since to write all for a few changes would take longer than to read them.
const stopShare = 8
