package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// InMemory reports whether f is on tmpfs.
func InMemory(f *os.File) bool {
	var s unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &s) == nil && uint32(s.Type) == unix.TMPFS_MAGIC
}

// PunchHole frees a range of f, which then reads as zeros. If that fails, the range keeps its space.
func PunchHole(f *os.File, offset, length int64) {
	for unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length) == unix.EINTR {
	}
}
