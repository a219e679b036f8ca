package ssd

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"weensydb/internal/base/sys/disk"
)

// The header block has
//
//	magic     16
//	run        8   the ID of the last run that has used the file; 0 if none has
//	run        8   again: release 0.3.0 writes only the first, which invalidates the position
//	position   8   of the file among those of that run
const (
	magic        = "WeensyDB values\n"
	headerLength = len(magic) + 3*8
	headerSize   = disk.DirectBlock
)

// A file has its own regions, queues, buffers and goroutines, so that it never waits for another disk.
type file struct {
	disk.Owned
	async    *disk.Async
	position int   // in Config.Files
	size     int64 // bytes

	// As the file was found.
	lastRun      uint64
	lastPosition int // -1 if unknown
	lastSize     int64

	workers  sync.WaitGroup // of the queues
	inFlight sync.WaitGroup // operations

	// Store.mu guards the rest.
	reads, writes queue
	started       uint64 // operations
	budget        readBudget
	streams       [2]stream
	written       signal // a batch is done
	space
}

func (f *file) queues() [2]*queue { return [...]*queue{&f.reads, &f.writes} }

func newFile(owned disk.Owned, position int, size int64) *file {
	f := &file{Owned: owned, position: position, size: size, lastPosition: -1}
	f.reads.due, f.writes.due, f.written, f.reclaimDue = newSignal(), newSignal(), newSignal(), newSignal()
	return f
}

// prepare reads or creates the header of f, and sets its size. The file is sparse until it is written.
func (s *Store) prepare(f *file) (err error) {
	if f.lastSize, err = f.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	if !f.readHeader() {
		disk.OverwriteInPlace(f.File)
		if free, _, _ := disk.Space(disk.Parent(f.Name())); free > 0 && free < f.size-f.lastSize {
			s.options.Logger.Warn("the disk has less free space than the SSD file may use", "file", f.Name(), "size", f.size, "free", free)
		}
		if err := f.writeHeader(0); err != nil {
			return err
		}
	}
	if err := f.Truncate(f.size); err != nil {
		return err
	}
	f.async = disk.NewAsync(f.File)
	return nil
}

// readHeader reports whether f has a header.
func (f *file) readHeader() bool {
	var b [headerLength]byte
	if _, err := f.ReadAt(b[:], 0); err != nil || f.Blank {
		return false
	}
	fields, le := b[len(magic):], binary.LittleEndian
	f.lastRun = le.Uint64(fields)
	if le.Uint64(fields[8:]) == f.lastRun {
		f.lastPosition = int(le.Uint64(fields[16:]))
	}
	return true
}

// writeHeader writes the header durably, unless the file has it already.
func (f *file) writeHeader(run uint64) error {
	header := []byte(magic)
	for _, field := range [...]uint64{run, run, uint64(f.position)} {
		header = binary.LittleEndian.AppendUint64(header, field)
	}
	var present [headerLength]byte
	if _, err := f.ReadAt(present[:], 0); err == nil && bytes.Equal(present[:], header) {
		return nil
	}
	_, err := f.WriteAt(header, 0)
	return cmp.Or(err, f.Sync())
}

// flush writes the sealed batches of f, after s.quit has been closed.
func (s *Store) flush(f *file) {
	f.workers.Wait()
	for more := true; more; {
		s.startQueued(f, &f.writes)
		f.inFlight.Wait()
		s.mu.Lock()
		more = len(f.writes.waiting) > 0
		s.mu.Unlock()
	}
	f.writeHeader(s.run) // in case it was damaged; the next start would refuse the file
}

func (f *file) close() (err error) {
	if f.async != nil {
		err = f.async.Close()
	}
	return errors.Join(err, f.Close())
}
