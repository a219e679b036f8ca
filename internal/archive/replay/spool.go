package replay

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"os"
	"slices"

	"weensydb/internal/core/binread"
)

const (
	partitionCount = 256
	// entryOverhead is the memory of a map's entry beside its key and value, in bytes, while the map grows.
	entryOverhead = 160
)

// A spool is a map of any size that is written first, and then only read. It appends each change to one of
// its partitions, and finds the last change of each key with one partition in memory at a time. Keys are
// divided by a hash and not by slot, because all keys can share a slot.
type spool struct {
	memory     int64 // a quarter each for the buffers and for reading a partition, and half for garbage
	dir        string
	seed       maphash.Seed
	partitions [partitionCount]partition

	file *os.File // nil until a buffer is full
	size int64
}

// A partition is a sequence of changes: the extents, and then the buffer. A change is its operation, and then
// a key and a value, each after its length.
type partition struct {
	extents []extent
	buffer  []byte
}

// An operation says what a change does to its key.
type operation byte

const (
	setValue operation = iota // it also removes the suffix
	setSuffix
)

type extent struct{ offset, length int64 }

func newSpool(memory int64, dir string) *spool {
	return &spool{memory: memory, dir: dir, seed: maphash.MakeSeed()}
}

// set copies a key and its value. An empty value deletes the key.
func (s *spool) set(key, value []byte) error { return s.add(setValue, key, value) }

// amend appends a suffix to the value of a key, in place of an earlier one. An absent key gets only the suffix.
func (s *spool) amend(key, suffix []byte) error { return s.add(setSuffix, key, suffix) }

func (s *spool) add(op operation, key, value []byte) error {
	p := &s.partitions[maphash.Bytes(s.seed, key)%partitionCount]
	p.buffer = append(p.buffer, byte(op))
	p.buffer = binary.AppendUvarint(p.buffer, uint64(len(key)))
	p.buffer = append(p.buffer, key...)
	p.buffer = binary.AppendUvarint(p.buffer, uint64(len(value)))
	p.buffer = append(p.buffer, value...)
	limit := s.memory / 4 / partitionCount
	if int64(len(p.buffer)) < limit {
		return nil
	}
	err := s.spill(p)
	if int64(cap(p.buffer)) > limit+limit/2 { // a large value has enlarged it
		p.buffer = nil
	}
	return err
}

// spill moves the buffer of p to the file.
func (s *spool) spill(p *partition) error {
	if s.file == nil {
		file, err := os.CreateTemp(s.dir, ".weensydb-replay-")
		if err != nil {
			return fmt.Errorf("creating a temporary file: %w", err)
		}
		s.file = file
		os.Remove(file.Name()) // so that it does not outlive a killed process; on Windows, close removes it
	}
	if _, err := s.file.Write(p.buffer); err != nil {
		return fmt.Errorf("writing a temporary file: %w", err)
	}
	length := int64(len(p.buffer))
	p.extents = append(p.extents, extent{s.size, length})
	s.size += length
	p.buffer = p.buffer[:0]
	return nil
}

// close deletes the file. It may be called more than once.
func (s *spool) close() {
	if s.file != nil {
		s.file.Close() // its content is no longer needed
		os.Remove(s.file.Name())
	}
	*s = spool{}
}

// drain passes the last value of each key to visit, in no order, and empties s. progress is called after
// each partition.
func (s *spool) drain(ctx context.Context, progress func(done int), visit func(value []byte) error) error {
	defer s.close()
	return s.each(ctx, progress, visit)
}

// each is drain, but keeps the values.
func (s *spool) each(ctx context.Context, progress func(done int), visit func(value []byte) error) error {
	if err := s.releaseBuffers(); err != nil {
		return err
	}
	for i := range s.partitions {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := s.drainPartition(&s.partitions[i], visit)
		if err == errTooLarge {
			err = s.divide(ctx, &s.partitions[i], visit)
		}
		if err != nil {
			return err
		}
		progress(i + 1)
	}
	return nil
}

// releaseBuffers leaves the memory of the buffers to divide, unless everything has fitted into them.
func (s *spool) releaseBuffers() error {
	if s.file == nil {
		return nil
	}
	for i := range s.partitions {
		p := &s.partitions[i]
		if p.buffer == nil {
			continue
		}
		if err := s.spill(p); err != nil {
			return err
		}
		p.buffer = nil
	}
	return nil
}

var errTooLarge = errors.New("the partition does not fit into memory")

// drainPartition visits nothing if it returns errTooLarge.
func (s *spool) drainPartition(p *partition, visit func(value []byte) error) error {
	type entry struct{ value, suffix []byte }
	values := map[string]entry{}
	var used int64
	err := s.changes(p, func(op operation, key, value []byte) error {
		e, ok := values[string(key)]
		if ok {
			used -= int64(len(key) + len(e.value) + len(e.suffix) + entryOverhead)
		}
		if len(value) == 0 {
			delete(values, string(key))
			return nil
		}
		if op == setSuffix {
			e.suffix = append(e.suffix[:0], value...)
		} else {
			e = entry{value: slices.Clone(value)}
		}
		values[string(key)] = e
		used += int64(len(key) + len(e.value) + len(e.suffix) + entryOverhead)
		if used > s.memory/4 && len(values) > 1 {
			return errTooLarge
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, e := range values {
		if err := visit(append(e.value, e.suffix...)); err != nil {
			return err
		}
	}
	return nil
}

// divide drains a partition through a spool with another hash.
func (s *spool) divide(ctx context.Context, p *partition, visit func(value []byte) error) error {
	parts := newSpool(s.memory, s.dir)
	defer parts.close()
	if err := s.changes(p, parts.add); err != nil {
		return err
	}
	return parts.drain(ctx, func(int) {}, visit)
}

// changes visits those of a partition in order. The arguments are valid only during the call.
func (s *spool) changes(p *partition, visit func(op operation, key, value []byte) error) error {
	var data []byte
	for _, e := range p.extents {
		data = slices.Grow(data[:0], int(e.length))[:e.length]
		if _, err := s.file.ReadAt(data, e.offset); err != nil {
			return fmt.Errorf("reading a temporary file: %w", err)
		}
		if err := parseChanges(data, visit); err != nil {
			return err
		}
	}
	return parseChanges(p.buffer, visit)
}

func parseChanges(data []byte, visit func(op operation, key, value []byte) error) error {
	for in := (binread.Reader{Rest: data}); in.More(); {
		op := operation(in.Byte())
		key := in.Bytes(in.Uvarint())
		value := in.Bytes(in.Uvarint())
		if in.Bad {
			return errors.New("a temporary file is damaged")
		}
		if err := visit(op, key, value); err != nil {
			return err
		}
	}
	return nil
}
