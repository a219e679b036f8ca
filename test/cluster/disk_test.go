//go:build integration && linux

package cluster

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

func TestLeaderWithAFullDiskHandsOver(t *testing.T) {
	t.Parallel()
	b := newTestbed(t, calmTimeout)
	for _, n := range b.nodes {
		mountSmallDisk(n)
	}
	b.start(b.nodes...)
	l := startCounters(b)
	defer l.stop()
	full := b.settle()
	const size = 512 << 10
	bulk := fmt.Sprintf("set bulk 0 0 %d\r\n%s\r\n", size, strings.Repeat("v", size))
	b.await("another node leads", func() bool {
		full.takeSpace() // again, since the log releases segments
		full.ask(bulk)   // it may be refused
		return slices.ContainsFunc(b.others(full), (*node).leads)
	})
	if !strings.Contains(full.output(), "no space left") {
		t.Errorf("%s has not logged its full disk", full.name)
	}
	l.advance()
	check(t, full.resizeDisk(diskSize))
	b.settle()
	l.advance()
}

const diskSize = 64 << 20

// mountSmallDisk puts the node's directory on a tmpfs.
func mountSmallDisk(n *node) {
	path := n.t.TempDir()
	if err := syscall.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprint("size=", diskSize)); err != nil {
		testutil.Lacks(n.t, "root that may mount a tmpfs: "+err.Error())
	}
	n.t.Cleanup(func() { syscall.Unmount(path, syscall.MNT_DETACH) })
	n.dir = filepath.Join(path, "data")
}

// resizeDisk fails with EINVAL if more than size bytes are in use.
func (n *node) resizeDisk(size int64) error {
	return syscall.Mount("tmpfs", filepath.Dir(n.dir), "tmpfs", syscall.MS_REMOUNT, fmt.Sprint("size=", size))
}

// takeSpace shrinks the node's disk to what is in use.
func (n *node) takeSpace() {
	var fs syscall.Statfs_t
	check(n.t, syscall.Statfs(n.dir, &fs))
	if err := n.resizeDisk(int64(fs.Blocks-fs.Bfree) * int64(fs.Bsize)); !errors.Is(err, syscall.EINVAL) {
		check(n.t, err)
	}
}
