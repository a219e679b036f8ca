package replica

import (
	"bytes"
	"encoding/binary"
	"time"

	"weensydb/internal/cluster/group"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A leadership is the time from the first request of a term until the Table follows again.
type leadership struct {
	term      uint64
	admitting bool // from a Lead job until a Resign or Abort
	deposed   bool
	changing  bool // a configuration change is proposed and not committed

	clock     int64     // in the last entry proposed
	nextID    uint64    // likewise
	expired   bool      // an expiry after clock has taken effect
	flight    *round    // proposed and not completed
	lastRound uint64    // index of the last committed round
	marks     [2]uint64 // the commit index at the last two ticks, the older one first

	gather  gathering
	readers readQuorum
}

// leading reports whether rounds can complete.
func (r *Replica) leading() bool { return r.lead != nil && !r.lead.deposed }

func (r *Replica) beginLeadership() {
	r.lead = &leadership{term: r.state.Term, clock: r.cursor.Clock, nextID: r.cursor.NextID, marks: [2]uint64{r.committed, r.committed}}
	position, nextID := r.cursor.Position, r.cursor.NextID
	if r.config.Without == 1 {
		nextID = r.config.Storage.Newest().Cursor.NextID
	}
	if r.config.Without == 2 {
		position = r.cursor.Index
	}
	r.rounds.begin(position, nextID)
	r.config.Wake() // for the first round
}

func (r *Replica) depose() {
	if !r.leading() {
		return
	}
	if r.config.Without == 7 && r.lead.flight != nil {
		r.complete()
	}
	r.lead.deposed = true
	r.publishCommitted()
	r.rounds.end()
	r.config.Host.Deposed()
	r.cancelSnapshot(ErrNotLeader)
}

// endLeadership keeps the Table only if everything in it is committed. Nothing uses it any more.
func (r *Replica) endLeadership() {
	r.lead = nil
	_, expiry := r.table.Boundary(func() {})
	if r.rounds.lastPosition() == r.cursor.Position && expiry <= r.cursor.Clock || r.config.Without == 8 {
		r.table.Follow(r.cursor.Clock)
		return
	}
	r.config.Logger.Info("rebuilding the data in memory, because it has uncommitted changes")
	r.counts.Rebuilds++
	r.table, r.rebuilding = nil, true
}

// tickRound notices expiries, which start no round by themselves.
func (r *Replica) tickRound() {
	r.checkExpiry()
	r.lead.marks = [2]uint64{r.lead.marks[1], r.committed}
}

func (r *Replica) checkExpiry() {
	_, expiry := r.table.Boundary(func() {})
	r.lead.expired = expiry > r.lead.clock && r.config.Without != 5
}

// idle reports whether all rounds are complete.
func (r *Replica) idle() bool {
	return r.lead.flight == nil && !r.lead.expired && r.rounds.demand() == demand{}
}

// advanceRound starts the open round when it is due. It returns its next deadline.
func (r *Replica) advanceRound() time.Duration {
	if !r.leading() || r.lead.flight != nil || r.transfer != nil && r.transfer.requested {
		return never
	}
	g := &r.lead.gather
	if !g.waiting {
		r.rounds.wakeAt.Store(1)
		if r.idle() {
			return never
		}
		g.waiting, g.since = true, r.now
	}
	r.rounds.wakeAt.Store(g.target())
	if d := r.rounds.demand(); d.entry && !d.urgent && d.arrivals < g.target() && r.now < g.deadline() {
		return g.deadline()
	}
	r.rounds.wakeAt.Store(0)
	g.waiting, g.since = false, r.now
	r.propose()
	return never
}

// propose seals the open round and hands it to Raft.
func (r *Replica) propose() {
	l, sealed := r.lead, new(round)
	clock, expiry := r.table.Boundary(func() { *sealed = r.rounds.seal() })
	r.rounds.wakeRooms()
	l.flight, l.expired = sealed, false
	sealed.isEntry = sealed.isEntry || (sealed.header.NextID != l.nextID || expiry > l.clock) && r.config.Without != 5
	switch {
	case sealed.isEntry:
		sealed.header.Version, sealed.header.Clock = r.members().Version, clock
		l.clock, l.nextID = clock, sealed.header.NextID
		if r.raft.Propose(r.withNotes(sealed)) != nil {
			r.restartRaft("Raft dropped a proposal")
		}
	case r.config.Without == 4:
		r.complete()
		r.config.Wake()
	default:
		r.readIndex()
	}
}

// withNotes returns the entry of a round.
func (r *Replica) withNotes(sealed *round) []byte {
	entry := sealed.entry()
	if r.config.Notes == nil {
		return entry
	}
	noted := r.config.Notes(entry, sealed.number, 2*group.RoundBytes-len(entry))
	if sealed.header.Version < group.RoutingVersion {
		return entry
	}
	return noted
}

// readContext identifies the round in flight.
func (l *leadership) readContext() []byte {
	return binary.AppendUvarint(binary.AppendUvarint(make([]byte, 0, 16), l.term), l.flight.number)
}

// confirmed takes the result of a ReadIndex. The Table needs no wait for that index, since it is
// ahead of the log.
func (r *Replica) confirmed(context []byte) {
	if r.leading() && r.lead.flight != nil && !r.lead.flight.isEntry && bytes.Equal(context, r.lead.readContext()) {
		r.complete()
	}
}

// leaderCommitted moves the cursor over an entry that the Table has already, and completes its round.
func (r *Replica) leaderCommitted(e *pb.Entry) {
	l := r.lead
	if e.GetTerm() != l.term || e.GetIndex() != r.cursor.Index+1 {
		return
	}
	if err := r.cursor.Apply(nil, e); err != nil {
		r.Stop(err)
		return
	}
	switch r.publishCommitted(); {
	case l.deposed:
	case isRound(e):
		l.lastRound = e.GetIndex()
		r.complete()
	default:
		l.changing = false
		// A commit index is stored only with an entry, and followers must not forget this one.
		r.rounds.force()
		if l.flight != nil && !l.flight.isEntry { // the quorum that it waits for has changed
			r.readIndex()
		}
	}
}

func (r *Replica) complete() {
	l := r.lead
	if l.flight.isEntry {
		l.gather.done(l.flight.arrivals+r.rounds.arrivals.Load(), r.now)
	}
	number := l.flight.number
	l.flight = nil
	r.counts.Rounds++
	r.rounds.complete(number)
}

// gathering is group commit. Clients that get their replies from one round send their next
// requests soon after. A round that started at once would miss them, and two groups of clients
// would alternate forever. An entry therefore waits for 90% as many results as the last one had,
// plus those that arrived during it, but no longer than an entry takes. A round of reads has no
// fsync to share, and starts at once.
type gathering struct {
	waiting  bool
	since    time.Duration // when the wait or the round in flight began
	expected int64
	took     time.Duration // average
}

const maxGather = 20 * time.Millisecond

func (g *gathering) target() int64 { return max(1, (g.expected*9+9)/10) }

func (g *gathering) deadline() time.Duration { return g.since + min(g.took, maxGather) }

func (g *gathering) done(expected int64, now time.Duration) {
	g.expected = expected
	g.took += (min(now-g.since, 2*maxGather) - g.took) / 4
}
