//go:build darwin || freebsd

package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// Space returns the bytes available in dir, the size of its volume, and whether overwriting a file
// there can need new space. It returns zero values if that is not known.
func Space(dir string) (free, size int64, copyOnWrite bool) {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return 0, 0, false
	}
	name := unix.ByteSliceToString(s.Fstypename[:])
	return int64(s.Bavail) * int64(s.Bsize), int64(s.Blocks) * int64(s.Bsize), name == "apfs" || name == "zfs"
}

// OverwriteInPlace does nothing: only Linux can turn off copy-on-write for a file.
func OverwriteInPlace(*os.File) {}

// RefreshSpace does nothing: only btrfs needs it.
func RefreshSpace(string) {}

// FillHoles does nothing on this system.
func FillHoles(string) error { return nil }
