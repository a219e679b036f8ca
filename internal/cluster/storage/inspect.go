package storage

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
)

// An Inspector makes the checks of Open on what wal.Inspect reads from a member's directory.
type Inspector struct {
	replay       replay
	reconfigured bool // an entry after the checkpoint changes the membership
}

// NewInspector begins with the newest snapshot. It does not read its blocks.
func NewInspector(s *wal.Snapshot) (*Inspector, error) {
	i := new(Inspector)
	if err := i.replay.snapshot(s); err != nil {
		return nil, err
	}
	return i, nil
}

// A Change is a store.Record in an entry.
type Change struct {
	Index, Term uint64 // of the entry
	Position    uint64 // in the group
	Record      []byte
}

// Record checks the next record of the log, and passes each change in it that the snapshot
// lacks to f. That includes entries that are not committed, or that later ones replace.
func (i *Inspector) Record(from wal.Record, f func(Change) error) error {
	r, err := i.replay.record(from)
	c := &i.replay.meta.Checkpoint
	if r.entry.GetType() != pb.EntryNormal && from.Index > c.Cursor.Index {
		i.reconfigured = true
	}
	if err != nil || !group.IsRound(r.entry) {
		return err
	}
	h, records, err := group.ParseEntry(r.entry.GetData())
	if err != nil {
		return err
	}
	_, err = h.Each(records, func(_, position uint64, record []byte) error {
		if from.Index <= c.Cursor.Index || position <= c.Image.Position {
			return nil
		}
		return f(Change{from.Index, r.entry.GetTerm(), position, record})
	})
	return err
}

// Finish is called after the last record. It checks that the log is complete.
func (i *Inspector) Finish() error { return i.replay.finish() }

// Holds reports whether the log still has the entry of a change, after the records so far.
func (i *Inspector) Holds(c Change) bool { return i.replay.outline.has(point{c.Index, c.Term}) }

// Committed returns the last entry that is known to be committed. The stored commit index lags, but the only
// voter of a cluster has committed all that it has stored.
func (i *Inspector) Committed() uint64 {
	r := &i.replay
	m := &r.meta.Checkpoint.Membership
	alone := len(m.Voters) == 1 && m.Voters[0] == r.meta.Identity.Node && len(m.Outgoing) == 0
	if alone && !i.reconfigured {
		return r.outline.last()
	}
	return r.state.Commit
}

// A Summary describes the directory of a member.
type Summary struct {
	Identity    group.Identity
	State       group.HardState  // the stored commit index can be behind the true one
	Checkpoint  group.Checkpoint // zero if no snapshot has been received
	First, Last uint64           // indexes of the entries; First is Last+1 if there are none
	LastTerm    uint64           // of the entry at Last
}

// Summary describes what has been read so far.
func (i *Inspector) Summary() Summary {
	r := &i.replay
	last := r.outline.at(r.outline.last())
	return Summary{r.meta.Identity, r.state, r.meta.Checkpoint, r.outline.base().Index + 1, last.Index, last.Term}
}
