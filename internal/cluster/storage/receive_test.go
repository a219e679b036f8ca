package storage

import (
	"bytes"
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// A fullDisk has no space for one operation on a snapshot that is being written, while full is set.
type fullDisk struct {
	*sim.Disk
	full    atomic.Bool
	refused atomic.Int64
}

func newFullDisk(operation string) *fullDisk {
	d := &fullDisk{Disk: sim.NewDisk(1)}
	d.Refuse = func(op, name string) error {
		if !d.full.Load() || op != operation || name != "snapshot.tmp" {
			return nil
		}
		d.refused.Add(1)
		return syscall.ENOSPC
	}
	return d
}

// installOnFullDisk returns a member with 3 entries, whose disk has filled between the receipt of the snapshot of
// entry 30 and its installation. Entry 31 follows.
func installOnFullDisk(t *testing.T, d *fullDisk) *member {
	m := newMember(t, d.Disk, testIdentity)
	m.extend(3, 10)
	m.settle()
	r, err := m.Receive(bytes.NewReader(leaderSnapshot(checkpointAt(30, 1), itemBlock("key"))))
	must(t, err)
	d.full.Store(true)
	m.save(group.Write{Install: &r.Checkpoint, State: group.HardState{Term: 1, Commit: 30}})
	m.save(group.Write{Entries: []*pb.Entry{entry(31, 1, 10)}, State: group.HardState{Term: 1, Commit: 30}})
	testutil.Eventually(t, "the installation is repeated", func() bool { return d.refused.Load() > 1 || m.Err() != nil })
	return m
}

func (m *member) wantLog(snapshot, last uint64) {
	m.t.Helper()
	if index, _ := m.LastIndex(); m.Newest().Cursor.Index != snapshot || index != last {
		m.t.Errorf("the snapshot is at %d and the log ends at %d, want %d and %d", m.Newest().Cursor.Index, index, snapshot, last)
	}
}

func TestInstallationWaitsForSpace(t *testing.T) {
	for _, operation := range []string{"write", "rename"} {
		t.Run(operation, func(t *testing.T) {
			d := newFullDisk(operation)
			m := installOnFullDisk(t, d)
			must(t, m.Err())
			if !m.Full() || m.synced.Load() != 3 {
				t.Errorf("full: %v, with Write %d reported", m.Full(), m.synced.Load())
			}
			d.full.Store(false)
			if !m.settle() || m.Full() {
				t.Fatalf("full: %v (%v)", m.Full(), m.Err())
			}
			m.reopen(m.disk.Crash())
			m.wantLog(30, 31)
		})
	}
}

func TestCloseAbandonsAWaitingInstallation(t *testing.T) {
	m := installOnFullDisk(t, newFullDisk("write"))
	must(t, m.Close())
	if m.synced.Load() != 3 {
		t.Errorf("Write %d was reported", m.synced.Load())
	}
	m.reopen(m.disk.Crash())
	m.wantLog(0, 3)
}

// The sender repeats a snapshot that Receive refuses.
func TestReceiveSyncsTheSnapshot(t *testing.T) {
	d := newFullDisk("sync")
	m := newMember(t, d.Disk, testIdentity)
	d.full.Store(true)
	r, err := m.Receive(bytes.NewReader(leaderSnapshot(checkpointAt(30, 1), itemBlock("key"))))
	if err == nil {
		r.Discard()
	}
	if !errors.Is(err, syscall.ENOSPC) || m.Err() != nil {
		t.Errorf("Receive: %v; the Storage: %v", err, m.Err())
	}
}

func TestInstallationRepeatsNoSync(t *testing.T) {
	d := newFullDisk("sync")
	m := installOnFullDisk(t, d)
	if !errors.Is(m.Err(), syscall.ENOSPC) || d.refused.Load() != 1 {
		t.Errorf("%v, after %d syncs", m.Err(), d.refused.Load())
	}
}
