package storage

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

func newRetaining(t *testing.T) *member {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	m.retain = 1 << 20
	m.reopen(m.disk)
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
	must(t, m.ReadRetained(0, math.MaxUint64, func(e *pb.Entry) bool {
		if e.GetIndex() < 200 {
			t.Errorf("entry %d is still retained", e.GetIndex())
		}
		return false
	}))
}
