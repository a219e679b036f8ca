package dsm

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"
)

// ioTimeout limits ReadAt and WriteAt, whose interfaces have no context.
const ioTimeout = 30 * time.Second

// ReadAt implements io.ReaderAt. It sees what a View would see, and gives up after 30 seconds.
func (r *Region) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, failed("read", r.name, fmt.Errorf("%w: offset %d", ErrInvalid, off))
	}
	ctx, cancel := context.WithTimeout(context.Background(), ioTimeout)
	defer cancel()
	start := int(min(off, int64(r.size)))
	length := min(len(p), r.size-start)
	s, err := r.cache.read(ctx, pagesOf(start, length))
	if err != nil {
		return 0, failed("read", r.name, err)
	}
	for done := 0; done < length; {
		at := start + done
		done += copy(p[done:length], s.pages[at/PageSize].data[at%PageSize:])
	}
	if length < len(p) {
		return length, io.EOF
	}
	return length, nil
}

// WriteAt implements io.WriterAt. It is one Update: it writes all of p or nothing, and gives up
// after 30 seconds. A region does not grow, so a write beyond its end is ErrInvalid.
func (r *Region) WriteAt(p []byte, off int64) (int, error) {
	if err := r.writeAt(p, off); err != nil {
		return 0, failed("write", r.name, err)
	}
	return len(p), nil
}

func (r *Region) writeAt(p []byte, off int64) error {
	if r.access != ReadWrite {
		return ErrReadOnly
	}
	if off < 0 || off > int64(r.size-len(p)) {
		return fmt.Errorf("%w: %d bytes at offset %d, in a region of %d bytes", ErrInvalid, len(p), off, r.size)
	}
	numbers := pagesOf(int(off), len(p))
	if err := checkUpdateSize(len(numbers)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), ioTimeout)
	defer cancel()
	return r.transact(ctx, func() (snapshot, map[int][]byte, error) {
		s, err := r.cache.read(ctx, numbers)
		changed := make(map[int][]byte, len(numbers))
		for done := 0; err == nil && done < len(p); {
			at := int(off) + done
			data := bytes.Clone(s.pages[at/PageSize].data)
			done += copy(data[at%PageSize:], p[done:])
			changed[at/PageSize] = data
		}
		return s, changed, err
	})
}

// pagesOf returns the numbers of the pages that hold a range of bytes.
func pagesOf(start, length int) (numbers []int) {
	for n := start / PageSize; length > 0 && n*PageSize < start+length; n++ {
		numbers = append(numbers, n)
	}
	return numbers
}
