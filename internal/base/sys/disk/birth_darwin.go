package disk

import (
	"os"
	"syscall"
)

// Birth returns the inode number, which APFS does not reuse. Copying tools keep the birth time here.
func Birth(f *os.File) uint64 {
	info, err := f.Stat()
	if err != nil {
		return 0
	}
	return info.Sys().(*syscall.Stat_t).Ino
}
