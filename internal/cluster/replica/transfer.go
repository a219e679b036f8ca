package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A transfer hands leadership to another voter.
type transfer struct {
	to        uint64 // 0 while none is eligible
	wanted    uint64 // 0: any
	requested bool   // Raft has been told, and drops proposals
	forced    bool   // see forceTransfer
	deadline  time.Duration
	done      []func(Outcome)
}

// Retire prepares for a shutdown. The Replica hands over leadership if it can, stops serving, and
// never campaigns again. Status.Retired reports when that is done.
func (r *Replica) Retire() {
	r.retiring, r.now = true, r.config.Now()
	if r.role == raft.StateLeader && r.transfer == nil && len(r.members().Voters) > 1 {
		r.startTransfer(0)
	}
}

func (r *Replica) retired() bool {
	if r.leading() && (r.lead.admitting || r.job.Kind != 0 || !r.idle()) {
		return false
	}
	return r.retiring && r.transfer == nil
}

// dropRetiredRole ends the campaign or the leadership of a retired node. A retired leader serves nothing, but its
// heartbeats would prevent the election that its clients' quiet writes wait for. A sole voter prevents none.
func (r *Replica) dropRetiredRole() {
	if r.role != raft.StateFollower && r.retired() && len(r.members().Voters) > 1 {
		r.discardRaft()
	}
}

// resigning reports whether the leader should admit no requests.
func (r *Replica) resigning() bool {
	if t := r.transfer; t != nil {
		return t.to != 0
	}
	return r.retiring
}

func (r *Replica) startTransfer(wanted uint64) {
	r.transfer = &transfer{wanted: wanted, deadline: max(r.now, r.promisesEnd()) + r.config.Timeout}
}

// tickTransfer moves leadership away from a full disk or a node that limps.
func (r *Replica) tickTransfer() {
	switch s := r.limpState(); {
	case r.transfer != nil:
	case r.stuckInShutdown(): // its first transfer has found no successor
		r.startTransfer(0)
	case r.diskFull && r.successor(0) != 0:
		r.config.Logger.Warn("transferring leadership, because the disk is full")
		r.startTransfer(0)
	case r.limp.MustHandOver() && r.limp.MayRelieve(s, r.successor(0)),
		r.limp.MustEscapeStutter(s) && r.limp.MayRelieveStutter(r.successor(0)):
		r.config.Logger.Warn("transferring leadership, because this node is slow", "cause", r.limp.Vitals().Slow)
		r.limp.Rest(r.now)
		r.startTransfer(0)
	}
}

// successor returns the wanted voter, or with 0 the best one, if it could lead now. A leader that is slow or
// congested also accepts one that lacks entries. Only a leader that cannot go on accepts a long backlog.
func (r *Replica) successor(wanted uint64) (best uint64) {
	progress := r.progress()
	lenient := r.limp.Limping() || r.limp.Vitals().Congested
	mustLeave := r.retiring || r.diskFull || r.limp.Stuck(r.limpState())
	better := func(a, b uint64) bool {
		if r.limp.Handicap(a) != r.limp.Handicap(b) {
			return r.limp.Handicap(a) < r.limp.Handicap(b)
		}
		bothHaveLog := r.fit(a, progress[a]) && r.fit(b, progress[b]) // Missing entries cause no backlog.
		if bothHaveLog && r.limp.StallRank(a) != r.limp.StallRank(b) {
			return r.limp.StallRank(a) < r.limp.StallRank(b)
		}
		if bothHaveLog && r.limp.BacklogRank(a) != r.limp.BacklogRank(b) {
			return r.limp.BacklogRank(a) < r.limp.BacklogRank(b)
		}
		return progress[a].Match > progress[b].Match
	}
	for _, id := range r.members().Voters {
		servesSoon := !r.limp.Behind(id)
		candidate := id != r.config.ID && (wanted == 0 || id == wanted) && (servesSoon || mustLeave)
		if candidate && (r.fit(id, progress[id]) || lenient && r.limp.Sound(id, r.now)) && (best == 0 || better(id, best)) {
			best = id
		}
	}
	return best
}

func (r *Replica) advanceTransfer() {
	t := r.transfer
	switch {
	case t == nil:
	case r.role != raft.StateLeader:
		decided := r.leader != raft.None || r.now > t.deadline
		switch {
		case r.leader != raft.None && (t.wanted == 0 || r.leader == t.wanted):
			r.endTransfer(nil)
		case !t.requested, t.forced && decided: // the request is repeated at the new leader
			r.endTransfer(ErrNotLeader)
		case decided:
			r.endTransfer(fmt.Errorf("node %d did not win the election", t.to))
		}
	case r.now > t.deadline && r.cannotWait():
		r.forceTransfer(t)
	case t.requested:
		if r.raft.BasicStatus().LeadTransferee == raft.None {
			r.endTransfer(fmt.Errorf("node %d did not take over in time", t.to))
		}
	case t.to == 0:
		if r.leading() && !r.changingMembers() && r.now >= r.promisesEnd() {
			t.to = r.successor(t.wanted)
		}
		if t.to == 0 && r.now > t.deadline {
			r.endTransfer(r.noSuccessor(t.wanted))
		}
	case r.drained(), r.waitsForSpace():
		r.config.Logger.Info("transferring leadership", "to", t.to)
		t.requested, t.deadline = true, r.now+2*r.config.Timeout
		if r.limp.Limping() { // before Raft gives up
			t.deadline = r.now + r.config.Timeout/2
		}
		r.raft.TransferLeader(t.to)
	}
}

// cannotWait reports whether a leader should force a transfer that is late.
func (r *Replica) cannotWait() bool {
	return r.leading() && (r.limp.Limping() || r.limp.Stuck(r.limpState())) && (r.retiring || r.successor(0) != 0)
}

// stuckInShutdown reports whether a leader that stops would only delay an election by waiting for its rounds.
func (r *Replica) stuckInShutdown() bool {
	return r.retiring && len(r.members().Voters) > 1 && r.limp.Stuck(r.limpState())
}

// forceTransfer implements rule 20. Stepping down is not enough, because the entries that still trickle from
// this node's sockets would postpone the election. The transport discards them when it sees this message.
func (r *Replica) forceTransfer(t *transfer) {
	t.to = cmp.Or(r.successor(t.wanted), r.successor(0))
	if t.to != 0 {
		// Reject marks it for the transport. Raft ignores that field.
		r.config.Host.Send(&pb.Message{
			Type: pb.MsgTimeoutNow.Enum(), From: new(r.config.ID), To: new(t.to), Term: new(r.state.Term), Reject: new(true),
		})
	}
	r.limp.Rest(r.now)
	t.requested, t.forced, t.deadline = true, true, r.now+3*r.config.Timeout
	r.restartRaft("this node is too slow for a planned transfer")
}

// drained reports whether the Table is unused, and everything in it is committed.
func (r *Replica) drained() bool {
	if !r.leading() || r.lead.admitting || r.job.Kind != 0 {
		return false
	}
	noticed := r.lead.expired
	if r.checkExpiry(); r.lead.expired && !noticed {
		r.config.Wake() // once, since advanceRound has already run in this pass
	}
	return r.idle()
}

// waitsForSpace reports whether an entry that was admitted before the disk filled up cannot be written. Its round
// would never complete.
func (r *Replica) waitsForSpace() bool {
	return r.diskFull && len(r.pending) > 0 && r.now-r.pending[0].since > r.config.Timeout
}

func (r *Replica) noSuccessor(wanted uint64) error {
	if wanted != 0 {
		return fmt.Errorf("node %d cannot lead now: it is unreachable, behind, or out of disk space", wanted)
	}
	return errors.New("no other voter can lead now: they are unreachable, behind, or out of disk space")
}

func (r *Replica) endTransfer(err error) {
	t := r.transfer
	if t == nil {
		return
	}
	r.transfer = nil
	if err != nil && r.err == nil {
		r.config.Logger.Warn("leadership was not transferred", "err", err)
	}
	for _, done := range t.done {
		done(Outcome{ID: r.leader, Err: err})
	}
	r.config.Wake() // rounds resume
}

// requestTransfer starts the transfer that an administrator asked for.
func (r *Replica) requestTransfer(to uint64, done func(Outcome)) {
	switch m := r.members(); {
	case to == r.config.ID:
		done(Outcome{ID: to})
	case to != 0 && !slices.Contains(m.Voters, to):
		done(Outcome{Err: fmt.Errorf("node %d is not a voter", to)})
	case len(m.Voters) == 1:
		done(Outcome{Err: errors.New("the cluster has only one voter")})
	default:
		r.startTransfer(to)
		r.transfer.done = append(r.transfer.done, done)
	}
}
