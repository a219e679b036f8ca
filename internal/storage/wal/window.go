package wal

import (
	"bytes"
	"cmp"
	"runtime"
	"slices"
	"sync"
)

// window reads a segment, a good piece at a time.
type window struct {
	segment *segment
	buffer  []byte
	at      int64 // offset of the buffer
	size    int64 // bytes to read at a time; 0: windowSize

	provide func(size int) []byte // see Options.Buffer; may be nil
}

const windowSize = 1 << 20

// bytes returns n bytes from offset on, or ok false if the segment has fewer. They
// are valid until the next call. Nothing is allocated for what is not there.
func (w *window) bytes(offset, n int64) (b []byte, ok bool, err error) {
	if n < 0 || offset > w.segment.size || n > w.segment.size-offset {
		return nil, false, nil
	}
	if offset < w.at || offset+n > w.at+int64(len(w.buffer)) {
		if err := w.load(offset, max(n+batchHeaderSize, cmp.Or(w.size, windowSize))); err != nil {
			return nil, false, err
		}
	}
	return w.buffer[offset-w.at:][:n:n], true, nil
}

// load moves the window. The part that it has already is not read again.
func (w *window) load(offset, n int64) error {
	n = min(n, w.segment.size-offset)
	var kept []byte
	if offset >= w.at && offset < w.at+int64(len(w.buffer)) {
		kept = w.buffer[offset-w.at:]
	}
	if w.provide != nil {
		w.buffer = w.provide(int(n))
	} else if int64(cap(w.buffer)) < n {
		w.buffer = make([]byte, n)
	}
	w.buffer, w.at = w.buffer[:n], offset
	have := copy(w.buffer, kept)
	err := inParts(int64(have), n, readShare, func(_ int, from, to int64) error {
		_, err := w.segment.file.ReadAt(w.buffer[from:to], offset+from)
		return err
	})
	if err != nil {
		w.buffer = w.buffer[:0]
	}
	return err
}

// lastByte returns the offset behind the last byte from offset on that is not
// zero, or offset if there is none.
func (w *window) lastByte(offset int64) (int64, error) {
	var ends [maxParts]int64
	err := inParts(offset, w.segment.size, blankShare, func(part int, from, to int64) (err error) {
		own := w
		if part > 0 {
			own = &window{segment: w.segment}
		}
		ends[part], err = own.lastByteIn(from, to)
		return err
	})
	return max(offset, slices.Max(ends[:])), err
}

// Copying from the page cache is the slowest step of a scan, so large reads are divided
// among the CPUs.
const (
	maxParts   = 4
	blankShare = 8 << 20   // bytes that are worth a goroutine with a buffer of its own
	readShare  = 256 << 10 // bytes that are worth a goroutine
)

// inParts divides a range into parts of at least share bytes, one for each CPU, and
// calls f for them concurrently. It returns the error of the first part that has one.
func inParts(from, to, share int64, f func(part int, from, to int64) error) error {
	n := to - from
	if n < 2*share {
		return f(0, from, to)
	}
	parts := min(int64(runtime.GOMAXPROCS(0)), n/share, maxParts)
	var errs [maxParts]error
	var running sync.WaitGroup
	for i := int64(1); i < parts; i++ {
		running.Go(func() { errs[i] = f(int(i), from+n*i/parts, from+n*(i+1)/parts) })
	}
	errs[0] = f(0, from, from+n/parts)
	running.Wait()
	return cmp.Or(errs[:]...)
}

// lastByteIn is lastByte for a range, and returns 0 if that is blank.
func (w *window) lastByteIn(from, to int64) (last int64, err error) {
	for at := from; at < to; at += windowSize {
		b, _, err := w.bytes(at, min(windowSize, to-at))
		if err != nil {
			return 0, err
		}
		if !isBlank(b) {
			last = at + int64(len(bytes.TrimRight(b, "\x00")))
		}
	}
	return last, nil
}
