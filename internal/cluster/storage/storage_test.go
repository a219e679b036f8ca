package storage

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
	"weensydb/sim"
)

func TestSaveCostsOneSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t, sim.NewDisk(1), testIdentity)
		for _, step := range []struct {
			write group.Write
			syncs int
		}{
			{group.Write{State: group.HardState{Term: 1, Vote: 3}}, 1},
			{group.Write{State: group.HardState{Term: 2}, Entries: []*pb.Entry{entry(1, 2, 9), entry(2, 2, 9), entry(3, 2, 9)}}, 1},
			{group.Write{State: group.HardState{Term: 2}, Entries: []*pb.Entry{entry(4, 2, 9)}}, 1},
			{group.Write{State: group.HardState{Term: 2, Commit: 4}}, 0},
		} {
			synctest.Wait()
			before := m.disk.Syncs()
			m.save(step.write)
			synctest.Wait() // no time passes
			if syncs := m.disk.Syncs() - before; syncs != step.syncs || m.synced.Load() != m.number {
				t.Fatalf("Write %d: %d syncs, want %d; %d reported", m.number, syncs, step.syncs, m.synced.Load())
			}
		}
	})
}

func TestCommitIsReportedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var holding atomic.Bool
		d, release := sim.NewDisk(1), make(chan struct{})
		d.Hold = func(op, _ string) {
			if op == "sync" && holding.Load() {
				<-release
			}
		}
		m := newMember(t, d, testIdentity)
		holding.Store(true)
		m.save(group.Write{State: group.HardState{Term: 1}, Entries: []*pb.Entry{entry(1, 1, 9)}})
		m.save(group.Write{State: group.HardState{Term: 1, Commit: 1}})
		synctest.Wait()
		early := m.synced.Load()
		close(release)
		synctest.Wait()
		if early != 0 || m.synced.Load() != 2 {
			t.Errorf("%d reported before the sync and %d after it", early, m.synced.Load())
		}
	})
}

func TestLargestEntryFits(t *testing.T) {
	t.Parallel()
	synced := make(chan uint64, 1)
	s, err := Create(Options{Dir: t.TempDir(), Memory: 16 << 20, Synced: func(n uint64) { synced <- n }}, testIdentity)
	must(t, err)
	defer s.Close()
	e := &pb.Entry{Index: new(uint64(1)), Term: new(uint64(math.MaxUint64)), Data: make([]byte, group.MaxEntry(testIdentity.MaxItemSize))}
	s.Save(group.Write{Number: 1, Entries: []*pb.Entry{e}, State: group.HardState{Term: math.MaxUint64, Vote: math.MaxUint64}})
	select {
	case <-synced:
	case <-s.Failed():
		t.Fatal(s.Err())
	}
	if got, err := s.Entries(1, 2, 0); err != nil || !equalEntries(got, []*pb.Entry{e}) {
		t.Error("the entry was not read back:", err)
	}
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t, sim.NewDisk(1), testIdentity)
		m.extend(60, 100)
		m.settle()
		synctest.Wait()
		m.disk.SetCapacity(m.disk.Used() + 1000) // for a snapshot, but not for a segment
		for !m.Full() {
			m.extend(1, 100)
			synctest.Wait()
		}
		m.extend(5, 0)
		synctest.Wait()
		durable := m.number
		if m.synced.Load() != durable {
			t.Fatal("there is no room for small entries when Full becomes true")
		}

		m.extend(40, 100)
		time.Sleep(time.Minute)
		if entries, err := m.Entries(1, m.number+1, math.MaxUint64); err != nil || uint64(len(entries)) != m.number || m.synced.Load() == m.number {
			t.Fatalf("%d of %d entries are visible and %d durable: %v", len(entries), m.number, m.synced.Load(), err)
		}
		if err := m.publish(checkpointAt(m.number, 1)); err == nil {
			t.Fatal("a snapshot of an entry in the backlog was published")
		}
		if !m.Overdue() {
			t.Fatal("a snapshot would free space, but is not overdue")
		}
		must(t, m.publish(checkpointAt(durable, 1)))
		if first, _ := m.FirstIndex(); first != durable+1 {
			t.Errorf("the log begins at %d: a full disk keeps no tail before %d", first, durable+1)
		}
		if !m.settle() {
			t.Fatal(m.Err())
		}
	})
}

func TestPublishKeepsTail(t *testing.T) {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	m.extend(200, 104)
	m.settle()
	if !m.Overdue() {
		t.Error("a long log is not overdue")
	}
	must(t, m.publish(checkpointAt(198, 1)))
	if _, err := m.disk.Open("0000000000000004.log"); err == nil {
		t.Error("a segment before the tail was kept")
	}
	for range 2 {
		first, _ := m.FirstIndex()
		if log, _ := m.SinceSnapshot(); first != 194 || log != 400 || m.Overdue() {
			t.Errorf("the log begins at %d and has %d bytes after the snapshot, want 194 and 400", first, log)
		}
		m.reopen(m.disk.Crash())
	}
	for _, p := range []point{{197, 1}, {199, 2}, {201, 1}} {
		if err := m.publish(checkpointAt(p.Index, p.Term)); err == nil || errors.Is(err, wal.ErrSnapshot) {
			t.Errorf("Publish at %v: %v", p, err)
		}
	}
}

func TestVoteSurvivesCompaction(t *testing.T) {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	m.save(group.Write{State: group.HardState{Term: 5, Vote: 3}})
	m.save(group.Write{State: group.HardState{Term: 5, Vote: 3, Commit: 1}, Entries: []*pb.Entry{entry(1, 4, int(tiny.tail))}})
	m.settle()
	must(t, m.publish(checkpointAt(1, 4)))
	m.reopen(m.disk.Crash())
	first, _ := m.FirstIndex()
	if state, _, _ := m.InitialState(); first != 2 || state.GetTerm() != 5 || state.GetVote() != 3 || state.GetCommit() != 1 {
		t.Errorf("state %v, first index %d", state, first)
	}
}

func TestReadDuringCompaction(t *testing.T) {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	var done atomic.Bool
	var reader sync.WaitGroup
	defer reader.Wait()
	defer done.Store(true)
	reader.Go(func() {
		for !done.Load() {
			first, _ := m.FirstIndex()
			last, _ := m.LastIndex()
			entries, err := m.Entries(first, last+1, math.MaxUint64)
			if err != nil && !isCompacted(err) {
				t.Error(err)
			}
			for i, e := range entries {
				if !equalEntries([]*pb.Entry{e}, []*pb.Entry{entry(first+uint64(i), 1, 100)}) {
					t.Errorf("entry %d is %v", first+uint64(i), e)
				}
			}
		}
	})
	for range 20 {
		m.extend(40, 100)
		m.settle()
		must(t, m.publish(checkpointAt(m.number, 1)))
	}
	must(t, m.Err())
}

func TestCorruptEntry(t *testing.T) {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	m.extend(20, 100)
	m.settle()
	f, err := m.disk.Open("0000000000000001.log")
	must(t, err)
	_, err = f.WriteAt([]byte("xx"), 150)
	must(t, err)
	if _, err := m.Entries(1, 3, math.MaxUint64); !isCompacted(err) {
		t.Error(err)
	}
	failure := m.Close()
	_, err = Open(m.options())
	for _, err := range []error{failure, err} {
		if !errors.As(err, new(*wal.DamageError)) || !strings.Contains(err.Error(), rejoinAdvice) {
			t.Error(err)
		}
	}
}

func TestFailedSync(t *testing.T) {
	var broken atomic.Bool
	d := sim.NewDisk(1)
	d.Refuse = func(op, _ string) error {
		if op == "sync" && broken.Load() {
			return syscall.EIO
		}
		return nil
	}
	m := newMember(t, d, testIdentity)
	broken.Store(true)
	m.extend(1, 10)
	<-m.Failed()
	m.save(group.Write{State: group.HardState{Term: 1, Commit: 1}})
	if err := m.Close(); !errors.Is(err, syscall.EIO) || m.synced.Load() != 0 {
		t.Errorf("%v, with %d reported", err, m.synced.Load())
	}
}

func TestInvalidWrite(t *testing.T) {
	for want, w := range map[string]group.Write{
		"does not continue": {Entries: []*pb.Entry{entry(2, 1, 0)}},
		"was not received":  {Install: new(checkpointAt(5, 1))},
		"does not fit":      {Entries: []*pb.Entry{entry(1, 1, int(tiny.segment))}},
	} {
		m := newMember(t, sim.NewDisk(1), testIdentity)
		m.save(w)
		if m.settle() || !strings.Contains(m.Err().Error(), want) {
			t.Errorf("%v, want %q", m.Err(), want)
		}
	}
}

func TestTransferSnapshot(t *testing.T) {
	leader := newMember(t, sim.NewDisk(1), group.Identity{Cluster: testIdentity.Cluster, Node: 1, MaxItemSize: 1 << 10})
	if _, _, err := leader.OpenSnapshot(); !errors.Is(err, wal.ErrNoSnapshot) {
		t.Fatal(err)
	}
	leader.extend(30, 100)
	leader.settle()
	must(t, leader.publish(checkpointAt(30, 1)))

	m := newMember(t, sim.NewDisk(2), testIdentity)
	source := bytes.NewReader(append(leader.snapshotBytes(), "next"...))
	r, err := m.Receive(source)
	must(t, err)
	if _, err := m.CreateSnapshot(); !errors.Is(err, wal.ErrSnapshot) || source.Len() != len("next") {
		t.Fatalf("CreateSnapshot: %v; %d bytes are unread", err, source.Len())
	}
	m.save(group.Write{Install: &r.Checkpoint, State: group.HardState{Term: 3, Vote: 2, Commit: 30}})
	r.Discard()
	m.settle()
	m.reopen(m.disk.Crash())

	s, c, err := m.OpenSnapshot()
	must(t, err)
	defer s.Close()
	var blocks []byte
	must(t, s.Blocks(1, func(raw []byte) error { blocks = append(blocks, raw...); return nil }))
	state, _, _ := m.InitialState()
	if m.Identity() != testIdentity || state.GetTerm() != 3 || state.GetVote() != 2 || pointOf(&c) != (point{30, 1}) || !bytes.Equal(blocks, itemBlock("key")) {
		t.Errorf("%+v with state %v has %q at %+v", m.Identity(), state, blocks, c)
	}
}

func TestReceiveRefuses(t *testing.T) {
	c := checkpointAt(5, 1)
	good := leaderSnapshot(c, itemBlock("key"))
	flipped := bytes.Clone(good)
	flipped[110]++
	foreign, newer := meta{Identity: testIdentity, Stream: 1, Checkpoint: c}, c
	foreign.Identity.Cluster++
	newer.Membership.Version = group.MaxVersion + 1

	m := newMember(t, sim.NewDisk(1), testIdentity)
	for want, snapshot := range map[string][]byte{
		"ends within":         good[:len(good)-1],
		"block 1 is corrupt":  flipped,
		"more than the limit": leaderSnapshot(c, make([]byte, group.MaxEntry(testIdentity.MaxItemSize)+1)),
		"block 1 of":          leaderSnapshot(c, []byte("no items")),
		"has no checkpoint":   leaderSnapshot(group.Checkpoint{}),
		"format version":      leaderSnapshot(newer),
		"is from cluster":     rawSnapshot(true, foreign.encode()),
		"invalid snapshot":    rawSnapshot(true, []byte("{}")),
		"not from a cluster":  rawSnapshot(false, nil),
	} {
		if _, err := m.Receive(bytes.NewReader(snapshot)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if _, err := m.disk.Open("snapshot.tmp"); err == nil {
		t.Error("a refused snapshot was kept")
	}
	r, err := m.Receive(bytes.NewReader(good))
	must(t, err)
	r.Discard()
}

func TestOpenRefuses(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{filepath.Join(root, "missing"), root} {
		if _, err := Open(Options{Dir: dir}); err != ErrEmpty {
			t.Error(err)
		}
	}
	if files, _ := os.ReadDir(root); len(files) > 0 {
		t.Error("Open has created", files)
	}

	m := newMember(t, sim.NewDisk(1), testIdentity)
	must(t, m.Close())
	o := m.options()
	if _, err := Create(o, testIdentity); err != ErrMember {
		t.Error("Create:", err)
	}
	if _, err := Init(o, "a:1"); err != ErrMember {
		t.Error("Init:", err)
	}
	if _, err := Recover(o, ""); err == nil || !strings.Contains(err.Error(), "not received any data") {
		t.Error("Recover:", err)
	}
	o.MaxItemSize = 2 << 10
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "max item size 2048 differs") {
		t.Error(err)
	}
}

func TestBackupOfTruncatedFile(t *testing.T) {
	dir := t.TempDir()
	m := &member{t: t}
	o := m.options()
	o.Dir, o.FS = dir, nil
	var err error
	m.Storage, err = Create(o, testIdentity)
	must(t, err)
	defer m.Close()
	m.extend(1, 1)
	m.settle()
	must(t, m.publish(checkpointAt(1, 1)))
	b, err := m.OpenBackup()
	must(t, err)
	defer b.Close()
	must(t, os.Truncate(filepath.Join(dir, "0000000000000000.snap"), 70))
	if _, err := io.ReadAll(b); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Error(err)
	}
}

func BenchmarkSave(b *testing.B) {
	synced := make(chan uint64, 1)
	s, err := Create(Options{Dir: b.TempDir(), Synced: func(n uint64) { synced <- n }}, testIdentity)
	must(b, err)
	defer s.Close()
	data, term := make([]byte, 4<<10), uint64(1)
	b.ReportAllocs()
	for n := uint64(1); b.Loop(); n++ {
		s.Save(group.Write{Number: n, Entries: []*pb.Entry{{Index: new(n), Term: &term, Data: data}}, State: group.HardState{Term: term, Commit: n - 1}})
		<-synced
	}
}
