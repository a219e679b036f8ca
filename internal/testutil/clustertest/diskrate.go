package clustertest

import (
	"sync/atomic"
	"time"

	"weensydb/internal/storage/wal"
)

// SetDiskRate limits how many bytes a second the disk writes to each file. The time passes in the next
// fsync, and zeros, which reserve space, take none. 0 ends the limit.
func (m *Machine) SetDiskRate(bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rate = bytes
}

func (m *Machine) diskRate() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.rate
}

// fileSystem returns the present Disk, with the limit of SetDiskRate.
func (m *Machine) fileSystem() wal.FS { return ratedFS{m.Disk, m} }

type ratedFS struct {
	wal.FS
	machine *Machine
}

func (fs ratedFS) Open(name string) (wal.File, error)   { return fs.wrap(fs.FS.Open(name)) }
func (fs ratedFS) Create(name string) (wal.File, error) { return fs.wrap(fs.FS.Create(name)) }

func (fs ratedFS) wrap(f wal.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	return &ratedFile{File: f, machine: fs.machine}, nil
}

type ratedFile struct {
	wal.File
	machine *Machine
	owed    atomic.Int64 // a duration
}

func (f *ratedFile) WriteAt(data []byte, offset int64) (int, error) {
	if rate := f.machine.diskRate(); rate > 0 && !allZero(data) {
		f.owed.Add(int64(len(data)) * int64(time.Second) / int64(rate))
	}
	return f.File.WriteAt(data, offset)
}

func (f *ratedFile) Sync() error {
	time.Sleep(time.Duration(f.owed.Swap(0)))
	return f.File.Sync()
}

func allZero(data []byte) bool {
	for _, b := range data {
		if b != 0 {
			return false
		}
	}
	return true
}

func (f *ratedFile) Birth() uint64 { return f.File.(interface{ Birth() uint64 }).Birth() }
