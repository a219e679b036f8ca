package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
)

// A transfer hands leadership to another voter.
type transfer struct {
	to        uint64 // 0 while none is eligible
	wanted    uint64 // 0: any
	requested bool   // Raft has been told, and drops proposals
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

// tickTransfer moves leadership away from a full disk.
func (r *Replica) tickTransfer() {
	if r.transfer == nil && r.diskFull && r.successor(0) != 0 {
		r.config.Logger.Warn("transferring leadership, because the disk is full")
		r.startTransfer(0)
	}
}

// successor returns the wanted voter, or with 0 the most advanced one, if it could lead now.
func (r *Replica) successor(wanted uint64) (best uint64) {
	progress := r.progress()
	for _, id := range r.members().Voters {
		if id != r.config.ID && (wanted == 0 || id == wanted) && r.fit(id, progress[id]) &&
			(best == 0 || progress[id].Match > progress[best].Match) {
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
		switch {
		case r.leader != raft.None && (t.wanted == 0 || r.leader == t.wanted):
			r.endTransfer(nil)
		case !t.requested:
			r.endTransfer(ErrNotLeader)
		case r.leader != raft.None, r.now > t.deadline:
			r.endTransfer(fmt.Errorf("node %d did not win the election", t.to))
		}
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
	case r.drained():
		r.config.Logger.Info("transferring leadership", "to", t.to)
		t.requested, t.deadline = true, r.now+2*r.config.Timeout
		r.raft.TransferLeader(t.to)
	}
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
