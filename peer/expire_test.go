package peer

import (
	"errors"
	"testing"
	"time"

	"weensydb/peer/node"
)

// TestExpire: the program is told that its lease is over although the machine says nothing.
func TestExpire(t *testing.T) {
	p, err := Join(Config{ID: "1", Peers: map[string]string{"1": "127.0.0.1:0"}, Classic: true}) // it has no lease of its own
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	g, err := p.Mutex("a").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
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
	p, err := Join(Config{ID: "1", Peers: map[string]string{"1": "127.0.0.1:0"}, Classic: true, TTL: 10 * time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	g, err := p.Mutex("a").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.notify(time.Since(node.At(0)) + time.Hour)
	if p.expire(); g.held.Err() == nil || time.Until(g.Deadline()) < time.Hour/2 {
		t.Errorf("with a tenth of the lease left, the grant has ended with %v, and its deadline is %v", g.held.Err(), g.Deadline())
	}
}
