//go:build linux

package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

var diskFaults = []fault{
	{"full disk on the leader", func(n *nemesis, leader, _ *node) {
		n.fillDisk(leader)
		n.leaderAmong(n.others(leader))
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
		n.leaderAmong(n.others(full))
		n.freeDisk(full)
	}},
	{"full disk on all nodes", func(n *nemesis, _, _ *node) {
		n.fillDisk(n.nodes...)
		n.linger()
		n.freeDisk(n.nodes...)
	}},
}

func TestFullDisks(t *testing.T) {
	t.Parallel()
	kinds := diskFaults
	if *faultsFlag > 0 {
		kinds = append(kinds, moreDiskFaults...)
	}
	startNemesis(t, mountSmallDisk).run(kinds, (*faultsFlag+9)/10)
}

// mountSmallDisk puts the node's directory on a tmpfs.
func mountSmallDisk(n *node) {
	path := n.t.TempDir()
	if err := syscall.Mount("tmpfs", path, "tmpfs", 0, "size=48m"); err != nil {
		lacks(n.t, "root that may mount a tmpfs", err)
	}
	n.t.Cleanup(func() { syscall.Unmount(path, syscall.MNT_DETACH) })
	n.dir = filepath.Join(path, "data")
}

func (n *node) filler() string { return filepath.Join(filepath.Dir(n.dir), "filler") }

// takeSpace takes all free space of the node's disk.
func (n *node) takeSpace() {
	f, err := os.OpenFile(n.filler(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	check(n.t, err)
	defer f.Close()
	for block := make([]byte, 256<<10); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		n.t.Fatal(err)
	}
}

// fillDisk writes until the node reports a full disk, or of several nodes the leader.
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
		for _, node := range nodes {
			if s := n.statusOf(node); s.DiskFull && (len(nodes) == 1 || s.ID == n.status.Leader) {
				return true
			}
		}
		return false
	})
}

func (n *nemesis) freeDisk(nodes ...*node) {
	for _, node := range nodes {
		check(n.t, os.Remove(node.filler()))
	}
	n.store("bulk", nil)
}
