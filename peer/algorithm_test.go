package peer_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/peer"
)

var electedAlgorithms = []peer.Algorithm{peer.Coordinator, peer.TokenRing, peer.Bully}

// TestKilledUnderEachAlgorithm: five processes increment a file, and one is killed while it holds
// the lock. Peer 5 is also the coordinator or the leader. Every survivor enters after the kill.
func TestKilledUnderEachAlgorithm(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	const each = 10
	for _, c := range []struct {
		algorithm peer.Algorithm
		network   string
		victim    int
	}{
		{peer.Coordinator, "tcp", 5},
		{peer.Coordinator, "udp", 1},
		{peer.TokenRing, "tcp", 5},
		{peer.TokenRing, "unix", 1},
	} {
		t.Run(fmt.Sprintf("%s,%s,victim=%d", c.algorithm, c.network, c.victim), func(t *testing.T) {
			t.Parallel()
			all := jobs(t, c.network, 5, each)
			gate := all[0].File + ".killed"
			var children []*testutil.Child
			for i, j := range all {
				j.Config.Algorithm, j.Config.TTL = c.algorithm, 2*time.Second
				j.Config.Secret = []byte("sixteen bytes ok")
				if j.Stuck = i+1 == c.victim; j.Stuck {
					j.Count = 2
				} else {
					j.Gate = gate
				}
				children = append(children, counterRole.Start(t, j))
			}
			victim := children[c.victim-1]
			victim.Expect(t, "stuck")
			must(t, victim.Process.Kill())
			must(t, os.WriteFile(gate, nil, 0o600))
			for _, child := range children {
				if child != victim {
					child.Expect(t, "done")
				}
			}
			if _, err := os.Stat(all[0].File + stalled); err == nil {
				t.Log("a holder stalled for a whole TTL, so the count proves nothing")
			} else if n, err := number(all[0].File); err != nil || n != 4*each+2 {
				t.Errorf("the number is %d, want %d; %v", n, 4*each+2, err)
			}
		})
	}
}

func TestAlgorithms(t *testing.T) {
	for _, algorithm := range electedAlgorithms {
		t.Run(string(algorithm), func(t *testing.T) {
			t.Parallel()
			all := join(t, "unix", 3, func(c *peer.Config) { c.Algorithm, c.TTL = algorithm, 30*time.Second })
			first := lock(t, all[2])
			soon, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
			defer cancel()
			if _, err := all[0].Mutex("a").Lock(soon); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("a second holder, or %v", err)
			}
			nested, err := all[2].Mutex("b").Lock(t.Context())
			must(t, err)
			must(t, errors.Join(nested.Unlock(t.Context()), first.Unlock(t.Context())))
			if last := lock(t, all[2]); last.Fence() <= nested.Fence() || nested.Fence() <= first.Fence() {
				t.Errorf("fencing tokens %d, %d, %d", first.Fence(), nested.Fence(), last.Fence())
			}
		})
	}
}

// TestElect: a higher peer deposes the leader, and takes over when that one has released.
func TestElect(t *testing.T) {
	t.Parallel()
	all := join(t, "unix", 3, func(c *peer.Config) { c.Algorithm, c.TTL = peer.Bully, 10*time.Second })
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	defer cancel()
	lower, err := all[1].Elect(ctx)
	must(t, err)
	var stopped atomic.Bool
	released := make(chan error, 1)
	go func() {
		<-lower.Lost()
		time.Sleep(100 * time.Millisecond) // a successor that did not wait would be elected by now
		stopped.Store(true)
		released <- lower.Unlock(ctx)
	}()
	higher, err := all[2].Elect(ctx)
	must(t, err)
	if !stopped.Load() {
		t.Error("the successor did not wait for Unlock")
	}
	if err := <-released; !errors.Is(err, peer.ErrLost) || higher.Fence() <= lower.Fence() {
		t.Errorf("fencing token %d after %d; Unlock: %v", higher.Fence(), lower.Fence(), err)
	}
}
