package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

const lockName = "lock"

// A dirLock is a lock on the directory itself, which survives the removal of any
// file, and one on the lock file. The second excludes version 0.1.0, and is
// the only one where directories cannot be locked.
type dirLock struct {
	directory, file io.Closer

	info os.FileInfo // of the lock file, if the lock is exclusive
}

// noLock stands in for a lock that is not available.
var noLock io.Closer = io.NopCloser(nil)

func (l *dirLock) Close() error { return errors.Join(l.file.Close(), l.directory.Close()) }

func (d dir) Lock() (io.Closer, error) {
	l, err := d.lock()
	if err != nil {
		return nil, err
	}
	return l, nil
}

func (d dir) lock() (*dirLock, error) {
	directory, err := lockDirectory(d, true)
	if err != nil {
		return nil, err
	}
	l := &dirLock{directory: directory, file: noLock}
	if err := l.takeFile(d); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// takeFile locks the lock file, in place of any previous one, and writes the
// process ID to it. The ID is informational, so a failed write is no error.
func (l *dirLock) takeFile(d dir) error {
	f, err := lockFile(d.locate(lockName))
	if err != nil {
		return err
	}
	n, _ := f.WriteAt(fmt.Appendln(nil, os.Getpid()), 0)
	f.Truncate(int64(n))
	l.file.Close()
	l.file = f
	l.info, err = f.Stat()
	return err
}

// holder describes the process whose ID is in the lock file at path.
func holder(path string) string {
	if pid := holderID(path); pid > 0 {
		return fmt.Sprintf("process %d", pid)
	}
	return "another process"
}

// holderID returns the process ID in the lock file at path, or 0.
func holderID(path string) int {
	var b []byte
	if f, err := openRegular(path, os.O_RDONLY); err == nil {
		b, _ = io.ReadAll(io.LimitReader(f, 32))
		f.Close()
	}
	pid, _ := strconv.Atoi(strings.TrimSpace(string(b)))
	return pid
}
