package replica

import (
	"bytes"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// broadcastInterval is how often a ReadIndex goes to all followers. It is also the longest that a
// read is delayed by a chosen follower that has stopped answering.
const broadcastInterval = 4 * time.Millisecond

// A readQuorum is the followers that answered the last broadcast ReadIndex first. They suffice for
// the following ones, which halves the messages of frequent reads. This only drops heartbeats, and
// Raft still counts a quorum of responses, so it cannot affect safety.
type readQuorum struct {
	until   time.Duration // when the next broadcast is due
	context []byte        // of the heartbeats of the last one
	voters  []uint64
	partial bool // the last ReadIndex was not sent to all followers
}

// readIndex asks Raft to confirm the rounds in flight.
func (r *Replica) readIndex() {
	q := &r.lead.readers
	if q.partial = false; r.now >= q.until {
		*q = readQuorum{until: r.now + broadcastInterval, voters: q.voters[:0]}
	}
	r.raft.ReadIndex(r.lead.readContext())
}

// advanceRead broadcasts a ReadIndex that the chosen followers have not answered in time. It
// returns its next deadline.
func (r *Replica) advanceRead() time.Duration {
	switch l := r.lead; {
	case !r.leading() || !l.readers.partial:
	case r.now < l.readers.until: // also between rounds, so that the owner's timer rarely changes
		return l.readers.until
	case l.flights.reading():
		r.readIndex()
	}
	return never
}

// needless reports whether m is the heartbeat of a ReadIndex to a follower that it does not need.
func (r *Replica) needless(m *pb.Message) bool {
	if m.GetType() != pb.MsgHeartbeat || len(m.GetContext()) == 0 || !r.leading() {
		return false
	}
	q := &r.lead.readers
	if q.context == nil {
		q.context = m.GetContext()
	}
	if !r.readersChosen() || r.now >= q.until || slices.Contains(q.voters, m.GetTo()) {
		return false
	}
	q.partial = true
	return true
}

// readersChosen reports whether the readQuorum and the leader form a quorum.
func (r *Replica) readersChosen() bool {
	m := r.members()
	return len(r.lead.readers.voters) >= len(m.Voters)/2 && len(m.Outgoing) == 0
}

// chooseReader takes the response to a heartbeat.
func (r *Replica) chooseReader(m *pb.Message) {
	if !r.leading() || r.readersChosen() {
		return
	}
	q, from := &r.lead.readers, m.GetFrom()
	if bytes.Equal(m.GetContext(), q.context) && r.members().Votes(from) && !slices.Contains(q.voters, from) {
		q.voters = append(q.voters, from)
	}
}
