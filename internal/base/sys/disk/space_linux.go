package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

const (
	zfsMagic  = 0x2fc12fc1
	noCOWFlag = 0x00800000 // FS_NOCOW_FL in linux/fs.h
)

// Space returns the bytes available in dir, the size of its volume, and whether overwriting a file
// there can need new space. It returns zero values if that is not known.
func Space(dir string) (free, size int64, copyOnWrite bool) {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return 0, 0, false
	}
	switch uint32(s.Type) {
	case unix.BTRFS_SUPER_MAGIC, unix.BCACHEFS_SUPER_MAGIC, zfsMagic,
		unix.XFS_SUPER_MAGIC: // after a reflink copy
		copyOnWrite = true
	}
	return int64(s.Bavail) * int64(s.Frsize), int64(s.Blocks) * int64(s.Frsize), copyOnWrite
}

// RefreshSpace makes the space of deleted files visible to Space. Btrfs otherwise
// reports it only after its next commit, by default up to 30 seconds later.
func RefreshSpace(dir string) {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil || uint32(s.Type) != unix.BTRFS_SUPER_MAGIC {
		return
	}
	if d, err := os.Open(dir); err == nil {
		unix.Syncfs(int(d.Fd())) // a failure only delays the update
		d.Close()
	}
}

// OverwriteInPlace turns off copy-on-write and compression for an empty file, as
// chattr +C does, so that filling it reserves space. It has no effect on file
// systems without that attribute.
func OverwriteInPlace(f *os.File) {
	fd := int(f.Fd())
	const compressFlags = 0x4 | 0x400 // FS_COMPR_FL and FS_NOCOMP_FL; btrfs rejects either with noCOWFlag
	flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if err != nil {
		return
	}
	if flags&compressFlags != 0 {
		flags &^= compressFlags
		unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags))
	}
	unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags|noCOWFlag))
}

// FillHoles allocates the holes of a sparse file. The content does not change.
func FillHoles(path string) error {
	var s unix.Stat_t
	if err := unix.Stat(path, &s); err != nil || s.Blocks*512 >= s.Size {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	for {
		if err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, s.Size); err != unix.EINTR {
			return err
		}
	}
}
