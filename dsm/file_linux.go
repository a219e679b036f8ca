package dsm

import (
	"os"

	"golang.org/x/sys/unix"
)

func localDir() string { return "/dev/shm" }

// allocate reserves the memory now. In a sparse file, a lack of it would be a SIGBUS later.
func allocate(file *os.File, size int64) error {
	return control(file, func(fd uintptr) error {
		for {
			switch err := unix.Fallocate(int(fd), 0, 0, size); err {
			case unix.EINTR:
			case unix.EOPNOTSUPP:
				return file.Truncate(size)
			default:
				return os.NewSyscallError("fallocate", err)
			}
		}
	})
}
