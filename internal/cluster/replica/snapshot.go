package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
)

type snapshotPhase int

const (
	idle snapshotPhase = iota
	capturing
	committing // a leader waits for the commit of all that it has captured
	publishing
)

// retryTimeouts is the pause after a failed snapshot, unless a client asks for one.
const retryTimeouts = 10

// snapshots is the state of the snapshot in progress. There is one at a time, and requests that
// arrive meanwhile share the next.
type snapshots struct {
	phase      snapshotPhase
	checkpoint group.Checkpoint
	round      uint64 // that must complete, while committing
	cancelled  error
	served     []func(error) // by the one in progress

	wanted  bool
	waiting []func(error)
	retryAt time.Duration
}

// Snapshot takes a snapshot of the present state, and calls done with the result.
func (r *Replica) Snapshot(done func(error)) {
	if r.err != nil {
		done(r.err)
		return
	}
	r.snapshots.waiting = append(r.snapshots.waiting, done)
}

func (r *Replica) tickSnapshot() {
	s := &r.snapshots
	if s.phase == idle && !r.rebuilding && r.config.Storage.Overdue() {
		s.wanted = true
	}
}

// followerIndexes returns the index after which each follower that can catch up will continue. Dropping those
// entries would send it back to the start, perhaps forever.
func (r *Replica) followerIndexes() (indexes []uint64) {
	if !r.leading() {
		return nil
	}
	progress := r.progress()
	for _, m := range r.members().Members {
		p, peer := progress[m.ID], r.peer(m.ID)
		answers := peer.seen && r.now-peer.seenAt <= stallTimeouts*r.config.Timeout // Its link may be saturated.
		switch {
		case m.ID == r.config.ID, peer.Full:
		case p.State == tracker.StateSnapshot: // A transfer fails if it stalls.
			indexes = append(indexes, p.PendingSnapshot)
		case answers && p.State == tracker.StateProbe: // Just after a snapshot, Match is still the old one.
			indexes = append(indexes, p.Next-1)
		case answers:
			indexes = append(indexes, p.Match)
		}
	}
	return indexes
}

func (r *Replica) advanceSnapshot() {
	s := &r.snapshots
	switch {
	case r.err != nil:
	case s.phase == committing && r.rounds.Stable() >= s.round:
		s.phase = publishing
		r.config.Host.Publish(s.checkpoint, r.followerIndexes())
	case s.phase != idle, len(s.waiting) == 0 && (!s.wanted || r.now < s.retryAt):
	case r.rebuilding || r.installing != 0 || r.lead != nil && r.lead.deposed:
	case r.cursor.Index >= r.config.Storage.Newest().Cursor.Index:
		*s = snapshots{
			phase: capturing, served: s.waiting,
			checkpoint: group.Checkpoint{Cursor: r.cursor, Membership: r.membersAt(r.cursor.Index)},
		}
		r.config.Host.Capture()
	}
}

// Captured reports the end of Host.Capture.
func (r *Replica) Captured(image store.Image, err error) {
	s := &r.snapshots
	s.checkpoint.Image = image
	switch {
	case s.cancelled != nil:
		if err == nil {
			r.config.Host.Discard()
		}
		r.endSnapshot(s.cancelled)
	case err != nil:
		r.Published(err)
	case r.lead != nil:
		// The image has uncommitted records, and lacks items whose expiry is not logged yet.
		s.phase, s.round = committing, r.rounds.force()
	default:
		s.phase = publishing
		r.config.Host.Publish(s.checkpoint, r.followerIndexes())
	}
}

// Published reports the end of Host.Publish.
func (r *Replica) Published(err error) {
	if err != nil {
		r.config.Logger.Warn("cannot take a snapshot; the write-ahead log is not truncated", "err", err)
		r.snapshots.retryAt = r.config.Now() + retryTimeouts*r.config.Timeout
	}
	r.endSnapshot(err)
}

func (r *Replica) endSnapshot(err error) {
	s := &r.snapshots
	served := s.served
	s.phase, s.served, s.cancelled = idle, nil, nil
	for _, done := range served {
		done(err)
	}
}

// cancelSnapshot drops a snapshot that may hold uncommitted state, and fails all requests.
func (r *Replica) cancelSnapshot(err error) {
	s := &r.snapshots
	s.served, s.waiting = append(s.served, s.waiting...), nil
	for _, done := range s.served {
		done(err)
	}
	s.served = nil
	switch s.phase {
	case capturing:
		s.cancelled = err
		r.config.Host.CancelCapture()
	case committing:
		s.phase = idle
		r.config.Host.Discard()
	}
}

// sendSnapshot sends the newest snapshot, unless Raft would reject it for not listing its receiver.
func (r *Replica) sendSnapshot(m *pb.Message) {
	newest := r.config.Storage.Newest()
	if _, listed := newest.Membership.Find(m.GetTo()); listed {
		r.config.Host.SendSnapshot(m)
		return
	}
	r.snapshots.wanted = r.snapshots.wanted || r.snapshots.phase == idle
	r.SnapshotSent(m.GetTo(), false)
}

// SnapshotSent reports the end of Host.SendSnapshot.
func (r *Replica) SnapshotSent(to uint64, ok bool) {
	status := raft.SnapshotFailure
	if ok {
		status = raft.SnapshotFinish
	}
	if r.raft != nil {
		r.raft.ReportSnapshot(to, status)
	}
}

// ReceiveSnapshot takes a MsgSnap whose snapshot the Storage has received. It reports whether a
// Write has installed it; otherwise the caller discards it.
func (r *Replica) ReceiveSnapshot(m *pb.Message) (installed bool) {
	before := r.counts.SnapshotsInstalled
	r.Receive(m)
	r.drain()
	return r.counts.SnapshotsInstalled != before
}

// NoSpaceForSnapshot reports that the Storage could not receive a snapshot, because the disk is full. The
// node then replaces its own, which may be far larger than its data, as the leader's would have done.
func (r *Replica) NoSpaceForSnapshot() {
	hasNewerData := !r.rebuilding && r.cursor.Index > r.config.Storage.Newest().Cursor.Index
	switch {
	case r.overflow != nil:
		r.overflow.noSpace = !r.overflow.triedOwnLog
	case hasNewerData && r.snapshots.phase == idle:
		r.snapshots.wanted = true
	}
}

// installed follows the Write that installs a snapshot. The Table is loaded once that is durable.
func (r *Replica) installed(c *group.Checkpoint) {
	r.counts.SnapshotsInstalled++
	r.installing, r.committed, r.rebuilding = r.writes, c.Cursor.Index, true
	r.memberships = []membershipAt{{c.Cursor.Index, c.Membership}}
	r.counts.Memberships++
}
