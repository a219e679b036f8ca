package wal

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
)

// blockReader reads blocks, one behind the other. Several goroutines take turns:
// while one reads, the others check and decompress what they have read. In a file,
// only the headers are read in turn.
type blockReader struct {
	source io.Reader
	file   *io.SectionReader // the source, if that is a file; nil for a stream
	salt   uint64

	barrier int64 // The block at this offset is read only when all earlier ones have been visited.

	at       int64 // offset in the file
	number   uint64
	previous uint32 // checksum of the last header
	raw      uint64
	metaAt   int64
	meta     []byte
	footer   *footer
	done     bool // the footer was read, or there is nothing to go on with
}

// run reads all, with a goroutine for each visitor, and gives each block of the caller
// to one of them. A visitor may be nil.
func (r *blockReader) run(visitors []func(raw []byte) error) error {
	turn := make(chan struct{}, 1)
	workers, ctx := errgroup.WithContext(context.Background())
	for _, f := range visitors {
		workers.Go(func() error { return r.work(turn, ctx.Done(), f) })
	}
	if err := workers.Wait(); err != nil || r.done {
		return err
	}
	r.barrier = 0
	return r.run(visitors)
}

// work is one of the goroutines. Who has put something in turn reads.
func (r *blockReader) work(turn chan struct{}, stop <-chan struct{}, f func(raw []byte) error) error {
	var stored bytes.Buffer
	var buffer []byte
	for {
		select {
		case <-stop:
			return nil
		case turn <- struct{}{}:
		}
		at := r.at
		h, more, err := r.next(&stored)
		<-turn
		if err != nil || !more {
			return err
		}
		payload := stored.Bytes()
		if r.file != nil {
			stored.Grow(int(h.stored))
			payload = stored.AvailableBuffer()[:h.stored]
			if n, err := r.file.ReadAt(payload, at+blockHeaderSize); n < len(payload) {
				return short(err, at, h.number)
			}
		}
		raw, ok := h.unpack(buffer, payload)
		if !ok {
			return &blockError{at, fmt.Sprintf("block %d is corrupt", h.number)}
		}
		if h.flags == blockCompressed {
			buffer = raw
		}
		if f == nil {
			continue
		}
		if err := f(raw); err != nil {
			return fmt.Errorf("block %d of the snapshot: %w", h.number, err)
		}
	}
}

// next reads a block of the caller. more is false at the barrier, or if there are none: then meta and
// footer were read.
func (r *blockReader) next(stored *bytes.Buffer) (h blockHeader, more bool, err error) {
	for !r.done && r.at != r.barrier {
		at := r.at
		if h, err = r.take(stored); err != nil {
			r.done = true
			return h, false, err
		}
		if r.isData(&h) {
			r.raw += uint64(h.raw)
			return h, true, nil
		}
		payload, ok := h.unpack(nil, stored.Bytes())
		switch {
		case !ok:
			err = &blockError{at, fmt.Sprintf("block %d is corrupt", h.number)}
		case h.flags == blockIsMeta && r.meta == nil:
			r.metaAt, r.meta = at, append([]byte{}, payload...)
		case h.flags == blockIsFooter && r.meta != nil:
			err = r.end(at, &h, payload)
		default:
			err = &blockError{at, fmt.Sprintf("block %d has an unexpected type", h.number)}
		}
		if err != nil {
			r.done = true
			return h, false, err
		}
	}
	return h, false, nil
}

// isData reports whether the next block is one of the caller.
func (r *blockReader) isData(h *blockHeader) bool {
	return h.flags&^blockCompressed == 0 && r.meta == nil
}

// take reads a block as it is stored. Its payload was not checked yet. In a file it skips
// the payload of the caller's blocks.
func (r *blockReader) take(stored *bytes.Buffer) (h blockHeader, err error) {
	var b [blockHeaderSize]byte
	if _, err := io.ReadFull(r.source, b[:]); err != nil {
		return h, short(err, r.at, r.number)
	}
	h, sum, ok := parseBlockHeader(b[:])
	switch {
	case !ok:
		return h, &blockError{r.at, fmt.Sprintf("the header of block %d is not valid", r.number)}
	case h.salt != r.salt || h.number != r.number || h.previous != r.previous:
		return h, &blockError{r.at, fmt.Sprintf("expected block %d", r.number)}
	case r.file != nil && h.size() > r.file.Size()-r.at:
		return h, short(io.ErrUnexpectedEOF, r.at, r.number)
	}
	stored.Reset()
	if r.file != nil && r.isData(&h) {
		_, err = r.file.Seek(int64(h.stored), io.SeekCurrent)
	} else { // stored grows as the bytes come: nothing is allocated for what is not there
		_, err = io.CopyN(stored, r.source, int64(h.stored))
	}
	if err != nil {
		return h, short(err, r.at, r.number)
	}
	r.at, r.number, r.previous = r.at+h.size(), r.number+1, sum
	return h, nil
}

// short makes an error of the end of the source, where a block should be.
func short(err error, at int64, number uint64) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return &blockError{at, fmt.Sprintf("the file ends within block %d", number)}
	}
	return err
}

// end checks the footer, and that it is the end.
func (r *blockReader) end(at int64, h *blockHeader, payload []byte) error {
	f, ok := parseFooter(payload)
	if !ok || f.at != at || f.meta != r.metaAt || f.raw != r.raw || f.blocks+1 != h.number {
		return &blockError{at, fmt.Sprintf("block %d, the footer, does not match the preceding blocks", h.number)}
	}
	var b [1]byte
	switch n, err := io.ReadFull(r.source, b[:]); {
	case n > 0:
		return &blockError{r.at, "data follows the footer"}
	case err != io.EOF:
		return err
	}
	r.footer, r.done = &f, true
	return nil
}

// ReadSnapshot reads a snapshot as a backup is: from its front to its end. It gives
// the blocks to f, which may be nil, as Snapshot.Blocks does; but what was given is
// known to be all of it only when the error is nil. Then it returns what is known
// of it, and the meta. path is its name for people. The error is a *DamageError if it
// is not what was written.
func ReadSnapshot(source io.Reader, path string, workers int, f func(raw []byte) error) (SnapshotInfo, []byte, error) {
	r, h, err := newStreamReader(source, path)
	if err == nil {
		r.barrier = h.appendix.at // so that f can copy the blocks to a SnapshotWriter
		err = r.run(repeat(f, workers))
	}
	if err != nil {
		return SnapshotInfo{}, nil, damageOf(path, err)
	}
	info := r.footer.describe(h)
	info.claimed = cmp.Or(h.claimed, imageClock(r.meta))
	return info, r.meta, nil
}

// newStreamReader reads the header of a snapshot, and returns a reader of the blocks that follow.
func newStreamReader(source io.Reader, path string) (*blockReader, snapshotHeader, error) {
	b := make([]byte, snapshotHeaderSize)
	if n, err := io.ReadFull(source, b); err != nil {
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			err = &blockError{int64(n), "the file ends within its header"}
		}
		return nil, snapshotHeader{}, err
	}
	h, err := parseSnapshotHeader(b, path)
	return &blockReader{source: source, at: snapshotHeaderSize, salt: h.salt, number: 1}, h, err
}

// repeat returns f as the visitor of a number of goroutines, at least one.
func repeat(f func(raw []byte) error, workers int) []func(raw []byte) error {
	return slices.Repeat([]func([]byte) error{f}, max(1, workers))
}

// verify reads all blocks, and so checks them.
func (s *Snapshot) verify() error { return s.Blocks(runtime.GOMAXPROCS(0), nil) }

// VerifySnapshot reads a snapshot or backup and checks all of it.
func VerifySnapshot(source io.Reader, path string, workers int) (SnapshotInfo, error) {
	info, _, err := ReadSnapshot(source, path, workers, nil)
	return info, err
}
