package archive

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"iter"
	"math"
)

const (
	indexDir = "index"
	// IndexSize is the number of segments in an index. Index n begins with segment n*IndexSize.
	IndexSize = 1000
	maxIndex  = IndexSize * maxHeader // bytes
)

func (d *Database) indexName(n uint64) string { return d.name(indexDir + "/" + numberName(n)) }

// listNumbers returns the numbers of the objects in a directory, from first on. It skips other names.
func (d *Database) listNumbers(ctx context.Context, dir string, first uint64) iter.Seq2[uint64, error] {
	after := ""
	if first > 0 {
		after = numberName(first - 1)
	}
	return func(yield func(uint64, error) bool) {
		for name, err := range d.Store.List(ctx, d.name(dir), after) {
			n, ok := parseNumber(name)
			if (ok || err != nil) && !yield(n, err) {
				return
			}
		}
	}
}

// listSegments returns the numbers of the segments from first on. A listing can omit a segment that is created
// meanwhile, so absent numbers are checked directly.
func (d *Database) listSegments(ctx context.Context, first uint64) iter.Seq2[uint64, error] {
	return func(yield func(uint64, error) bool) {
		next := max(first, 1)
		for listed, err := range d.listNumbers(ctx, logDir, first) {
			for ; next < listed; next++ {
				_, err := readRange(ctx, d.Store, d.segmentName(next), 1)
				if errors.Is(err, fs.ErrNotExist) {
					break
				}
				if !yield(next, err) || err != nil {
					return
				}
			}
			if !yield(listed, err) {
				return
			}
			next = listed + 1
		}
	}
}

// indexes returns the set of the indexes that exist, and the number of the first segment after all of them.
func (d *Database) indexes(ctx context.Context) (exists map[uint64]bool, end uint64, err error) {
	exists = map[uint64]bool{}
	for n, err := range d.listNumbers(ctx, indexDir, 0) {
		if err != nil {
			return nil, 0, err
		}
		exists[n], end = true, (n+1)*IndexSize
	}
	return exists, end, nil
}

// First returns the number of the oldest segment, or 0 if there is none.
func (d *Database) First(ctx context.Context) (uint64, error) {
	for n, err := range d.listNumbers(ctx, logDir, 1) {
		return n, err
	}
	return 0, nil
}

// Last returns the highest number that a segment or an index has used, or 0.
func (d *Database) Last(ctx context.Context) (uint64, error) {
	_, end, err := d.indexes(ctx)
	if err != nil {
		return 0, err
	}
	return d.LastAfter(ctx, max(end, 1)-1)
}

// LastAfter returns the highest number of a segment, or last if there is no higher one. It takes one listing.
func (d *Database) LastAfter(ctx context.Context, last uint64) (uint64, error) {
	for n, err := range d.listNumbers(ctx, logDir, last+1) {
		if err != nil {
			return 0, err
		}
		last = n
	}
	return last, nil
}

// Headers returns the headers of the existing segments from first to last, mostly from indexes. Their numbers
// can have holes. An unreadable header yields a *DamageError, and the sequence continues. Any other error ends it.
func (d *Database) Headers(ctx context.Context, first, last uint64) iter.Seq2[*Header, error] {
	return func(yield func(*Header, error) bool) {
		indexed, _, err := d.indexes(ctx)
		if err != nil {
			yield(nil, err)
			return
		}
		s := &scan{Database: d, indexed: indexed, next: first, last: min(last, math.MaxInt64), yield: yield}
		for more := true; more && s.next <= s.last; {
			if indexed[s.next/IndexSize] {
				more = s.fromIndexes(ctx)
			} else {
				more = s.fromSegments(ctx)
			}
		}
	}
}

// A scan is one call of Headers. Its methods report whether it should continue.
type scan struct {
	*Database
	indexed    map[uint64]bool
	next, last uint64
	yield      func(*Header, error) bool
}

// fromIndexes proceeds until an index is missing or damaged.
func (s *scan) fromIndexes(ctx context.Context) bool {
	first := s.next / IndexSize
	last := first
	for s.indexed[last+1] && last < s.last/IndexSize {
		last++
	}
	for headers, err := range ahead(ctx, numbers(first, last), s.readIndex) {
		n := s.next / IndexSize
		if IsDamage(err) {
			delete(s.indexed, n)
			return true
		} else if err != nil {
			s.yield(nil, err)
			return false
		}
		for _, h := range headers {
			if h.Number >= s.next && h.Number <= s.last && !s.yield(h, nil) {
				return false
			}
		}
		s.next = (n + 1) * IndexSize
	}
	return true
}

// fromSegments proceeds until a segment is in an index.
func (s *scan) fromSegments(ctx context.Context) (more bool) {
	unindexed := func(yield func(uint64, error) bool) {
		for n, err := range s.listSegments(ctx, s.next) {
			if err == nil && s.indexed[n/IndexSize] {
				s.next, more = n-n%IndexSize, true
				return
			}
			if n > s.last || !yield(n, err) {
				return
			}
		}
	}
	for h, err := range ahead(ctx, unindexed, s.Header) {
		if !s.yield(h, err) || err != nil && !IsDamage(err) {
			return false
		}
	}
	return more
}

func (d *Database) readIndex(ctx context.Context, n uint64) ([]*Header, error) {
	name := d.indexName(n)
	data, err := readRange(ctx, d.Store, name, maxIndex)
	if err != nil {
		return nil, damageIfMissing(name, err)
	}
	damage := &DamageError{name, "is damaged"}
	data, err = new(decompressor).decompress(bytes.NewReader(data), 4*int64(len(data)), maxIndex)
	if err != nil || len(data) == 0 {
		return nil, damage
	}
	headers := make([]*Header, 0, IndexSize)
	for next := n * IndexSize; len(data) > 0; {
		var h *Header
		h, data, err = parseHeader(data)
		if err != nil || h.Identity != d.Identity || h.Number < next || h.Number/IndexSize != n {
			return nil, damage
		}
		// An archiver of 0.5.0 drops the Origin of the headers that it copies, which changes their sums.
		continuesRun := len(headers) > 0 && h.Number == next && h.Number != h.Run
		if continuesRun && !h.Follows(headers[len(headers)-1]) {
			return nil, damage
		}
		headers = append(headers, h)
		next = h.Number + 1
	}
	return headers, nil
}

// WriteIndexes creates the missing indexes of the segments up to last. An index omits unreadable headers.
func (d *Database) WriteIndexes(ctx context.Context, last uint64) error {
	first, err := d.First(ctx)
	if err != nil || first == 0 {
		return err
	}
	indexed, _, err := d.indexes(ctx)
	if err != nil {
		return err
	}
	for n := first / IndexSize; (n+1)*IndexSize-1 <= last; n++ {
		if indexed[n] {
			continue
		}
		next, err := d.writeIndex(ctx, n)
		if err != nil || next == 0 {
			return err
		}
		n = max(n, next/IndexSize-1)
	}
	return nil
}

// writeIndex returns the number of the first segment after the index, or 0 if there is none.
func (d *Database) writeIndex(ctx context.Context, n uint64) (next uint64, err error) {
	var data []byte
	for h, err := range d.Headers(ctx, n*IndexSize, (n+1)*IndexSize-1) {
		if err == nil {
			data = h.appendTo(data)
		} else if !IsDamage(err) {
			return 0, err
		}
	}
	if len(data) > 0 {
		var index bytes.Buffer
		if err = compress(&index, data); err == nil {
			err = d.Store.Create(ctx, d.indexName(n), index.Bytes())
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return 0, err
		}
	}
	for next, err := range d.listNumbers(ctx, logDir, (n+1)*IndexSize) {
		return next, err
	}
	return 0, nil
}
