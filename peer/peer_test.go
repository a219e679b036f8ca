package peer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/internal/testutil"
	"weensydb/peer"
)

// join has peers join in this process, until the test ends.
func join(t testing.TB, network string, count int, change func(*peer.Config)) []*peer.Peer {
	t.Helper()
	places, dir := addresses(t, network, count), t.TempDir()
	var all []*peer.Peer
	for i := range count {
		id := fmt.Sprint(i + 1)
		c := peer.Config{ID: id, Peers: places, Dir: filepath.Join(dir, id), Logger: slog.New(slog.DiscardHandler)}
		if change != nil {
			change(&c)
		}
		p, err := peer.Join(c)
		must(t, err)
		t.Cleanup(func() { p.Close() })
		all = append(all, p)
	}
	return all
}

func lock(t *testing.T, p *peer.Peer) *peer.Grant {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	defer cancel()
	g, err := p.Mutex("a").Lock(ctx)
	must(t, err)
	return g
}

func TestMutex(t *testing.T) {
	all := join(t, "unix", 3, nil)
	first := lock(t, all[0])
	for _, p := range all { // also another goroutine of the holder's
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		if _, err := p.Mutex("a").Lock(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("two hold the lock, or %v", err)
		}
		cancel()
	}
	if g, err := all[1].Mutex("b").Lock(t.Context()); err != nil || g.Unlock(t.Context()) != nil {
		t.Errorf("another lock: %v", err)
	}
	must(t, first.Unlock(t.Context()))
	if err := first.Unlock(t.Context()); !errors.Is(err, peer.ErrLost) {
		t.Errorf("unlocked twice: %v", err)
	}
	last := lock(t, all[2])
	if last.Fence() <= first.Fence() {
		t.Errorf("fence %d after %d", last.Fence(), first.Fence())
	}
	must(t, all[2].Close())
	<-last.Lost()
	if _, err := all[2].Mutex("a").Lock(t.Context()); err == nil {
		t.Error("a peer that has ended locks")
	}
	if _, err := all[1].Mutex(strings.Repeat("a", 251)).Lock(t.Context()); err == nil {
		t.Error("a name that is too long")
	}
}

// TestCutOff: a holder learns that it has lost the lock when it does not hear the majority any
// more, and the majority goes on.
func TestCutOff(t *testing.T) {
	t.Parallel()
	all := join(t, "unix", 3, func(c *peer.Config) { c.TTL = time.Second })
	g := lock(t, all[0])
	must(t, all[1].Close())
	must(t, all[2].Close())
	testutil.Receive(t, "the holder learns that it has lost the lock", g.Lost())
	if err := g.Unlock(t.Context()); !errors.Is(err, peer.ErrLost) {
		t.Errorf("Unlock: %v", err)
	}
	testutil.Eventually(t, "somebody is away", func() bool { return all[0].Away() != nil })
}

// TestMisfits: peers that were not given the same settings have no lock together, and say why.
func TestMisfits(t *testing.T) {
	t.Parallel()
	const differ = "different members or settings"
	for name, c := range map[string]struct {
		algorithm peer.Algorithm
		change    func(*peer.Config) // of peer 2
		why       string
	}{
		"TTL": {"", func(c *peer.Config) { c.TTL = time.Second }, differ},
		"Peers": {"", func(c *peer.Config) {
			c.Peers = map[string]string{"1": c.Peers["1"], "2": c.Peers["2"], "3": c.Peers["1"]}
		}, differ},
		"Algorithm": {peer.Coordinator, func(c *peer.Config) { c.Algorithm = peer.TokenRing }, differ},
		"Secret":    {peer.Coordinator, func(c *peer.Config) { c.Secret = []byte("another secret of 24 bytes") }, "closed the connection"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := join(t, "unix", 2, func(config *peer.Config) {
				config.Algorithm = c.algorithm
				if config.ID == "2" {
					c.change(config)
				}
			})
			for _, p := range all {
				testutil.Eventually(t, "it says why", func() bool { return strings.Contains(fmt.Sprint(p.Away()), c.why) })
				soon, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
				defer cancel()
				if _, err := p.Mutex("a").Lock(soon); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("Lock: %v", err)
				}
			}
		})
	}
}

// TestForeign: the directory of a peer is of no use to one in another group, which says so at once.
// Nor is it under another algorithm, whose fencing tokens would start over.
func TestForeign(t *testing.T) {
	t.Parallel()
	alone := addresses(t, "unix", 1)
	for _, lives := range [][2]peer.Config{
		{{Peers: addresses(t, "unix", 3)}, {Peers: addresses(t, "unix", 4)}},
		{{Peers: alone, Algorithm: peer.RicartAgrawala}, {Peers: alone, Algorithm: peer.Coordinator}},
		{{Peers: alone, Algorithm: peer.TokenRing}, {Peers: alone, Algorithm: peer.RicartAgrawala}},
	} {
		c := peer.Config{ID: "1", Peers: lives[0].Peers, Dir: t.TempDir(), Algorithm: lives[0].Algorithm}
		p, err := peer.Join(c)
		must(t, err)
		must(t, p.Close())
		c.Peers, c.Algorithm = lives[1].Peers, lives[1].Algorithm
		if p, err := peer.Join(c); !errors.Is(err, mutex.ErrForeign) || !strings.Contains(err.Error(), c.Dir) {
			t.Errorf("%+v: %v, %v", c, p, err)
		}
	}
}

// TestTurns: goroutines of all peers, some of which lose patience, exclude each other.
func TestTurns(t *testing.T) {
	all := join(t, "unix", 3, func(c *peer.Config) { c.Classic = true })
	var running sync.WaitGroup
	var within, entered int // guarded by the lock that is tested
	for i := range 30 {
		running.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), longWait)
			if i%3 == 0 {
				ctx, cancel = context.WithTimeout(t.Context(), time.Duration(i)*time.Millisecond/5)
			}
			defer cancel()
			g, err := all[i%len(all)].Mutex("a").Lock(ctx)
			if err != nil {
				return
			}
			within++
			if within != 1 {
				t.Errorf("%d hold the lock", within)
			}
			entered++
			within--
			if err := g.Unlock(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	must(t, lock(t, all[0]).Unlock(t.Context()))
	if entered < 20 {
		t.Errorf("%d of the 20 that are patient have entered", entered)
	}
}

func TestValidate(t *testing.T) {
	faulty := peer.Config{ID: "x", Peers: map[string]string{"1": "nowhere"}, TTL: -1}
	for want, c := range map[string]peer.Config{
		`"x" is not in the list of nodes`: faulty,
		`"nowhere"`:                       faulty,
		"a TTL of -1ns":                   faulty,
		"no directory":                    faulty,
		`unknown algorithm "paxos"`:       {Algorithm: "paxos"},
		"has no classic variant":          {Algorithm: peer.TokenRing, Classic: true},
	} {
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
