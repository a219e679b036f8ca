//go:build linux

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

var diskFaults = []fault{
	{"full disk on the leader", func(n *nemesis, leader, _ *node) {
		n.await("another node leads", func() bool {
			n.fillDisk(leader) // again, since a snapshot may have made room
			return slices.ContainsFunc(n.others(leader), (*node).leads)
		})
		n.load.advance()
		n.freeDisk(leader)
	}},
	{"full disk on a follower", func(n *nemesis, _, follower *node) {
		n.fillDisk(follower)
		n.writeBulk(memory / 8) // more than it has reserved
		n.load.advance()
		n.freeDisk(follower)
	}},
}

// moreDiskFaults are only for long runs.
var moreDiskFaults = []fault{
	{"full disk and SIGKILL of all nodes", func(n *nemesis, _, _ *node) {
		full := n.nodes[n.rng.IntN(len(n.nodes))]
		n.fillDisk(full)
		n.crash(n.nodes...)
		n.load.advance()
		n.freeDisk(full)
	}},
	{"full disk on all nodes", func(n *nemesis, _, _ *node) {
		n.fillDisk(n.nodes...)
		n.linger()
		n.freeDisk(n.nodes...)
	}},
}

func TestFullDisks(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	kinds := diskFaults
	if *faultsFlag > 0 {
		kinds = append(kinds, moreDiskFaults...)
	}
	startNemesis(t, newNetwork(), mountSmallDisk).run(kinds, (*faultsFlag+9)/10)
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

// fillDisk writes until the leader, or a majority of the given nodes, reports a full disk. Either
// can stop further writes.
func (n *nemesis) fillDisk(nodes ...*node) {
	value := bytes.Repeat([]byte("bulk"), 3*bulkSize/4)
	n.await("the disk is full", func() bool {
		for _, node := range nodes {
			node.takeSpace() // again, since the log releases segments
		}
		ctx, cancel := impatient()
		defer cancel()
		n.db.Set(ctx, "bulk", value) // it may be refused
		n.refresh(nodes[0])
		full := 0
		for _, node := range nodes {
			if s := n.statusOf(node); s.DiskFull && s.ID == n.status.Leader {
				return true
			} else if s.DiskFull {
				full++
			}
		}
		return full > len(nodes)/2
	})
}

func (n *nemesis) freeDisk(nodes ...*node) {
	for _, node := range nodes {
		check(n.t, node.resizeDisk(diskSize))
	}
	n.store("bulk", nil)
}
