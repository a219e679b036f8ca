package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// Birth returns a number that f keeps for its whole life, also across renames and reboots, but that a copy of f
// does not have. It is 0 if the file system has none.
//
// On Linux it is the birth time, which no program can set. Some file systems renumber their inodes at each mount.
func Birth(f *os.File) uint64 {
	var s unix.Statx_t
	err := unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_BTIME, &s)
	if err != nil || s.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return uint64(s.Btime.Sec)*1e9 + uint64(s.Btime.Nsec)
}
