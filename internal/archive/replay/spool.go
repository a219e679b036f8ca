package replay

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"os"
	"slices"

	"weensydb/internal/base/binread"
)

const (
	// Small partitions are merged within the CPU's cache. A spool has more than the minimum only while their
	// buffers have preferredBuffer bytes, so that the file is read in large extents.
	minPartitions   = 256
	maxPartitions   = 512
	preferredBuffer = 256 << 10
	// spoolSteps is the total of a spool's progress.
	spoolSteps = 256
	// changeOverhead is the most that a change takes beside its key and value, in bytes.
	changeOverhead = 1 + 2*binary.MaxVarintLen32
	// bufferGrowth is a large factor, because the pages of an outgrown buffer cost more than untouched ones.
	bufferGrowth = 16
)

// A spool is a map of any size that is written first, and then only read. It appends each change to one of
// its partitions, and finds the last change of each key with one partition in memory at a time. Keys are
// divided by a hash and not by slot, because all keys can share a slot.
type spool struct {
	memory      int64 // a quarter each for the buffers and for reading a partition, and half for garbage
	bufferLimit int   // the capacity of a partition's buffer at its largest
	dir         string
	seed        maphash.Seed
	partitions  []partition

	added int64 // bytes, at least those of all changes

	file *os.File // nil until a buffer is full
	size int64
	read []byte // the buffer for an extent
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
	count := min(max(memory/4/preferredBuffer, minPartitions), maxPartitions)
	return &spool{
		memory: memory, bufferLimit: int(memory / 4 / count), dir: dir,
		seed: maphash.MakeSeed(), partitions: make([]partition, count),
	}
}

// set copies a key and its value. An empty value deletes the key.
func (s *spool) set(key, value []byte) error { return s.add(setValue, key, value) }

// amend appends a suffix to the value of a key, in place of an earlier one. An absent key gets only the suffix.
func (s *spool) amend(key, suffix []byte) error { return s.add(setSuffix, key, suffix) }

func (s *spool) add(op operation, key, value []byte) error {
	p := &s.partitions[uint32(maphash.Bytes(s.seed, key))%uint32(len(s.partitions))]
	size := changeOverhead + len(key) + len(value)
	s.added += int64(size)
	if size > cap(p.buffer)-len(p.buffer) {
		if err := s.makeRoom(p, size); err != nil {
			return err
		}
	}
	p.buffer = append(p.buffer, byte(op))
	p.buffer = binary.AppendUvarint(p.buffer, uint64(len(key)))
	p.buffer = append(p.buffer, key...)
	p.buffer = binary.AppendUvarint(p.buffer, uint64(len(value)))
	p.buffer = append(p.buffer, value...)
	if size > s.bufferLimit { // a large value has enlarged the buffer
		return s.release(p)
	}
	return nil
}

// makeRoom spills or enlarges the buffer of p, so that it takes size more bytes unless they exceed its limit.
func (s *spool) makeRoom(p *partition, size int) error {
	capacity := s.bufferLimit
	if len(p.buffer)+size > capacity {
		if err := s.spill(p); err != nil {
			return err
		}
	}
	for capacity/bufferGrowth >= len(p.buffer)+size {
		capacity /= bufferGrowth
	}
	if cap(p.buffer) < capacity && size <= capacity {
		p.buffer = append(make([]byte, 0, capacity), p.buffer...)
	}
	return nil
}

// release spills the buffer of p, and frees it.
func (s *spool) release(p *partition) error {
	err := s.spill(p)
	p.buffer = nil
	return err
}

// spill moves the buffer of p to the file.
func (s *spool) spill(p *partition) error {
	if len(p.buffer) == 0 {
		return nil
	}
	if s.file == nil {
		file, err := createTemp(s.dir)
		if err != nil {
			return err
		}
		s.file = file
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
	removeTemp(s.file)
	*s = spool{}
}

func createTemp(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, ".weensydb-replay-")
	if err != nil {
		return nil, fmt.Errorf("creating a temporary file: %w", err)
	}
	os.Remove(file.Name()) // so that it does not outlive a killed process; on Windows, removeTemp does that
	return file, nil
}

// removeTemp deletes a file from createTemp, which may be nil.
func removeTemp(file *os.File) {
	if file != nil {
		file.Close() // its content is no longer needed
		os.Remove(file.Name())
	}
}

// each passes the last value of each key to visit, in no order. A value is valid only during the call. progress is
// called after each partition.
func (s *spool) each(ctx context.Context, progress func(done int), visit func(value []byte) error) error {
	m := s.newMerger()
	for i := range s.partitions {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := s.changes(&s.partitions[i], m.add)
		switch err {
		case nil:
			err = m.each(visit)
			m.reset()
		case errTooLarge: // m is garbage meanwhile
			err = s.divide(ctx, &s.partitions[i], visit)
			m = s.newMerger()
		}
		if err != nil {
			return err
		}
		progress((i + 1) * spoolSteps / len(s.partitions))
	}
	return nil
}

func (s *spool) newMerger() *merger { return newMerger(s.memory/4, s.added/minPartitions) }

// divide visits a partition through a spool with another hash.
func (s *spool) divide(ctx context.Context, p *partition, visit func(value []byte) error) error {
	for i := range s.partitions { // the other spool needs the memory
		if err := s.release(&s.partitions[i]); err != nil {
			return err
		}
	}
	parts := newSpool(s.memory, s.dir)
	defer parts.close()
	if err := s.changes(p, parts.add); err != nil {
		return err
	}
	return parts.each(ctx, func(int) {}, visit)
}

// changes visits those of a partition in order. The arguments are valid only during the call.
func (s *spool) changes(p *partition, visit func(op operation, key, value []byte) error) error {
	for _, e := range p.extents {
		s.read = slices.Grow(s.read[:0], int(e.length))[:e.length]
		if _, err := s.file.ReadAt(s.read, e.offset); err != nil {
			return fmt.Errorf("reading a temporary file: %w", err)
		}
		if err := parseChanges(s.read, visit); err != nil {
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
