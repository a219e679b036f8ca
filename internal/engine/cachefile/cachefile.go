// Package cachefile keeps a cache from a clean stop until the next start.
//
// The file is a header and sections, each a sequence of blocks. Numbers are little-endian, and
// checksums are CRC-32C.
//
//	header  magic 16, version 4, salt 4, the end of each section 8, checksum 4
//	block   length 4, checksum of the data 4, checksum of both 4, data
//
// A block's checksums start from the salt, which differs in every save. While a server runs, the
// file is only a header whose ends are 0, and that is durable before the first request. The save
// is not fsynced: any part of it that survives a power failure is current.
//
// A file on tmpfs takes memory. Reading it frees the blocks that were read, so it can be read only once.
package cachefile

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"

	"weensydb/internal/base/sys/disk"
)

// A Section is a part of the file. They are written and read in order.
type Section int

// The sections.
const (
	TableState Section = iota // store.Cache.State
	SSDState                  // ssd.Store.State, or empty
	Stubs                     // blocks of store.Cache.Drain
	Items
	sections
)

const (
	magic           = "WeensyDB cache\n\x00"
	version         = 1
	headerSize      = len(magic) + 4 + 4 + 8*int(sections) + 4
	blockHeaderSize = 12
)

// The reasons for which a file holds no cache.
var (
	ErrNew     = errors.New("the file is new")
	ErrUnsaved = errors.New("the previous run did not stop cleanly")
	ErrCorrupt = errors.New("the file is corrupt or truncated")
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian
)

// A File is an open cache file.
type File struct {
	// Unusable is why the file held no cache when it was opened, or nil.
	Unusable error

	file disk.Owned
	size int64 // when it was opened
	salt uint32

	inMemory bool // it is on tmpfs

	mu       sync.Mutex // guards the rest
	ends     [sections]int64
	at       int64 // of the next block
	released int64 // the offset up to which the blocks are freed; 0 until the first is
}

// Open opens or creates the file, and locks it.
func Open(path string) (*File, error) {
	owned, err := disk.OpenOwned(path, magic, "cache file")
	if err != nil {
		return nil, err
	}
	f := &File{file: owned, inMemory: disk.InMemory(owned.File)}
	f.Unusable = f.readHeader()
	return f, nil
}

func (f *File) header() []byte {
	b := le.AppendUint32(le.AppendUint32([]byte(magic), version), f.salt)
	for _, end := range f.ends {
		b = le.AppendUint64(b, uint64(end))
	}
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func (f *File) readHeader() (err error) {
	if f.size, err = f.file.Seek(0, io.SeekEnd); err != nil || f.file.Blank {
		return cmp.Or(err, ErrNew)
	}
	b := make([]byte, headerSize)
	if err := f.readAt(b, 0); err != nil {
		return err
	}
	fields := b[len(magic):]
	f.salt = le.Uint32(fields[4:])
	for i := range f.ends {
		f.ends[i] = int64(le.Uint64(fields[8+8*i:]))
	}
	switch {
	case le.Uint32(fields) > version:
		return errors.New("the file is from a later release")
	case !slices.Equal(b, f.header()):
		return ErrCorrupt
	case f.ends[TableState] == 0:
		return ErrUnsaved
	}
	return nil
}

func (f *File) readAt(b []byte, at int64) error {
	_, err := f.file.ReadAt(b, at)
	if err == io.EOF {
		return ErrCorrupt
	}
	return err
}

// Name returns the path.
func (f *File) Name() string { return f.file.Name() }

// InMemory reports whether the file takes memory that the system cannot reclaim.
func (f *File) InMemory() bool { return f.inMemory }

// Size returns the size of the file when it was opened.
func (f *File) Size() int64 { return f.size }

// Read passes the blocks of a section to visit, from several goroutines. After an error, some blocks are left out.
func (f *File) Read(s Section, workers int, visit func(block []byte) error) error {
	if f.at = int64(headerSize); s > 0 {
		f.at = f.ends[s-1]
	}
	return inParallel(workers, func(int) error {
		var b block
		for {
			if err := f.readBlock(&b, f.ends[s]); err != nil || len(b.data) == 0 {
				return err
			}
			if crc32.Update(f.salt, castagnoli, b.data) != b.sum {
				return ErrCorrupt
			}
			if err := visit(b.data); err != nil {
				return fmt.Errorf("%w: invalid block at byte %d", ErrCorrupt, b.at)
			}
		}
	})
}

type block struct {
	at   int64 // the offset of data
	data []byte
	sum  uint32
}

// readBlock reads the next block into b, whose data is empty at the end.
func (f *File) readBlock(b *block, end int64) error {
	f.mu.Lock()
	err := f.next(b, end)
	if !f.inMemory {
		f.mu.Unlock() // a disk is faster with concurrent reads
		return cmp.Or(err, f.readAt(b.data, b.at))
	}
	defer f.mu.Unlock()
	if err = cmp.Or(err, f.readAt(b.data, b.at)); err != nil || len(b.data) == 0 {
		return err
	}
	return f.release()
}

// releaseUnit is a multiple of every page size.
const releaseUnit = 64 << 10

// release frees the blocks that have been read. The first call marks the file as unsaved, which
// the next start reports if this one is interrupted. The caller holds mu.
func (f *File) release() error {
	end := f.at - f.at%releaseUnit
	start := max(f.released, releaseUnit) // the header stays
	if end <= start {
		return nil
	}
	if f.released == 0 {
		if _, err := f.file.WriteAt(new(File).header(), 0); err != nil {
			return err
		}
	}
	f.released = end
	disk.PunchHole(f.file.File, start, end-start)
	return nil
}

// maxBlock exceeds a block with the largest item.
const maxBlock = 513 << 20

// next reads the header of the next block, and sizes b.data, which is empty at the end or after
// an error. The caller holds mu.
func (f *File) next(b *block, end int64) error {
	b.data = b.data[:0]
	if f.at >= end {
		return nil
	}
	var h [blockHeaderSize]byte
	err := f.readAt(h[:], f.at)
	at, n := f.at+blockHeaderSize, int64(le.Uint32(h[:]))
	if err != nil || crc32.Update(f.salt, castagnoli, h[:8]) != le.Uint32(h[8:]) || n == 0 || n > min(maxBlock, f.size-at) {
		return cmp.Or(err, ErrCorrupt)
	}
	f.at = at + n
	*b = block{at: at, data: slices.Grow(b.data, int(n))[:n], sum: le.Uint32(h[4:])}
	return nil
}

// Invalidate empties the file durably. It must succeed before the cache changes.
func (f *File) Invalidate() error {
	f.salt, f.ends, f.at = rand.Uint32(), [sections]int64{}, int64(headerSize)
	// The truncation comes first: it frees space, and spares fsync the pages of a recent save.
	if f.size > f.at {
		if err := f.file.Truncate(f.at); err != nil {
			return err
		}
	}
	return cmp.Or(f.Commit(), f.file.Sync())
}

// Begin begins a save, after Invalidate. It creates the file again if that has been removed.
func (f *File) Begin() error {
	own, _ := f.file.Stat()
	if named, _ := os.Stat(f.Name()); os.SameFile(own, named) {
		return nil
	}
	fresh, err := Open(f.Name())
	if err != nil {
		return err
	}
	f.file.Close()
	f.file, f.size, f.inMemory = fresh.file, fresh.size, fresh.inMemory
	return f.Invalidate()
}

// Write writes a section: it runs produce on several goroutines, which call Append.
func (f *File) Write(s Section, workers int, produce func(worker int) error) error {
	err := inParallel(workers, produce)
	f.ends[s] = f.at
	return err
}

// Append adds a block to the section that is being written. An empty one is left out.
func (f *File) Append(block []byte) error {
	if len(block) == 0 {
		return nil
	}
	h := le.AppendUint32(le.AppendUint32(nil, uint32(len(block))), crc32.Update(f.salt, castagnoli, block))
	h = le.AppendUint32(h, crc32.Update(f.salt, castagnoli, h))
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, b := range [...][]byte{h, block} {
		if _, err := f.file.WriteAt(b, f.at); err != nil {
			return err
		}
		f.at += int64(len(b))
	}
	return nil
}

// Commit makes the sections that have been written valid.
func (f *File) Commit() error {
	_, err := f.file.WriteAt(f.header(), 0)
	return err
}

// Abort frees the space of a save that has failed.
func (f *File) Abort() error { return f.file.Truncate(int64(headerSize)) }

// Close unlocks and closes the file.
func (f *File) Close() error { return f.file.Close() }

func inParallel(workers int, work func(worker int) error) error {
	errs := make([]error, workers)
	var running sync.WaitGroup
	for i := range errs {
		running.Go(func() { errs[i] = work(i) })
	}
	running.Wait()
	return cmp.Or(errs...)
}
