package wal

import (
	"fmt"
	"io"
	"os"
	"syscall"
)

// lockFile opens the file at path so that others can only read it. The system closes it
// when the process ends, however it ends.
func lockFile(path string) (*os.File, error) {
	return lock(path, syscall.GENERIC_READ|syscall.GENERIC_WRITE, syscall.FILE_SHARE_READ, syscall.OPEN_ALWAYS)
}

// lockToRead opens the file at path so that nobody can lock it, beside others
// that do the same. A file that is missing is not made.
func lockToRead(path string) (io.Closer, error) {
	return lock(path, syscall.GENERIC_READ, syscall.FILE_SHARE_READ, syscall.OPEN_EXISTING)
}

func lock(path string, access, share, create uint32) (*os.File, error) {
	name, err := syscall.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	h, err := syscall.CreateFile(name, access, share, nil, create, syscall.FILE_ATTRIBUTE_NORMAL, 0)
	const sharingViolation = syscall.Errno(32)
	if err == sharingViolation {
		return nil, fmt.Errorf("%w: %s holds %s", ErrInUse, holder(path), path)
	}
	if err != nil {
		return nil, &os.PathError{Op: "lock", Path: path, Err: err}
	}
	return os.NewFile(uintptr(h), path), nil
}

// lockDirectory does nothing: the lock file is opened without FILE_SHARE_DELETE, so
// it cannot be removed or replaced.
func lockDirectory(dir, bool) (io.Closer, error) { return noLock, nil }
