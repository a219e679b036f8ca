package storage

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// tiny makes a few entries cross segments, leave the cache and exceed the tail.
var tiny = sizes{
	firstSegment: 2 << 10, segment: 4 << 10, unsynced: 2 << 10, recent: 600, tail: 1000, catchUp: 50_000, entries: 1 << 20,
}

var testIdentity = group.Identity{Cluster: 7, Node: 2, Address: "b:1", MaxItemSize: 1 << 10}

var must = testutil.Must

// A member is a Storage on a simulated disk.
type member struct {
	*Storage
	t      testing.TB
	disk   *sim.Disk
	number uint64 // of the last Write
	synced atomic.Uint64
	retain int64 // Options.RetainLog
}

func (m *member) options() Options {
	return Options{FS: m.disk, Memory: 16 << 20, RetainLog: m.retain, sizes: &tiny, Synced: func(number uint64) {
		if before := m.synced.Swap(number); before >= number {
			m.t.Errorf("Write %d was reported after %d", number, before)
		}
	}}
}

func newMember(t testing.TB, disk *sim.Disk, id group.Identity) *member {
	t.Helper()
	m := &member{t: t, disk: disk}
	var err error
	m.Storage, err = Create(m.options(), id)
	must(t, err)
	t.Cleanup(func() { m.Close() })
	return m
}

// reopen closes m and opens it on a disk, which may be the result of a crash.
func (m *member) reopen(disk *sim.Disk) {
	m.t.Helper()
	m.Close()
	m.disk = disk
	s, err := Open(m.options())
	must(m.t, err)
	m.Storage = s
}

func (m *member) save(w group.Write) {
	m.number++
	w.Number = m.number
	m.Save(w)
}

// settle waits until all Writes are durable or the Storage has failed.
func (m *member) settle() bool {
	m.t.Helper()
	testutil.Eventually(m.t, "the Writes are durable", func() bool { return m.synced.Load() == m.number || m.Err() != nil })
	return m.Err() == nil
}

// extend saves and commits n entries of term 1, without waiting.
func (m *member) extend(n, size int) {
	for range n {
		last, _ := m.LastIndex()
		m.save(group.Write{Entries: []*pb.Entry{entry(last+1, 1, size)}, State: group.HardState{Term: 1, Commit: last + 1}})
	}
}

// publish takes a snapshot with one item.
func (m *member) publish(c group.Checkpoint, followers ...uint64) error {
	w, err := m.CreateSnapshot()
	if err != nil {
		return err
	}
	if err := w.Block(itemBlock("key")); err != nil {
		w.Abort()
		return err
	}
	return w.Publish(c, followers)
}

func (m *member) snapshotBytes() []byte {
	m.t.Helper()
	s, _, err := m.OpenSnapshot()
	must(m.t, err)
	defer s.Close()
	b, err := io.ReadAll(io.NewSectionReader(s, 0, s.Size))
	must(m.t, err)
	return b
}

func itemBlock(key string) []byte {
	return store.AppendItem(nil, 1, &store.Record{Effects: []store.Effect{{Kind: store.Put, Key: []byte(key)}}})
}

func entry(index, term uint64, size int) *pb.Entry {
	e := &pb.Entry{Index: &index, Term: &term, Type: new(pb.EntryType(index % 3))}
	for i := range size {
		e.Data = append(e.Data, byte(uint64(i)+index*term))
	}
	return e
}

func checkpointAt(index, term uint64) group.Checkpoint {
	return group.Checkpoint{Cursor: group.Cursor{Index: index, Term: term}, Membership: group.Alone(group.Member{ID: index})}
}

func isCompacted(err error) bool { return errors.Is(err, raft.ErrCompacted) }
