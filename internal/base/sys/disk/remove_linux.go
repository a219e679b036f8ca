package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// removeStep is how many bytes RemoveGradually frees at a time.
const removeStep = 4 << 20

// RemoveGradually calls unlink, which removes path, and then frees the file's space in steps. Freeing
// gigabytes at once can stall every write to the disk for a second, above all with the mount option discard.
// It calls pause after each step, and frees the rest at once if that returns false.
//
// A file that has another name or is open elsewhere keeps its contents.
func RemoveGradually(path string, unlink func() error, pause func() bool) error {
	if !isExt4OrXFS(path) { // others free space in the background, or do not know all of a file's readers
		return unlink()
	}
	f, err := os.OpenFile(path, os.O_WRONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return unlink()
	}
	defer f.Close()
	if err := unlink(); err != nil {
		return err
	}
	for size := unsharedSize(f); size > 0; {
		size = max(0, size-removeStep)
		// With a journal, the blocks are freed only by the sync.
		freed := f.Truncate(size) == nil && f.Sync() == nil
		if !freed || !pause() {
			break
		}
	}
	return nil
}

func isExt4OrXFS(path string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(path, &fs) == nil && (fs.Type == unix.EXT4_SUPER_MAGIC || fs.Type == unix.XFS_SUPER_MAGIC)
}

// unsharedSize returns the size of f if nothing else refers to it, and otherwise 0.
func unsharedSize(f *os.File) int64 {
	var info unix.Stat_t
	if unix.Fstat(int(f.Fd()), &info) != nil || info.Nlink > 0 {
		return 0
	}
	// The kernel grants a write lease only if the file is not open elsewhere.
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return 0
	}
	unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	return info.Size
}
