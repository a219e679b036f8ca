package transport

import (
	"context"
	"testing"

	"weensydb/internal/testutil"
)

// Nodes that have moved learn each other's addresses from the only one that their seeds name.
func TestMovedNodesMeetThroughASeed(t *testing.T) {
	key := newKey(t)
	a, b, seed := newNode(t, key, 1), newNode(t, key, 2), newNode(t, key, 3)
	m := membershipOf(a, b, seed)
	for i := range m.Members {
		m.Members[i].Address = testutil.ReserveAddr(t)
	}
	for _, n := range []*node{a, b, seed} {
		n.opts.Identity.Moves = 1
		n.opts.Seeds = func(context.Context) []string { return []string{seed.addr()} }
		n.start(t, m)
	}
	reach(t, a, b, 1)
	reach(t, b, a, 2)
	a.change(m) // a membership without the move must not undo it
	if got := a.Address(2); got != b.addr() {
		t.Errorf("node 2 is dialed at %s, want %s", got, b.addr())
	}
}

func TestMoveIsAcceptedOnlyWithoutTheOriginal(t *testing.T) {
	peer, original := newPairOfNodes(t)
	original.port = listen(t, testutil.ReserveAddr(t)) // so that it can return
	original.opts.Identity.Address = original.port.Addr().String()
	patiently(peer) // it takes an original that answers late for one that has stopped
	startPair(t, peer, original)
	before := membershipOf(peer, original)
	copied := newNode(t, peer.opts.Key, 2)
	copied.opts.Identity.Moves = 1
	copied.start(t, before).awaitRefusal(t, 1, Copied, "node 2 is already running at "+original.addr())
	original.Close()
	reach(t, peer, copied, 1)

	// The original may return until the move is recorded.
	copied.Close()
	original.port = listen(t, original.addr())
	reach(t, peer, original.start(t, before), 2)
	after := membershipOf(peer, copied)
	after.Members[1].Moves = 1
	peer.change(after)
	original.awaitRefusal(t, 1, Outdated, "has moved to "+copied.addr())
}
