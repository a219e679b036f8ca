package engine

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/base/sys/disk"
)

// TakeSnapshot writes a snapshot to the directory. If ctx ends first, the snapshot may
// still be written.
func (l *Local) TakeSnapshot(ctx context.Context) error {
	_, err := l.awaitSnapshot(ctx, false)
	return err
}

// awaitSnapshot is snapshotter.request for a goroutine.
func (l *Local) awaitSnapshot(ctx context.Context, forBackup bool) (*BackupFile, error) {
	switch {
	case l.Calls.Stopped():
		return nil, errs.ErrClosed
	case l.wal == nil:
		return nil, errs.ErrNoLog
	}
	type result struct {
		file *BackupFile
		err  error
	}
	done := make(chan result, 1)
	l.wal.snapshots.request(forBackup, func(file *BackupFile, err error) { done <- result{file, err} })
	select {
	case r := <-done:
		return r.file, r.err
	case <-ctx.Done():
		go func() { l.wal.snapshots.close((<-done).file) }()
		return nil, ctx.Err()
	}
}

// Backup writes a backup to the disk and copies it to w. On a full disk it is written to w only.
func (l *Local) Backup(ctx context.Context, w io.Writer) error {
	put := func(piece []byte) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		_, err := w.Write(piece)
		return err
	}
	file, err := l.awaitSnapshot(ctx, true)
	switch {
	case disk.IsFull(err):
		b := l.wal.snapshots.stream()
		defer b.Close()
		defer context.AfterFunc(ctx, func() { b.pipe.CloseWithError(ctx.Err()) })()
		return copyPieces(b, put)
	case err != nil:
		return err
	}
	return errors.Join(copyPieces(file, put), file.Close())
}

// exactly reads a file of a size. One that was truncated gives an error.
func exactly(file io.ReaderAt, size int64) io.Reader {
	return &exactReader{io.LimitedReader{R: io.NewSectionReader(file, 0, size), N: size}}
}

type exactReader struct{ io.LimitedReader }

func (r *exactReader) Read(b []byte) (int, error) {
	n, err := r.LimitedReader.Read(b)
	if err == io.EOF && r.N > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// copyPieces passes all of source to put. A piece is put's until it is called again.
func copyPieces(source io.Reader, put func(piece []byte) error) error {
	var pieces [2][16 << 10]byte
	for i := 0; ; {
		n, err := source.Read(pieces[i][:])
		if n > 0 {
			if err := put(pieces[i][:n]); err != nil {
				return err
			}
			i = 1 - i
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// transfer starts a snapshot for a client.
func (s *snapshotter) transfer(t backend.Transfer) {
	s.request(t.WithBytes, func(file *BackupFile, err error) {
		switch {
		case t.WithBytes && disk.IsFull(err):
			s.sending.Go(func() { s.engine.sendStream(t, s.stream()) })
		case err != nil:
			FailBackup(t, err)
		case t.WithBytes:
			t.Announce(file.Position, file.Size)
			s.sending.Go(func() {
				defer s.close(file)
				Transmit(t, file)
			})
		default:
			newest, _ := s.log.NewestSnapshot()
			t.Announce(newest.Position, newest.Size)
		}
	})
}

// sendStream sends a backup without using the disk. One that fits in a buffer is
// announced as usual; for a larger one, position and size are announced as 0,
// if the client has allowed that. Any other client would take it for an empty file.
func (e *Engine) sendStream(t backend.Transfer, b *backupStream) {
	defer b.Close()
	limit := 0
	if e.buffering.CompareAndSwap(false, true) {
		defer e.buffering.Store(false)
		limit = int(e.maxUnsynced)
	}
	head, err := io.ReadAll(io.LimitReader(b, int64(limit)+1))
	switch {
	case err != nil:
		FailBackup(t, err)
		return
	case len(head) <= limit:
		t.Announce(b.position, int64(len(head)))
	case t.Unsized:
		t.Announce(0, 0)
	default:
		t.Fail(`SERVER_ERROR no snapshot: the disk is full; use "backup stream"`)
		return
	}
	Transmit(t, io.MultiReader(bytes.NewReader(head), b))
}

// Transmit sends the bytes of a backup that has been announced.
func Transmit(t backend.Transfer, source io.Reader) {
	err := copyPieces(source, func(piece []byte) error {
		if !t.Put(piece) {
			return errGone
		}
		return nil
	})
	if err != nil {
		t.Fail("SERVER_ERROR the backup is cut short") // the connection is closed
		return
	}
	t.Done()
}

// oneLine makes a reply of an error.
func oneLine(err error) string { return strings.NewReplacer("\r", " ", "\n", " ").Replace(err.Error()) }

// errGone: the client of a backup has gone.
var errGone = errors.New("the client disconnected")

// close closes a file, which may be nil.
func (s *snapshotter) close(file *BackupFile) {
	if file == nil {
		return
	}
	if err := file.Close(); err != nil {
		s.logger.Warn("cannot close a snapshot", "err", err)
	}
}
