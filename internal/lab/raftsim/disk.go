package raftsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
)

// A snapshot is immutable once it is published.
type snapshot struct {
	checkpoint group.Checkpoint
	items      []byte

	// exactFrom is an entry from which on a Table that was loaded from the snapshot equals the
	// others. Before it, the Table may lack items that expired during the capture.
	exactFrom uint64
}

type write struct {
	group.Write
	install *snapshot
}

// contents is what a disk holds.
type contents struct {
	state    group.HardState
	snapshot *snapshot // nil in a new member
	base     uint64    // the index before the first entry
	baseTerm uint64
	entries  []*pb.Entry
}

func (c *contents) last() uint64 { return c.base + uint64(len(c.entries)) }

func (c *contents) write(w write) {
	if w.install != nil {
		at := w.install.checkpoint.Cursor
		*c = contents{snapshot: w.install, base: at.Index, baseTerm: at.Term}
	}
	if len(w.Entries) > 0 {
		c.appendEntries(w.Entries)
	}
	c.state = w.State
	c.state.Commit = min(c.state.Commit, c.last())
}

// appendEntries adds the leader's entries to a node's log. Raft has already found the last entry
// on which both logs agree, and the new ones begin just after it. Any later entries in this log
// conflict with the leader's. They cannot have been committed, and are discarded.
func (c *contents) appendEntries(entries []*pb.Entry) {
	agreed := entries[0].GetIndex() - 1
	if agreed != c.last() {
		c.entries = slices.Clone(c.entries[:agreed-c.base]) // a copy: Raft may still read the old ones
	}
	c.entries = append(c.entries, entries...)
}

// publish keeps up to tail entries before the snapshot.
func (c *contents) publish(s *snapshot, tail uint64) {
	c.snapshot = s
	if index := s.checkpoint.Cursor.Index; index > c.base+tail {
		drop := index - tail - c.base
		c.base, c.baseTerm, c.entries = c.base+drop, c.entries[drop-1].GetTerm(), c.entries[drop:]
	}
}

// A disk is the storage of one machine, with the semantics of package storage. It also holds what
// else outlives a crash.
type disk struct {
	id    uint64 // of the node; 0 until it has joined
	token uint64 // of its request to join; 0 if it is not to join

	visible  contents
	durable  contents
	unsynced []write
	received *snapshot // for the next Write that installs one

	limit uint64 // the number of entries after which a snapshot is overdue; 0: never
	full  bool

	memory       int64
	skew         time.Duration // of the machine's wall clock
	fullUntil    time.Duration // by the world's clock
	stalledUntil time.Duration
	congested    bool // see Congestion
}

// open keeps a random part of the unsynced writes, of which the last may be torn.
func (d *disk) open(random *rand.Rand) (lost bool) {
	keep := random.IntN(len(d.unsynced) + 1)
	if lost = keep < len(d.unsynced); lost {
		if torn := &d.unsynced[keep]; len(torn.Entries) > 1 {
			torn.Entries = torn.Entries[:1+random.IntN(len(torn.Entries)-1)]
			keep++
		}
	}
	d.sync(keep)
	d.unsynced, d.visible = nil, d.durable
	d.visible.entries = slices.Clone(d.durable.entries)
	return lost
}

// sync makes the first n unsynced writes durable, and returns the number of the last.
func (d *disk) sync(n int) (number uint64) {
	for _, w := range d.unsynced[:n] {
		d.durable.write(w)
		number = w.Number
	}
	d.unsynced = d.unsynced[n:]
	return number
}

func (d *disk) installing() bool { return d.visible.snapshot != d.durable.snapshot }

func (d *disk) publish(s *snapshot, tail uint64) error {
	at := s.checkpoint.Cursor
	if term, err := d.Term(at.Index); err != nil || term != at.Term || at.Index > d.durable.last() || at.Index < d.Newest().Cursor.Index {
		return fmt.Errorf("cannot publish a snapshot at entry %d of term %d", at.Index, at.Term)
	}
	d.visible.publish(s, tail)
	d.durable.publish(s, tail)
	return nil
}

// The remaining methods implement replica.Storage.

func (d *disk) Save(w group.Write) {
	saved := write{Write: w}
	if w.Install != nil {
		saved.install = d.received
	}
	d.visible.write(saved)
	d.unsynced = append(d.unsynced, saved)
}

func (d *disk) InitialState() (*pb.HardState, *pb.ConfState, error) {
	state, newest := d.visible.state, d.Newest()
	state.Commit = max(state.Commit, newest.Cursor.Index)
	return &pb.HardState{Term: &state.Term, Vote: &state.Vote, Commit: &state.Commit}, newest.Membership.ConfState(), nil
}

func (d *disk) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	c := &d.visible
	if lo <= c.base {
		return nil, raft.ErrCompacted
	}
	if hi > c.last()+1 {
		return nil, raft.ErrUnavailable
	}
	entries, size := c.entries[lo-c.base-1:hi-c.base-1], uint64(0)
	for i, e := range entries {
		if size += uint64(len(e.GetData())); size > maxSize && i > 0 {
			return slices.Clip(entries[:i]), nil
		}
	}
	return slices.Clip(entries), nil
}

func (d *disk) MembershipChanges() (changes []*pb.Entry, _ error) {
	for _, e := range d.visible.entries {
		if e.GetType() == pb.EntryConfChangeV2 && e.GetIndex() > d.Newest().Cursor.Index {
			changes = append(changes, e)
		}
	}
	return changes, nil
}

func (d *disk) Term(i uint64) (uint64, error) {
	switch c := &d.visible; {
	case i < c.base:
		return 0, raft.ErrCompacted
	case i > c.last():
		return 0, raft.ErrUnavailable
	case i == c.base:
		return c.baseTerm, nil
	default:
		return c.entries[i-c.base-1].GetTerm(), nil
	}
}

func (d *disk) FirstIndex() (uint64, error) { return d.visible.base + 1, nil }
func (d *disk) LastIndex() (uint64, error)  { return d.visible.last(), nil }
func (d *disk) Full() bool                  { return d.full }

func (d *disk) Overdue() bool {
	return d.limit > 0 && d.visible.last() >= d.Newest().Cursor.Index+d.limit
}

func (d *disk) Snapshot() (*pb.Snapshot, error) {
	newest := d.Newest()
	return newest.Snapshot(), nil
}

func (d *disk) Newest() group.Checkpoint {
	if d.visible.snapshot == nil {
		return group.Checkpoint{}
	}
	return d.visible.snapshot.checkpoint
}
