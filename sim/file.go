package sim

import (
	"errors"
	"io"
	"syscall"

	"weensydb/internal/base/sparse"
)

// file is an open file of a Disk.
type file struct {
	d    *Disk
	n    *inode
	name string
}

func (f *file) ReadAt(b []byte, at int64) (int, error) {
	err := f.d.begin("read", f.name)
	defer f.d.mu.Unlock()
	if err != nil {
		return 0, err
	}
	n := f.n.seen.Read(b, at)
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *file) WriteAt(b []byte, at int64) (int, error) {
	err := f.d.begin("write", f.name)
	defer f.d.mu.Unlock()
	if errors.Is(err, errCrashing) { // some of it may be there
		f.n.write(b, at)
	}
	if err != nil {
		return 0, err
	}
	if grown := at + int64(len(b)) - f.n.seen.Size(); grown > 0 && f.d.capacity > 0 && f.d.used()+grown > f.d.capacity {
		return 0, syscall.ENOSPC
	}
	f.n.write(b, at)
	return len(b), nil
}

func (n *inode) write(b []byte, at int64) {
	n.seen.Put(at, b)
	n.writes = append(n.writes, write{at, sparse.Copy(b)})
}

func (d *Disk) used() (sum int64) {
	for _, n := range d.names {
		sum += n.seen.Size()
	}
	return sum
}

func (f *file) Sync() error {
	lie := f.d.pretends("sync", f.name)
	err := f.d.begin("sync", f.name)
	defer f.d.mu.Unlock()
	if err != nil {
		return err
	}
	f.d.syncs++
	if lie {
		return nil
	}
	for _, w := range f.n.writes {
		f.n.stable.Put(w.at, w.data)
	}
	f.n.writes = nil
	return nil
}

func (f *file) Size() (int64, error) {
	err := f.d.begin("size", f.name)
	defer f.d.mu.Unlock()
	if err != nil {
		return 0, err
	}
	return f.n.seen.Size(), nil
}

// Birth returns a number that no other file has, like a birth time.
func (f *file) Birth() uint64 { return f.n.birth }

func (f *file) Close() error { return nil }
