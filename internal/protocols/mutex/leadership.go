package mutex

import (
	"slices"
	"time"

	"weensydb/internal/protocols/election"
	"weensydb/machine"
)

// deposedError is the reason in Lost when another node has become the leader. It matches ErrLost.
type deposedError struct{}

func (deposedError) Error() string        { return "another node was elected" }
func (deposedError) Is(target error) bool { return target == ErrLost }

// Leadership is a lock that belongs to the leader of an election.Majority. A node is eligible
// while its program wants or holds the lock, and a higher node takes it from a lower one. The new
// leader waits until the deposed program has released the lock, or its node has expired.
//
// There is one leader, so locks of different names exclude each other across nodes.
type Leadership struct {
	elected
	eligible bool
	fence    uint64   // of the last grant
	running  []uint64 // callers that were granted the lock and have not released it, even if it is lost
}

// NewLeadership returns a node of a group, which self belongs to.
func NewLeadership(self machine.NodeID, nodes []machine.NodeID, lease time.Duration) *Leadership {
	return &Leadership{elected: newElected(self, nodes, lease)}
}

// Step implements machine.Machine.
func (l *Leadership) Step(e machine.Event) machine.Effects {
	l.begin(e)
	if release, ok := e.Cmd.(Release); ok {
		l.running = slices.DeleteFunc(l.running, func(caller uint64) bool { return caller == release.Caller })
	}
	l.election.SetBusy(len(l.running) > 0)
	l.elect(e)
	l.command(e)
	if l.holding() && l.election.Status().Leader != l.self {
		l.lose(deposedError{})
	}
	if wanted := len(l.bids) > 0; wanted != l.eligible {
		if l.eligible = wanted; wanted {
			l.campaign()
		} else {
			l.elect(machine.Event{Cmd: election.Resign{}})
		}
	}
	if l.vacant() && l.leased() {
		l.enter()
	}
	return l.end()
}

func (l *Leadership) enter() {
	for i := range l.bids {
		fence := max(l.fence, l.epoch()*fencesPerEpoch) + 1
		switch b := &l.bids[i]; {
		case b.held():
		case fence%fencesPerEpoch == 0:
			l.campaign()
			return
		default:
			l.fence, l.running = fence, append(l.running, b.caller)
			l.grant(b, fence)
		}
	}
}

// State implements machine.Machine.
func (l *Leadership) State() any { return l.state() }

// Clone implements machine.Machine.
func (l *Leadership) Clone() machine.Machine {
	clone := *l
	clone.elected, clone.running = l.clone(), slices.Clone(l.running)
	return &clone
}
