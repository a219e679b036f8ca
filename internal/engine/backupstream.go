package engine

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
)

// streamTimeout is how long the reader of a backupStream may take no block while
// it holds up a write, the end of a lease or another snapshot.
const streamTimeout = 5 * time.Second

var errSlowBackup = errors.New("the backup was cancelled: the disk is full, and a slow reader was blocking other requests")

// A backupStream is a snapshot that goes straight to its reader, because the disk
// has no space for it. The reader must close it.
type backupStream struct {
	*io.PipeReader
	pipe     *io.PipeWriter
	position uint64 // valid once the reader has seen io.EOF
}

func newBackupStream() *backupStream {
	b := new(backupStream)
	b.PipeReader, b.pipe = io.Pipe()
	return b
}

// stream starts a backupStream, after any snapshot in progress.
func (s *snapshotter) stream() *backupStream {
	b := newBackupStream()
	s.queuedStreams.Add(1)
	go func() {
		defer s.queuedStreams.Add(-1)
		select {
		case s.streams <- b:
		case <-s.quit:
			b.pipe.CloseWithError(errs.ErrClosed)
		}
	}()
	return b
}

// produce takes the snapshot of b.
func (s *snapshotter) produce(b *backupStream) {
	awaited := func() bool { return len(s.wanted) > 0 || s.queuedStreams.Load() > 0 }
	s.engine.produce(b, s.quit, awaited, func(to io.Writer, capture CaptureFunc) error {
		return s.log.StreamSnapshot(to, func(block func([]byte) error) (uint64, []byte, error) {
			image, err := capture(block)
			return image.Position, image.AppendTo(nil), err
		})
	})
}

// A CaptureFunc passes the blocks of a snapshot to its argument.
type CaptureFunc func(block func([]byte) error) (store.Image, error)

// StreamBackup sends t a backup without using the disk. write calls the CaptureFunc and encodes
// its blocks as a backup. StreamBackup returns when it has finished with the Table; quit cancels it.
func (e *Engine) StreamBackup(t backend.Transfer, quit <-chan struct{}, write func(io.Writer, CaptureFunc) error) {
	b := newBackupStream()
	var sending sync.WaitGroup
	sending.Go(func() { e.sendStream(t, b) })
	e.produce(b, quit, func() bool { return e.captures.Load() > 1 }, write)
	sending.Wait()
}

// produce fills b. awaited reports whether another snapshot waits for this one.
func (e *Engine) produce(b *backupStream, quit <-chan struct{}, awaited func() bool, write func(io.Writer, CaptureFunc) error) {
	var progress atomic.Bool
	var supervisor sync.WaitGroup
	done := make(chan struct{})
	defer supervisor.Wait()
	defer close(done)
	supervisor.Go(func() { e.supervise(b, &progress, awaited, quit, done) })
	b.pipe.CloseWithError(write(b.pipe, func(block func([]byte) error) (store.Image, error) {
		image, _, err := e.captureAside(noLog{diskFull: true}, 1, func(raw []byte) error {
			progress.Store(true)
			return block(raw)
		})
		b.position = image.Position
		return image, err
	}))
}

// snapshotBlocks reports whether a request or the end of a lease waits for the snapshot's buffer.
func (e *Engine) snapshotBlocks() bool {
	sink := e.sink.Load()
	if sink == nil {
		return false
	}
	overdue := e.table.LocksDue() <= e.elapsed()
	return sink.hasWaiters() || overdue && !sink.hasRoom()
}

// supervise cancels b on quit, or after streamTimeout.
func (e *Engine) supervise(b *backupStream, progress *atomic.Bool, awaited func() bool, quit, done <-chan struct{}) {
	for tick := time.Tick(streamTimeout); ; {
		select {
		case <-done:
			return
		case <-quit:
			b.pipe.CloseWithError(errs.ErrClosed)
			return
		case <-tick:
			if !progress.Swap(false) && (e.snapshotBlocks() || awaited()) {
				e.logger.Warn(errSlowBackup.Error())
				b.pipe.CloseWithError(errSlowBackup)
				return
			}
		}
	}
}
