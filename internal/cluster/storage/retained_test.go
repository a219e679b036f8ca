package storage

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

func newRetaining(t *testing.T) *member {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	m.retain = 1 << 20
	m.reopen(m.disk)
	return m
}

// newInitialized is newRetaining for a directory that a single node has used.
func newInitialized(t *testing.T) *member {
	m := &member{t: t, disk: singleNode(t, sim.NewDisk(1), []byte("value"), true), retain: 1 << 20}
	must(t, initialize(m.disk))
	var err error
	m.Storage, err = Open(m.options())
	must(t, err)
	t.Cleanup(func() { m.Close() })
	return m
}

// roundAt returns an entry whose positions begin at ten times its index.
func roundAt(index, term uint64) *pb.Entry {
	h := group.Header{Version: group.MaxVersion, First: 10 * index}
	return &pb.Entry{Index: &index, Term: &term, Type: new(pb.EntryNormal), Data: append(h.AppendTo(nil), make([]byte, 100)...)}
}

func TestRetainedRoundsAreTheCommittedOnes(t *testing.T) {
	m, rng := newRetaining(t), rand.New(rand.NewPCG(testutil.Seed(t), 0))
	terms, state := []uint64{0}, group.HardState{Term: 1} // by index
	for len(terms) < 400 {
		if rng.IntN(5) == 0 { // a new leader replaces what is not committed
			state.Term++
			terms = terms[:state.Commit+1]
		} else if rng.IntN(3) == 0 {
			state.Commit = uint64(len(terms) - 1)
		}
		m.save(group.Write{Entries: []*pb.Entry{roundAt(uint64(len(terms)), state.Term)}, State: state})
		terms = append(terms, state.Term)
	}
	m.settle()
	must(t, m.publish(checkpointAt(state.Commit, terms[state.Commit])))
	for range 2 {
		first, _ := m.FirstIndex()
		if indexed, _, _ := m.log.Bounds(m.stream); indexed < 200 || first < 200 {
			t.Fatalf("Raft's log begins at %d, and the index in memory at %d", first, indexed)
		}
		for range 50 {
			from := 1 + rng.Uint64N(first-1)
			var got []uint64
			must(t, m.ReadRetained(10*from+5, first, func(e *pb.Entry) bool {
				if e.GetIndex() >= from {
					got = append(got, e.GetTerm())
				}
				return true
			}))
			if !slices.Equal(got, terms[from:first]) {
				t.Fatalf("from entry %d: got the terms %v, want %v", from, got, terms[from:first])
			}
		}
		m.reopen(m.disk.Crash())
	}
}

func TestFullDiskReleasesRetainedRounds(t *testing.T) {
	m, last := newRetaining(t), uint64(0)
	extend := func() {
		last++
		m.save(group.Write{Entries: []*pb.Entry{roundAt(last, 1)}, State: group.HardState{Term: 1, Commit: last}})
	}
	for last < 300 {
		extend()
	}
	m.settle()
	must(t, m.publish(checkpointAt(300, 1)))
	m.disk.SetCapacity(m.disk.Used())
	testutil.Eventually(t, "the disk is full", func() bool {
		extend()
		return m.Full()
	})
	w, err := m.CreateSnapshot()
	must(t, err)
	w.Abort()
	m.settle()
	first, _ := m.FirstIndex()
	must(t, m.ReadRetained(0, first, func(e *pb.Entry) bool {
		if e.GetIndex() < 200 {
			t.Errorf("entry %d is still retained", e.GetIndex())
		}
		return false
	}))
}

// commitRounds appends rounds of term 1 up to an index, with a commit index that lags by so many entries.
func (m *member) commitRounds(through, lag uint64) {
	for last, _ := m.LastIndex(); last < through; last++ {
		state := group.HardState{Term: 1, Commit: max(last+1, lag+1) - lag}
		m.save(group.Write{Entries: []*pb.Entry{roundAt(last+1, 1)}, State: state})
	}
	m.settle()
}

// wantRetained checks that the retained rounds are those from an index up to Raft's log.
func (m *member) wantRetained(from uint64) {
	m.t.Helper()
	first, _ := m.FirstIndex()
	next := from
	must(m.t, m.ReadRetained(0, first, func(e *pb.Entry) bool {
		if e.GetIndex() != next {
			m.t.Fatalf("got entry %d, want %d", e.GetIndex(), next)
		}
		next++
		return true
	}))
	if next != first || next == from {
		m.t.Errorf("got the entries from %d to %d, and Raft's log begins at %d", from, next-1, first)
	}
}

func TestRoundsAreRetainedBeforeARecordCommitsThem(t *testing.T) {
	m := newRetaining(t)
	m.commitRounds(100, 50)
	must(t, m.publish(checkpointAt(100, 1)))
	m.wantRetained(1)
}

func TestRetainedRoundsFollowTheRecordsOfASingleNode(t *testing.T) {
	m := newInitialized(t)
	m.commitRounds(100, 0)
	must(t, m.publish(checkpointAt(100, 1)))
	m.wantRetained(2)
}

func TestRetainedRoundsFollowTheVotesOfARecoveredCluster(t *testing.T) {
	m := newInitialized(t)
	for index := uint64(2); index <= 100; index++ {
		empty := &pb.Entry{Index: new(index), Term: new(uint64(1))}
		m.save(group.Write{Entries: []*pb.Entry{empty}, State: group.HardState{Term: 1, Commit: index}})
	}
	m.save(group.Write{State: group.HardState{Term: 2, Commit: 100}})
	m.settle()
	must(t, m.Close())
	_, err := Recover(testOptions(m.disk), "")
	must(t, err)
	m.reopen(m.disk)
	m.commitRounds(50, 0)
	must(t, m.publish(checkpointAt(50, 1)))
	m.wantRetained(2)
}

func TestRemovedSegmentsDoNotReviveReplacedRounds(t *testing.T) {
	m := newRetaining(t)
	m.commitRounds(1, 0)
	for index := uint64(2); index <= 100; index++ {
		m.save(group.Write{Entries: []*pb.Entry{roundAt(index, 1)}, State: group.HardState{Term: 1, Commit: 1}})
	}
	for index := uint64(2); index <= 300; index++ {
		m.save(group.Write{Entries: []*pb.Entry{roundAt(index, 2)}, State: group.HardState{Term: 2, Commit: index}})
	}
	m.settle()
	must(t, m.publish(checkpointAt(300, 2)))
	first, _ := m.FirstIndex()
	must(t, m.ReadRetained(0, first, func(e *pb.Entry) bool {
		if e.GetIndex() == 1 { // the reader has the first segment open
			m.releaseRetained()
		} else if e.GetTerm() != 2 {
			t.Fatalf("got entry %d of term %d, which was replaced", e.GetIndex(), e.GetTerm())
		}
		return true
	}))
}

// releaseRetained fills the disk until a snapshot has failed and the next one has removed the retained segments.
func (m *member) releaseRetained() {
	m.t.Helper()
	m.disk.SetCapacity(m.disk.Used())
	for range 2 {
		if w, err := m.CreateSnapshot(); err == nil {
			w.Abort()
		}
	}
}

func TestSearchSkipsTheEntriesBeforeAnInstallation(t *testing.T) {
	m, leader := newRetaining(t), newRetaining(t)
	m.commitRounds(300, 0)
	leader.commitRounds(400, 0)
	must(t, leader.publish(checkpointAt(400, 1)))
	received, err := m.Receive(bytes.NewReader(leader.snapshotBytes()))
	must(t, err)
	m.save(group.Write{Install: &received.Checkpoint, State: group.HardState{Term: 1, Commit: 400}})
	m.commitRounds(500, 0)
	must(t, m.publish(checkpointAt(500, 1)))
	m.wantRetained(401)

	start, err := m.seek(m.stream, 0)
	must(t, err)
	skipped := 0
	must(t, start.reader.Read(func(r wal.Record, _ uint64) bool {
		skipped++
		return r.Stream != m.stream
	}))
	if skipped > 50 {
		t.Errorf("a reader passes %d records of the old stream, which is more than a segment", skipped)
	}
}
