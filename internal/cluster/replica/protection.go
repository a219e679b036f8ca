package replica

import (
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/group"
)

// Each node checks only its own clients, and a leader refuses those of a node that checks less than itself. So that
// a leader cannot check less than the cluster does, the membership records each check once all members make it.
// A rolling restart can therefore add a check, but removes one only after an Unprotect.

// ErrUnprotected stops a node that lacks a check of the Membership's Protection.
var ErrUnprotected = errors.New("the cluster checks its clients")

// reportTimeouts is for how many election timeouts after its start a leader waits for the first report of a member.
const reportTimeouts = 10

// stopIfUnprotected reports whether it has stopped the node. The membership must be up to date.
func (r *Replica) stopIfUnprotected() bool {
	flag := r.config.Protection.Lacks(r.members().Protection)
	if flag != "" {
		r.Stop(fmt.Errorf("%w, but this node has no %s: restart it with that setting; to do without, "+
			"first run 'weensydb cluster unprotect'", ErrUnprotected, flag))
	}
	return flag != ""
}

// recordProtection records the checks that all members make, and reports whether it has proposed a change.
func (r *Replica) recordProtection() bool {
	next, shared := *r.members(), r.config.Protection
	if !group.Supports(next.Version, group.Protection) || r.rounds.full.Load() {
		return false
	}
	for _, m := range next.Members {
		switch p := r.peer(m.ID); {
		case m.ID == r.config.ID:
		case p.MaxVersion != 0:
			shared = shared.Shared(p.Protection)
		case r.now < reportTimeouts*r.config.Timeout:
			return false
		}
	}
	isWaived := next.Waived != health.Protection{}
	if isWaived && shared.Lacks(next.Waived) == "" || !isWaived && next.Protection.Lacks(shared) == "" {
		return false
	}
	next.Protection, next.Waived = next.Protection.With(shared), health.Protection{}
	r.change(next, single(pb.ConfChangeUpdateNode, r.config.ID))
	return true
}

func (r *Replica) unprotect() *Outcome {
	next := *r.members()
	waived := next.Waived.With(r.config.Protection) // which includes next.Protection
	switch {
	case waived == next.Waived, !group.Supports(next.Version, group.Protection):
		return &Outcome{}
	case r.rounds.full.Load(): // an entry that cannot commit would hold up all reads
		return refuse("out of disk space")
	}
	next.Protection, next.Waived = health.Protection{}, waived
	r.change(next, single(pb.ConfChangeUpdateNode, r.config.ID))
	return nil
}
