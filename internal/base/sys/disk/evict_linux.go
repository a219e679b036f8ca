package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// Evict drops the clean cached pages of f, so that later reads show what the disk has.
// After a failed fsync, Linux keeps the pages that it could not write, and marks them clean.
func Evict(f *os.File) { unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }
