//go:build linux || darwin || freebsd || netbsd || openbsd || dragonfly

package dsm

import (
	"os"

	"golang.org/x/sys/unix"
)

// openPlainFile keeps a symbolic link or a FIFO in the shared directory from misleading or
// blocking a process that attaches.
const openPlainFile = unix.O_NOFOLLOW | unix.O_NONBLOCK

var protections = [...]int{ReadOnly: unix.PROT_READ, ReadWrite: unix.PROT_READ | unix.PROT_WRITE}

// reserve returns private zero pages that fault on any access.
func reserve(size int) ([]byte, error) {
	mem, err := unix.Mmap(-1, 0, size, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON)
	return mem, os.NewSyscallError("mmap", err)
}

// protect sets the access to whole pages of reserved memory.
func protect(mem []byte, access Access) error {
	return os.NewSyscallError("mprotect", unix.Mprotect(mem, protections[access]))
}

func release(mem []byte) error { return os.NewSyscallError("munmap", unix.Munmap(mem)) }

func mapFile(file *os.File, size int, access Access) (mem []byte, err error) {
	err = control(file, func(fd uintptr) error {
		mem, err = unix.Mmap(int(fd), 0, size, protections[access], unix.MAP_SHARED)
		return os.NewSyscallError("mmap", err)
	})
	return mem, err
}

func unmapFile(mem []byte) error { return release(mem) }

func lockFile(file *os.File, exclusive, wait bool) error {
	how := unix.LOCK_SH
	if exclusive {
		how = unix.LOCK_EX
	}
	if !wait {
		how |= unix.LOCK_NB
	}
	return flock(file, how)
}

func unlockFile(file *os.File) error { return flock(file, unix.LOCK_UN) }

func flock(file *os.File, how int) error {
	return control(file, func(fd uintptr) error {
		for {
			if err := unix.Flock(int(fd), how); err != unix.EINTR {
				return os.NewSyscallError("flock", err)
			}
		}
	})
}
