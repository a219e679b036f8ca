package storage

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

var modelRuns = flag.Int("model.runs", 40, "number of random histories in TestModel")

// A version is the state after one record or installation. A crash may leave any version from
// that of the last Write reported.
type version struct {
	number   uint64 // of its Write
	state    group.HardState
	snapshot point       // the last one installed
	entries  []*pb.Entry // all after it
}

func (v *version) last() uint64 { return v.snapshot.Index + uint64(len(v.entries)) }

func (v *version) at(index uint64) point {
	if index == v.snapshot.Index {
		return v.snapshot
	}
	return point{index, v.entries[index-v.snapshot.Index-1].GetTerm()}
}

// A model drives a member as Raft does, and knows what it may hold.
type model struct {
	*member
	rng       *rand.Rand
	now       version
	versions  []version
	published uint64 // index of the last Publish that succeeded
}

// TestModel compares a Storage with raft.MemoryStorage through random appends, suffix rewrites,
// votes, compactions and installations, on a disk that fills up and crashes at any operation. Each
// start may change how much of the log is retained.
func TestModel(t *testing.T) {
	t.Parallel()
	seed := testutil.Seed(t)
	for run := range uint64(*modelRuns) {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			t.Parallel()
			m := &model{member: newMember(t, sim.NewDisk(seed+run), testIdentity), rng: rand.New(rand.NewPCG(seed, run))}
			m.versions = []version{m.now}
			for range 12 {
				m.life()
			}
		})
	}
}

// life runs until a crash, a kill or a Close, and checks what Open finds.
func (m *model) life() {
	if m.rng.IntN(3) > 0 {
		m.disk.CrashAfter(m.rng.IntN(80))
	}
	for range m.rng.IntN(40) {
		if m.step(); m.disk.Crashed() || m.Err() != nil {
			break
		}
		m.compare()
	}
	if err := m.Err(); err != nil && !m.disk.Crashed() && !disk.IsFull(err) {
		m.t.Fatal(err)
	}
	next := m.disk
	switch m.rng.IntN(4) {
	case 0:
		m.Close()
		next = next.Kill()
	case 1:
		next = next.Kill()
	default:
		next = next.Crash()
	}
	m.Close()
	next.SetCapacity(0)
	m.retain = []int64{0, 6 << 10, 1 << 20}[m.rng.IntN(3)]
	m.reopen(next)
	m.recognize()
	m.compare()
}

func (m *model) step() {
	switch n := m.rng.IntN(20); {
	case n < 8:
		m.write(nil, m.now.last()+1, 1+m.rng.IntN(5))
	case n < 10: // a new leader rewrites the uncommitted suffix
		m.now.state.Term, m.now.state.Vote = m.now.state.Term+1, 0
		m.write(nil, m.between(m.now.state.Commit, m.now.last())+1, 1+m.rng.IntN(3))
	case n < 12 && m.now.state.Vote == 0:
		m.now.state.Vote = 1 + m.rng.Uint64N(3)
		m.write(nil, m.now.last()+1, 0)
	case n < 12:
		m.now.state.Term, m.now.state.Vote = m.now.state.Term+1, m.rng.Uint64N(3)
		m.write(nil, m.now.last()+1, 0)
	case n < 13:
		m.write(nil, m.now.last()+1, 0)
	case n < 15:
		m.disk.SetCapacity(0)
		m.settle()
	case n < 16:
		m.disk.SetCapacity(m.disk.Used() + m.rng.Int64N(3000))
	case n < 19:
		m.compact()
	default:
		m.install()
	}
}

func (m *model) between(low, high uint64) uint64 { return low + m.rng.Uint64N(high-low+1) }

// write saves count entries from an index on, and may raise the commit index.
func (m *model) write(install *group.Checkpoint, from uint64, count int) {
	m.now.number, m.now.state.Term = m.number+1, max(m.now.state.Term, 1)
	m.now.state.Commit = m.between(m.now.state.Commit, from+uint64(count)-1)
	w := group.Write{Install: install, State: m.now.state}
	if install != nil || count == 0 {
		m.versions = append(m.versions, m.now)
	}
	for i := range uint64(count) {
		e := entry(from+i, m.now.state.Term, m.rng.IntN(300))
		w.Entries = append(w.Entries, e)
		m.now.entries = append(slices.Clip(m.now.entries[:from+i-m.now.snapshot.Index-1]), e)
		m.versions = append(m.versions, m.now)
	}
	m.save(w)
}

// durable returns the first version that a crash may leave.
func (m *model) durable() int {
	synced, first := m.synced.Load(), 0
	for i, v := range m.versions {
		if v.number <= synced {
			first = i
		}
	}
	return first
}

func (m *model) compact() {
	v := &m.versions[m.durable()]
	low, high := max(m.Newest().Cursor.Index, 1), min(v.state.Commit, v.last())
	if low > high {
		return
	}
	p := v.at(m.between(low, high))
	switch err := m.publish(checkpointAt(p.Index, p.Term)); {
	case err == nil:
		m.published = p.Index
	case !m.disk.Crashed() && !disk.IsFull(err) && !errors.Is(err, wal.ErrSnapshot):
		m.t.Fatal(err)
	}
}

func (m *model) install() {
	p := point{m.between(m.now.state.Commit, m.now.last()+5) + 1, m.now.state.Term + 1}
	r, err := m.Receive(bytes.NewReader(leaderSnapshot(checkpointAt(p.Index, p.Term), itemBlock("key"))))
	switch {
	case err == nil && m.rng.IntN(4) == 0:
		r.Discard()
	case err == nil:
		m.now = version{state: group.HardState{Term: p.Term, Commit: p.Index}, snapshot: p}
		m.write(&r.Checkpoint, p.Index+1, m.rng.IntN(3))
	case !m.disk.Crashed() && !disk.IsFull(err) && !errors.Is(err, wal.ErrSnapshot):
		m.t.Fatal(err)
	}
}

// leaderSnapshot returns the snapshot of node 1 in the cluster of testIdentity.
func leaderSnapshot(c group.Checkpoint, blocks ...[]byte) []byte {
	m := meta{testIdentity, group.HardState{Term: 1 << 30, Vote: 1, Commit: c.Cursor.Index}, 9, pointOf(&c), c}
	m.Identity.Node = 1
	return rawSnapshot(true, m.encode(), blocks...)
}

func rawSnapshot(member bool, meta []byte, blocks ...[]byte) []byte {
	log, err := wal.Open(wal.Options{FS: sim.NewDisk(1), Member: member, SegmentSize: 1 << 10})
	if err != nil {
		panic(err)
	}
	defer log.Close()
	var b bytes.Buffer
	err = log.StreamSnapshot(&b, func(block func([]byte) error) (_ uint64, _ []byte, err error) {
		for _, raw := range blocks {
			err = errors.Join(err, block(raw))
		}
		return 0, meta, err
	})
	if err != nil {
		panic(err)
	}
	return b.Bytes()
}

// recognize finds the version that Open has recovered, and continues from it.
func (m *model) recognize() {
	state, _, _ := m.InitialState()
	first, _ := m.FirstIndex()
	last, _ := m.LastIndex()
	entries, err := m.Entries(first, last+1, math.MaxUint64)
	must(m.t, err)
	newest := m.Newest()
	if m.Identity() != testIdentity || newest.Cursor.Index < m.published {
		m.t.Fatalf("%+v has a snapshot at %d, after one at %d", m.Identity(), newest.Cursor.Index, m.published)
	}
	versions := m.versions[m.durable():]
	// A snapshot may store a term and vote before their Write is durable.
	voted := slices.ContainsFunc(versions, func(v version) bool { return v.state.Term == state.GetTerm() && v.state.Vote == state.GetVote() })
	for _, v := range slices.Backward(versions) {
		if voted && v.state.Term <= state.GetTerm() && v.state.Commit >= state.GetCommit() && v.last() == last && v.snapshot.Index < first &&
			v.at(newest.Cursor.Index) == pointOf(&newest) && equalEntries(entries, v.entries[first-v.snapshot.Index-1:]) {
			v.state, v.number = group.HardState{Term: state.GetTerm(), Vote: state.GetVote(), Commit: state.GetCommit()}, m.number
			m.now, m.versions = v, []version{v}
			m.synced.Store(m.number)
			return
		}
	}
	m.t.Fatalf("entries %d to %d with state %v are none of %d versions from %+v", first, last, state, len(versions), versions[0].state)
}

func equalEntries(a, b []*pb.Entry) bool {
	return slices.EqualFunc(a, b, func(a, b *pb.Entry) bool {
		return a.GetIndex() == b.GetIndex() && a.GetTerm() == b.GetTerm() && a.GetType() == b.GetType() && bytes.Equal(a.GetData(), b.GetData())
	})
}

// compare checks the raft.Storage methods against a MemoryStorage of the current version.
func (m *model) compare() {
	m.t.Helper()
	newest := m.Newest()
	first, _ := m.FirstIndex()
	last, _ := m.LastIndex()
	if last != m.now.last() || first <= m.now.snapshot.Index || first > newest.Cursor.Index+1 {
		m.t.Fatalf("entries %d to %d and a snapshot at %d, want %d to %d", first, last, newest.Cursor.Index, m.now.snapshot.Index+1, m.now.last())
	}
	want := raft.NewMemoryStorage()
	if base := m.now.at(first - 1); base.Index > 0 {
		c := checkpointAt(base.Index, base.Term)
		must(m.t, want.ApplySnapshot(c.Snapshot()))
	}
	must(m.t, want.Append(m.now.entries))

	state, conf, _ := m.InitialState()
	if got := (group.HardState{Term: state.GetTerm(), Vote: state.GetVote(), Commit: state.GetCommit()}); got != m.now.state {
		m.t.Fatalf("state %+v, want %+v", got, m.now.state)
	}
	if c := checkpointAt(newest.Cursor.Index, m.now.at(newest.Cursor.Index).Term); c.Cursor.Index > 0 &&
		(!reflect.DeepEqual(newest, c) || !proto.Equal(conf, c.Membership.ConfState())) {
		m.t.Fatalf("checkpoint %+v with %v, want %+v", newest, conf, c)
	}
	for i := max(first, 2) - 2; i <= last+1; i++ {
		got, err := m.Term(i)
		if term, wantErr := want.Term(i); got != term || err != wantErr {
			m.t.Fatalf("Term(%d) = %d, %v, want %d, %v", i, got, err, term, wantErr)
		}
	}
	if first <= last {
		lo := m.between(first-1, last)
		hi, limit := m.between(lo, last)+1, m.rng.Uint64N(2000)
		got, err := m.Entries(lo, hi, limit)
		entries, wantErr := want.Entries(lo, hi, limit)
		if (err != wantErr || !equalEntries(got, entries)) && !(isCompacted(err) && (m.disk.Crashed() || m.Err() != nil)) {
			m.t.Fatalf("Entries(%d, %d, %d) = %d entries, %v, want %d, %v", lo, hi, limit, len(got), err, len(entries), wantErr)
		}
	}
}
