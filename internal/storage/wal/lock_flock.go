//go:build linux || darwin || freebsd || netbsd || openbsd || dragonfly

package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"weensydb/internal/base/sys/disk"
)

// lockFile locks the file at path. The system lets go of it when the process
// ends, however it ends. The file stays: to remove it would let two processes
// lock two files of one name.
func lockFile(path string) (*unlockOnClose, error) {
	return flock(path, os.O_RDWR|os.O_CREATE, syscall.LOCK_EX)
}

// lockToRead locks the file at path for a process that changes nothing, beside
// others of that kind. A file that is missing is not made.
func lockToRead(path string) (io.Closer, error) {
	return flock(path, os.O_RDONLY, syscall.LOCK_SH)
}

func flock(path string, flags, how int) (*unlockOnClose, error) {
	f, err := openRegular(path, flags)
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = fmt.Errorf("%w: %s holds %s", ErrInUse, holder(path), path)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &unlockOnClose{f}, nil
}

// An unlockOnClose is a locked file or directory. Closing its descriptor is not enough to unlock
// it: a child that another goroutine has forked shares the lock until it calls exec.
type unlockOnClose struct{ *os.File }

// Close ignores errors in unlocking, since only one kind of lock is held.
func (f *unlockOnClose) Close() error {
	disk.UnlockDir(f.File)
	syscall.Flock(int(f.Fd()), syscall.LOCK_UN)
	return f.File.Close()
}

// lockDirectory locks the directory itself, if its file system allows that.
func lockDirectory(d dir, exclusive bool) (io.Closer, error) {
	f, err := os.Open(d.path)
	if err != nil {
		return nil, err
	}
	how := syscall.LOCK_SH
	if exclusive {
		how = syscall.LOCK_EX
	}
	if err = disk.LockDir(f, exclusive); err != nil && !errors.Is(err, syscall.EWOULDBLOCK) {
		err = syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB)
	}
	if !errors.Is(err, syscall.EWOULDBLOCK) {
		return &unlockOnClose{f}, nil
	}
	// The lock file may be missing, or left by a process that has exited.
	err = fmt.Errorf("%w: another process holds a lock on %s", ErrInUse, d.name)
	if pid := holderID(d.locate(lockName)); pid > 0 && syscall.Kill(pid, 0) != syscall.ESRCH {
		err = fmt.Errorf("%w: process %d holds %s", ErrInUse, pid, d.Path(lockName))
	}
	return nil, errors.Join(err, f.Close())
}
