//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/bench/rival"
	"weensydb/load"
)

// heading says by which command, where, when, and with what the figures were
// made.
func heading(dir string) (string, error) {
	kind, err := fileSystem(dir)
	if err != nil {
		return "", err
	}
	took, err := timeSync(dir)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "```\n$ cd bench && go run ./durable %s\n```\n\n", rival.Command(os.Args[1:]...))
	fmt.Fprintf(&b, "%s, %s; write and fdatasync of 4 KiB: %.2f ms.\n%s.\n", rival.Machine(), kind, ms(took), programs.Versions())
	fmt.Fprintf(&b, "%d connections, values of %d bytes, %s keys; %d rounds of %v, %v of warm-up each; median (minimum to maximum). CPU time is per operation.\n",
		*connections, *size, load.Number(float64(*keys), 0), *rounds, *length, *warm)
	return b.String(), nil
}

// slowHeading says what a slow disk does to a sync beside what it should: how
// long one takes when it waits for nothing, and when it waits.
func slowHeading(dir string) (string, error) {
	below, err := timeSync(dir)
	if err != nil {
		return "", err
	}
	took := make([]time.Duration, 2)
	for i, sync := range []time.Duration{0, *syncTime} {
		if took[i], err = timeSlowSync(dir, sync); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("Slow fsync: a FUSE file system on the same disk. Write and fdatasync of 4 KiB: %.2f ms directly, %.2f ms through FUSE, %.2f ms when delayed to %v.\n",
		ms(below), ms(took[0]), ms(took[1]), *syncTime), nil
}

func timeSlowSync(dir string, sync time.Duration) (time.Duration, error) {
	dir, err := os.MkdirTemp(dir, "")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	disk, err := mountSlow(dir, sync)
	if err != nil {
		return 0, err
	}
	defer disk.unmount()
	return timeSync(disk.mount)
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// fileSystem names the file system of dir, and refuses one in memory: nothing
// is durable there, and a sync takes no time.
func fileSystem(dir string) (string, error) {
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
		return "", fmt.Errorf("%s is in memory, where fsync costs nothing; use -dir to choose a directory on a disk", dir)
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
