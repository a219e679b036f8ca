package peer

import (
	"errors"
	"testing"
	"time"

	"weensydb/internal/protocols/node"
	"weensydb/internal/testutil"
)

// lockAlone returns the only peer of a group, and a lock that it holds.
func lockAlone(t *testing.T, ttl time.Duration) (*Peer, *Grant) {
	p, err := Join(Config{ID: "1", Peers: map[string]string{"1": "127.0.0.1:0"}, Classic: true, TTL: ttl}) // it has no lease of its own
	testutil.Must(t, err)
	t.Cleanup(func() { p.Close() })
	g, err := p.Mutex("a").Lock(t.Context())
	testutil.Must(t, err)
	return p, g
}

// TestExpire: the program is told that its lease is over although the machine says nothing.
func TestExpire(t *testing.T) {
	p, g := lockAlone(t, 0)
	now := time.Since(node.At(0))
	p.notify(now + time.Hour)
	p.notify(now + 10*time.Millisecond)
	<-g.Lost()
	if p.notify(now + time.Hour); !g.Deadline().Equal(node.At(now + 10*time.Millisecond)) {
		t.Error("a renewal has moved the deadline of a lost lock")
	}
	if err := g.Unlock(t.Context()); !errors.Is(err, ErrLost) {
		t.Errorf("Unlock: %v", err)
	}
}

func TestLostPrecedesTheDeadline(t *testing.T) {
	p, g := lockAlone(t, 10*time.Hour)
	p.notify(time.Since(node.At(0)) + time.Hour)
	if p.expire(); g.held.Err() == nil || time.Until(g.Deadline()) < time.Hour/2 {
		t.Errorf("with a tenth of the lease left, the grant has ended with %v, and its deadline is %v", g.held.Err(), g.Deadline())
	}
}
