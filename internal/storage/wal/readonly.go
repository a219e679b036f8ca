package wal

import (
	"errors"
	"io"
	"os"
)

var errReadOnly = errors.New("stable: the directory is open read-only")

// readOnly is the FS of somebody who looks at a directory: nothing in it is
// changed, and it may be on a medium that cannot be written.
type readOnly struct{ dir }

func (d readOnly) Open(name string) (File, error) { return openFile(d.locate(name), os.O_RDONLY) }
func (readOnly) Create(string) (File, error)      { return nil, errReadOnly }
func (readOnly) Rename(string, string) error      { return errReadOnly }
func (readOnly) Remove(string) error              { return errReadOnly }
func (readOnly) SyncDir() error                   { return errReadOnly }

// Lock excludes a Log, but not other readers. The lock file may be missing.
func (d readOnly) Lock() (io.Closer, error) {
	directory, err := lockDirectory(d.dir, false)
	if err != nil {
		return nil, err
	}
	file, err := lockToRead(d.locate(lockName))
	switch {
	case isMissing(err):
		return directory, nil
	case err != nil:
		return nil, errors.Join(err, directory.Close())
	}
	return &dirLock{directory: directory, file: file}, nil
}
