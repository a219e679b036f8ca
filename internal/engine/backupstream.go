package engine

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"weensydb/client"
)

// streamTimeout is how long the reader of a backupStream may take no block while
// it holds up a write or another snapshot.
const streamTimeout = 5 * time.Second

var errSlowBackup = errors.New("the backup was cancelled: the disk is full, and a slow reader was blocking other requests")

// A backupStream is a snapshot that goes straight to its reader, because the disk
// has no space for it. The reader must close it.
type backupStream struct {
	*io.PipeReader
	pipe     *io.PipeWriter
	position uint64 // valid once the reader has seen io.EOF
}

// stream starts a backupStream, after any snapshot in progress.
func (s *snapshotter) stream() *backupStream {
	b := new(backupStream)
	b.PipeReader, b.pipe = io.Pipe()
	s.queuedStreams.Add(1)
	go func() {
		defer s.queuedStreams.Add(-1)
		select {
		case s.streams <- b:
		case <-s.quit:
			b.pipe.CloseWithError(client.ErrClosed)
		}
	}()
	return b
}

// produce takes the snapshot of b.
func (s *snapshotter) produce(b *backupStream) {
	var progress atomic.Bool
	done := make(chan struct{})
	defer close(done)
	s.running.Go(func() { s.supervise(b, &progress, done) })
	b.pipe.CloseWithError(s.log.StreamSnapshot(b.pipe, func(write func([]byte) error) (uint64, []byte, error) {
		image, _, err := s.engine.Capture(1, func(block []byte) error {
			progress.Store(true)
			return write(block)
		})
		b.position = image.Position
		return image.Position, image.AppendTo(nil), err
	}))
}

// supervise cancels b when the database closes, or after streamTimeout.
func (s *snapshotter) supervise(b *backupStream, progress *atomic.Bool, done <-chan struct{}) {
	for tick := time.Tick(streamTimeout); ; {
		select {
		case <-done:
			return
		case <-s.quit:
			b.pipe.CloseWithError(client.ErrClosed)
			return
		case <-tick:
			if !progress.Swap(false) && s.contended() {
				s.logger.Warn(errSlowBackup.Error())
				b.pipe.CloseWithError(errSlowBackup)
				return
			}
		}
	}
}

// contended reports whether anything waits for the snapshot in progress.
func (s *snapshotter) contended() bool {
	sink := s.engine.sink.Load()
	return sink != nil && sink.hasWaiters() || len(s.wanted) > 0 || s.queuedStreams.Load() > 0
}
