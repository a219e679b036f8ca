package peer

import (
	"context"
	"errors"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestLeave: who leaves waits for those that may still want a lock, and neither for those that do
// not nor for one that was never there.
func TestLeave(t *testing.T) {
	t.Parallel()
	places := testutil.PeerAddrs[string](t, "unix", 3)
	join := func(id string) *Peer {
		p, err := Join(Config{ID: id, Peers: places, Classic: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { p.Close() })
		return p
	}
	first, second := join("1"), join("2")
	soon, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := first.Leave(soon); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("it has left the second alone: %v", err)
	}
	for _, p := range []*Peer{second, first} {
		p.comeWithin = 0 // for 3
		late, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
		defer cancel()
		if err := p.Leave(late); err != nil {
			t.Errorf("it waits for nobody: %v", err)
		}
	}
}
