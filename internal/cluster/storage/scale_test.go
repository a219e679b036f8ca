package storage

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// newSizedMember returns a member with large segments, and a limit on entries.
func newSizedMember(t *testing.T, disk *sim.Disk, entries int64) *member {
	m, large := &member{t: t, disk: disk}, tiny
	large.firstSegment, large.segment, large.entries = 1<<20, 1<<20, entries
	options := m.options()
	options.sizes = &large
	var err error
	m.Storage, err = Create(options, testIdentity)
	must(t, err)
	t.Cleanup(func() { m.Close() })
	return m
}

func TestManyEntriesMakeASnapshotDue(t *testing.T) {
	m := newSizedMember(t, sim.NewDisk(1), 100)
	m.extend(100, 1)
	atLimit := m.Overdue()
	m.extend(1, 1)
	m.settle()
	if atLimit || !m.OverdueWithout(1<<30, 0) || m.OverdueWithout(0, 1) {
		t.Error("a snapshot is not due exactly above the limit")
	}
	must(t, m.publish(checkpointAt(101, 1), 1))
	if m.Overdue() {
		t.Error("the entries that are kept for a follower make another snapshot due")
	}
}

func TestEntriesAreReadInBulk(t *testing.T) {
	const count, size = 3000, 40
	var reads atomic.Int64
	disk := sim.NewDisk(1)
	disk.Hold = func(op, name string) {
		if op == "read" && strings.HasSuffix(name, ".log") {
			reads.Add(1)
		}
	}
	m := newSizedMember(t, disk, count)
	m.extend(count, size)
	m.settle()
	reads.Store(0)
	entries, err := m.Entries(1, count+1, math.MaxUint64)
	if err != nil || len(entries) != count || reads.Load() > count/20 {
		t.Fatalf("got %d entries and %v with %d reads", len(entries), err, reads.Load())
	}
	for i, e := range entries {
		if !proto.Equal(e, entry(uint64(i+1), 1, size)) {
			t.Fatalf("entry %d is %v", i+1, e)
		}
	}

	names, err := disk.List()
	must(t, err)
	segment := names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".log") })]
	content := disk.Content(segment)
	content[bytes.Index(content, entries[50].Data)]++
	disk.SetContent(segment, content)
	if _, err := m.Entries(1, 100, math.MaxUint64); err == nil || m.Err() == nil {
		t.Error("a corrupt entry among others is not detected")
	}
}

func TestLogForAStuckFollowerIsBounded(t *testing.T) {
	const stuck, step = 10, 100
	for name, c := range map[string]struct {
		entries int64
		keptTo  uint64 // the last snapshot that keeps its log
	}{"by bytes": {1000, 500}, "by entries": {100, 300}} {
		m := newSizedMember(t, sim.NewDisk(1), c.entries)
		for last := uint64(step); last <= 7*step; last += step {
			m.extend(step, 100-entryOverhead)
			m.settle()
			moving := last - step/2
			must(t, m.publish(checkpointAt(last, 1), last, stuck, moving))
			want := moving + 1
			if last <= c.keptTo {
				want = stuck + 1
			}
			if first, _ := m.FirstIndex(); first != want {
				t.Errorf("%s: after a snapshot at %d, the log begins at %d, want %d", name, last, first, want)
			}
		}
	}
}

func TestMembershipChangesFollowTheLog(t *testing.T) {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	m.extend(9, 1) // Every third entry is a change.
	state := group.HardState{Term: 2, Commit: 9}
	m.save(group.Write{Entries: []*pb.Entry{entry(10, 1, 1), entry(11, 1, 1)}, State: state})
	m.save(group.Write{Entries: []*pb.Entry{{Index: new(uint64(11)), Term: new(uint64(2))}}, State: state})
	m.settle()
	must(t, m.publish(checkpointAt(2, 1)))
	for range 2 {
		changes, err := m.MembershipChanges()
		if err != nil || len(changes) != 2 || changes[0].GetIndex() != 5 || changes[1].GetIndex() != 8 {
			t.Fatalf("got %v and %v, want the entries 5 and 8", changes, err)
		}
		m.reopen(m.disk)
	}
}

func TestTotalsMatchASlice(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var got totals
	var want []int64
	for range 200 {
		want = want[:random.IntN(len(want)+1)]
		for range 1 + random.IntN(3*totalsChunk) {
			total := random.Int64()
			got.setLast(uint64(len(want)), total)
			want = append(want, total)
		}
		n := random.IntN(len(want))
		got.drop(uint64(n))
		want = want[n:]
		for i, total := range want {
			if got.length != uint64(len(want)) || got.at(uint64(i)) != total {
				t.Fatalf("element %d of %d differs", i, len(want))
			}
		}
	}
}

func TestLimitsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "entries have no limit", Test: "TestManyEntriesMakeASnapshotDue",
			File: "compaction.go", Old: "tooMany := ", New: "tooMany := !active && ",
		},
		{
			Name: "a stuck follower keeps the log for ever", Test: "TestLogForAStuckFollowerIsBounded",
			File: "compaction.go", Old: "withinLimits := ", New: "withinLimits := active || ",
		},
		{
			Name: "entries are read one at a time", Test: "TestEntriesAreReadInBulk",
			File: "read.go", Old: "records, err := ", New: "if active { end = p.Index + 1 }; records, err := ",
		},
	})
}
