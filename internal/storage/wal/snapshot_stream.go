package wal

import (
	"errors"
	"fmt"
	"io"
)

// StreamSnapshot writes a snapshot to a stream instead of the directory, and so
// needs no disk space. The Log keeps all its files. produce passes the blocks to
// its argument, one call at a time, and returns what SnapshotWriter.Commit takes.
//
// The snapshot is completed when the Log is durable up to its position, or is
// waiting for disk space to become so.
func (l *Log) StreamSnapshot(to io.Writer, produce func(block func(raw []byte) error) (position uint64, meta []byte, err error)) error {
	w := l.newSnapshotWriter()
	w.file = &sequentialFile{to, w.header.encode()}
	position, meta, err := produce(w.Block)
	if err != nil {
		return err
	}
	if err := l.Sync(position); err != nil && !l.canRetry(err) {
		return err
	}
	_, err = w.finish(position, meta)
	return err
}

// A Producer passes the blocks of a backup to its argument, one call at a time.
type Producer func(block func(raw []byte) error) (position, ids uint64, meta []byte, err error)

// StreamBackup is StreamSnapshot for state whose identity and numbers are not the Log's, as in a member of a
// cluster. It writes version 1 or 4, and claims the position and the IDs that produce returns.
func (l *Log) StreamBackup(identity uint64, to io.Writer, produce Producer) error {
	w := l.newSnapshotWriter()
	w.header = snapshotHeader{identity: identity, salt: w.header.salt}
	w.file = &sequentialFile{to, w.header.encode()}
	position, ids, meta, err := produce(w.Block)
	if err == nil {
		_, err = w.finishWith(footer{position: position, positions: position, ids: ids}, meta)
	}
	return err
}

// snapshotFile is what a SnapshotWriter needs of a File.
type snapshotFile interface {
	io.WriterAt
	io.Closer
	Sync() error
}

// sequentialFile is a snapshotFile for writes that come in order. The header can change until the first block.
type sequentialFile struct {
	io.Writer
	header []byte // nil once it has been written
}

var errHeaderSent = errors.New("stable: the version of a streamed snapshot cannot change after its first block")

func (f *sequentialFile) WriteAt(b []byte, at int64) (int, error) {
	switch {
	case at == 0 && f.header == nil:
		return 0, errHeaderSent
	case at == 0:
		return copy(f.header, b), nil
	case f.header != nil:
		if _, err := f.Write(f.header); err != nil {
			return 0, err
		}
		f.header = nil
	}
	return f.Write(b)
}

func (*sequentialFile) Sync() error  { return nil }
func (*sequentialFile) Close() error { return nil }

// LimitSnapshot returns a reader of the snapshot at the front of source. It ends
// after the footer, or after an invalid header, without reading further. A block
// of more than maxBlock bytes is refused before its payload is read. All other
// checks are left to ReadSnapshot or RestoreTo.
func LimitSnapshot(source io.Reader, maxBlock int64) io.Reader {
	return &snapshotLimiter{source: source, maxBlock: maxBlock, next: snapshotHeaderSize}
}

type snapshotLimiter struct {
	source   io.Reader
	maxBlock int64
	at, next int64  // offsets of the next byte and of the next block
	header   []byte // read from source, and not returned yet
	end      error  // returned when next is reached
}

func (r *snapshotLimiter) Read(b []byte) (n int, err error) {
	if r.at == r.next && r.end == nil {
		r.end = r.nextBlock()
	}
	switch {
	case r.at == r.next:
		return 0, r.end
	case len(r.header) > 0:
		n = copy(b, r.header)
		r.header = r.header[n:]
	default:
		n, err = r.source.Read(b[:min(int64(len(b)), r.next-r.at)])
	}
	r.at += int64(n)
	return n, err
}

// nextBlock reads a header. It returns io.EOF if no block follows this one.
func (r *snapshotLimiter) nextBlock() error {
	b := make([]byte, blockHeaderSize)
	if _, err := io.ReadFull(r.source, b); err != nil {
		return err
	}
	h, _, ok := parseBlockHeader(b)
	if !ok {
		r.header, r.next = b, r.next+blockHeaderSize
		return io.EOF
	}
	if int64(h.raw) > r.maxBlock {
		return &blockError{r.at, fmt.Sprintf("block %d has %d bytes, more than the limit of %d", h.number, h.raw, r.maxBlock)}
	}
	r.header, r.next = b, r.next+h.size()
	if h.flags == blockIsFooter {
		return io.EOF
	}
	return nil
}
