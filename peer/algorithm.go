package peer

import (
	"context"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
)

// Algorithm is how peers agree on the holder of a lock. All of them tolerate the failure of a
// minority and issue fencing tokens. With any but RicartAgrawala, a peer can want or hold at most
// 32 locks at a time.
type Algorithm string

// The algorithms. Peers are ranked by ID: a longer ID ranks higher, and IDs of equal length are
// compared bytewise.
const (
	// RicartAgrawala asks every peer for permission: 2(N-1) messages per entry.
	RicartAgrawala Algorithm = "ricart-agrawala"

	// Coordinator asks the highest live peer, which keeps a queue: 3 messages per entry.
	Coordinator Algorithm = "coordinator"

	// TokenRing passes a token from peer to peer. There is one token, so locks of different
	// names exclude each other across peers, and a peer whose locks always overlap starves the others.
	TokenRing Algorithm = "token-ring"

	// Bully is for Peer.Elect. It gives all locks to the highest peer that wants one, and takes
	// them from a lower peer.
	Bully Algorithm = "bully"
)

// idlePace is how long a peer keeps a token that it does not need, unless the TTL is short.
const idlePace = 10 * time.Millisecond

// core returns a node of the algorithm, or nil if the algorithm is unknown.
func (a Algorithm) core(self machine.NodeID, nodes []machine.NodeID, ttl time.Duration) machine.Machine {
	switch a {
	case RicartAgrawala:
		return mutex.NewMember(self, nodes, ttl)
	case Coordinator:
		return mutex.NewCoordinator(self, nodes, ttl)
	case TokenRing:
		return mutex.NewRing(self, nodes, ttl, min(idlePace, ttl/50))
	case Bully:
		return mutex.NewLeadership(self, nodes, ttl)
	}
	return nil
}

// Elect waits until this peer is the leader, or until ctx ends. Grant.Unlock resigns, and must
// also be called after Grant.Lost. Leadership is the lock named "leader".
//
// With Bully, the highest peer that is in Elect or leads wins. It deposes a lower leader, and
// waits for that one's Unlock unless it is unreachable. With the other algorithms, a leader stays
// until it resigns or fails.
func (p *Peer) Elect(ctx context.Context) (*Grant, error) { return p.Mutex("leader").Lock(ctx) }

// margins returns how long before the end of its lease a holder is told to stop, and how long after
// that end no other peer gets the lock. Under an elected leader, a holder needs its whole lease to
// outlast an election. The others wait a quarter longer, of which half is kept for clock drift.
func (a Algorithm) margins(ttl time.Duration) (margin, slack time.Duration) {
	if a == RicartAgrawala {
		return ttl / 5, 0
	}
	return 0, ttl / 8
}
