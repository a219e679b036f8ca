package dsm

import (
	"context"
	"errors"
	"os"

	"weensydb/internal/base/chans"
)

// Lock waits for the region's lock, until ctx ends. It excludes other goroutines and processes,
// except that read-only attachments can hold it at the same time. Waiters are served in no
// particular order.
//
// The kernel releases the lock if its holder dies. abandoned then reports that the memory may
// hold half of a change: repair it before calling Unlock. Every holder is told, until a writer
// has called Unlock. A deferred Unlock would also run after a panic, and hide that.
func (l *Local) Lock(ctx context.Context) (abandoned bool, err error) {
	if err := l.acquire(ctx); err != nil {
		return false, failed("lock", l.name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mem == nil {
		return false, failed("lock", l.name, ErrDetached)
	}
	l.locked, abandoned = true, l.mem[heldOffset] != 0
	if l.access == ReadWrite {
		l.mem[heldOffset] = 1
	}
	return abandoned, nil
}

// acquire takes the turn of this attachment, and then the file lock.
func (l *Local) acquire(ctx context.Context) error {
	if chans.IsClosed(l.detached) {
		return ErrDetached
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case l.turn <- struct{}{}:
	case <-l.detached:
		return ErrDetached
	case <-ctx.Done():
		return ctx.Err()
	}
	if lockFile(l.file, l.access == ReadWrite, false) == nil {
		return nil
	}

	// The system call cannot be canceled. If the caller leaves, the goroutine gives the lock back.
	result, left := make(chan error), make(chan struct{})
	defer close(left)
	go func() {
		err := lockFile(l.file, l.access == ReadWrite, true)
		select {
		case result <- err:
			if err == nil {
				return
			}
		case <-left:
			unlockFile(l.file) // after Detach, closing the file does it
		}
		<-l.turn
	}()
	select {
	case err := <-result:
		if err != nil && l.Bytes() == nil {
			return ErrDetached
		}
		return err
	case <-l.detached:
		return ErrDetached
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Unlock releases the lock. It fails if this attachment does not hold it.
func (l *Local) Unlock() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.mem == nil:
		return failed("unlock", l.name, ErrDetached)
	case !l.locked:
		return failed("unlock", l.name, errors.New("the lock is not held"))
	case l.access == ReadWrite:
		l.mem[heldOffset] = 0
	}
	l.locked = false
	err := unlockFile(l.file)
	<-l.turn
	return failed("unlock", l.name, err)
}

// closeFile releases the file lock and closes the file. mu must be held.
func (l *Local) closeFile() error {
	if l.locked {
		return errors.Join(unlockFile(l.file), l.file.Close())
	}
	select {
	case l.turn <- struct{}{}:
		return l.file.Close()
	default:
		go l.file.Close() // on Windows, it waits for the system call of a waiter
		return nil
	}
}

// control calls f with the file's descriptor, which stays open until f returns.
func control(file *os.File, f func(fd uintptr) error) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	var result error
	if err := raw.Control(func(fd uintptr) { result = f(fd) }); err != nil {
		return err
	}
	return result
}
