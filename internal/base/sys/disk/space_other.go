//go:build !(linux || darwin || freebsd)

package disk

import "os"

// Space returns zero values: the space is not known, and files are assumed to be overwritten in place.
func Space(string) (free, size int64, copyOnWrite bool) { return 0, 0, false }

// OverwriteInPlace does nothing: only Linux can turn off copy-on-write for a file.
func OverwriteInPlace(*os.File) {}

// RefreshSpace does nothing: only btrfs needs it.
func RefreshSpace(string) {}

// FillHoles does nothing on this system.
func FillHoles(string) error { return nil }
