//go:build linux

package rival

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/internal/clients/load"
)

// ErrInMemory reports a directory that is not on a disk.
var ErrInMemory = errors.New("in memory, where fsync costs nothing")

// FileSystem names the file system of dir, and refuses one in memory: nothing
// is durable there, and a sync takes no time.
func FileSystem(dir string) (string, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return "", fmt.Errorf("%s: %w", dir, err)
	}
	names := map[int64]string{
		unix.EXT4_SUPER_MAGIC: "ext4", unix.XFS_SUPER_MAGIC: "xfs", unix.BTRFS_SUPER_MAGIC: "btrfs",
		unix.OVERLAYFS_SUPER_MAGIC: "overlayfs", unix.F2FS_SUPER_MAGIC: "f2fs",
	}
	switch name, ok := names[int64(s.Type)]; {
	case s.Type == unix.TMPFS_MAGIC || s.Type == unix.RAMFS_MAGIC:
		return "", fmt.Errorf("%s is %w; use -dir to choose a directory on a disk", dir, ErrInMemory)
	case name == "ext4" && !hasJournal(dir):
		return "ext4 without a journal", nil
	case ok:
		return name, nil
	}
	return fmt.Sprintf("file system %#x", s.Type), nil
}

// hasJournal reports whether the ext4 of dir has a journal, as almost all have:
// without one, the sync of a file that has grown is cheaper.
func hasJournal(dir string) bool {
	var s unix.Stat_t
	if unix.Stat(dir, &s) != nil {
		return true
	}
	device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(s.Dev), unix.Minor(s.Dev)))
	if err != nil {
		return true
	}
	task, err := os.ReadFile(filepath.Join("/sys/fs/ext4", filepath.Base(device), "journal_task"))
	return err != nil || !strings.HasPrefix(string(task), "<none>")
}

// TimeSync returns the median of what a write of 4 KiB and its fdatasync take in
// dir, in a file that has its size.
func TimeSync(dir string) (time.Duration, error) {
	f, err := os.CreateTemp(dir, "sync")
	if err != nil {
		return 0, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	block := []byte(strings.Repeat("x", 4096))
	const blocks = 200
	for i := range blocks {
		if _, err := f.WriteAt(block, int64(i*len(block))); err != nil {
			return 0, err
		}
	}
	if err := f.Sync(); err != nil {
		return 0, err
	}
	var took load.Sample
	for i := range blocks {
		began := time.Now()
		if _, err := f.WriteAt(block, int64(i*len(block))); err != nil {
			return 0, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return 0, err
		}
		took = append(took, float64(time.Since(began)))
	}
	return time.Duration(took.Median()), nil
}
