package wal

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/disk"
)

// FS is a directory. Its names contain no separators. The tests have one that
// loses what was not synced.
type FS interface {
	// Open opens an existing file to read and write.
	Open(name string) (File, error)
	// Create makes an empty file, in place of one that may be there.
	Create(name string) (File, error)
	Rename(from, to string) error
	Remove(name string) error
	List() ([]string, error)
	// SyncDir makes what Create, Rename and Remove did outlast a crash.
	SyncDir() error
	// Lock takes the directory for this Log, or fails with ErrInUse.
	Lock() (io.Closer, error)
	// Path returns the name to show to people.
	Path(name string) string
}

// File is an open file of an FS. It is an alias of a type without a name, so that
// package sim can have the same one without importing this package, whose tests
// import sim.
type File = interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes what was written outlast a crash.
	Sync() error
	Size() (int64, error)
}

// Dir returns the directory at path, and creates it and its parents if necessary.
func Dir(path string) (FS, error) {
	lockcheck.NoneHeld("mkdir")
	err := disk.MakeDir(path)
	return newDir(path), err
}

// Directory returns FS, or else Dir. It creates nothing.
func (o Options) Directory() FS {
	if o.FS != nil {
		return o.FS
	}
	return newDir(o.Dir)
}

// dir is the FS of the operating system.
type dir struct {
	name string // as given, for messages
	path string // independent of later changes of the working directory
}

func newDir(path string) dir { return dir{path, disk.Abs(path)} }

func (d dir) Path(name string) string   { return disk.Join(d.name, name) }
func (d dir) locate(name string) string { return disk.Join(d.path, name) }

func (d dir) Open(name string) (File, error) { return openFile(d.locate(name), os.O_RDWR) }

func (d dir) Create(name string) (File, error) {
	f, err := openRegular(d.locate(name), os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	if name == temporaryName { // a segment or the control file
		disk.OverwriteInPlace(f)
	}
	return &diskFile{f}, nil
}

func openFile(path string, flags int) (File, error) {
	f, err := openRegular(path, flags)
	if err != nil {
		return nil, err // not f, which would be an interface that is not nil
	}
	return &diskFile{f}, nil
}

// openRegular refuses devices, which would discard data, and pipes, which would block.
func openRegular(path string, flags int) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return os.OpenFile(path, flags, 0o600)
}

func (d dir) Rename(from, to string) error { return disk.Rename(d.locate(from), d.locate(to)) }
func (d dir) Remove(name string) error     { return os.Remove(d.locate(name)) }
func (d dir) SyncDir() error               { return disk.SyncDir(d.path) }

func (d dir) List() ([]string, error) {
	entries, err := os.ReadDir(d.path)
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, err
}

type diskFile struct{ *os.File }

func (f *diskFile) Sync() error { return f.afterSync(syncData(f.File)) }

// Birth is disk.Birth.
func (f *diskFile) Birth() uint64 { return disk.Birth(f.File) }

// afterSync handles the result of a sync, and returns it.
func (f *diskFile) afterSync(err error) error {
	if err != nil {
		disk.Evict(f.File) // the next Open must not read what the disk does not have
	}
	return err
}

func (f *diskFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func isMissing(err error) bool { return errors.Is(err, fs.ErrNotExist) }

func ignoreMissing(err error) error {
	if isMissing(err) {
		return nil
	}
	return err
}

// random returns a number that nobody can guess.
func random() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}
