//go:build !(linux || darwin || freebsd)

package disk

import "os"

// Space returns 0, false: files are assumed to be overwritten in place.
func Space(string) (free int64, copyOnWrite bool) { return 0, false }

// OverwriteInPlace does nothing: only Linux can turn off copy-on-write for a file.
func OverwriteInPlace(*os.File) {}

// RefreshSpace does nothing: only btrfs needs it.
func RefreshSpace(string) {}

// FillHoles does nothing on this system.
func FillHoles(string) error { return nil }

// Capacity returns zeros: the size of a volume is not known.
func Capacity(string) (free, size int64) { return 0, 0 }
