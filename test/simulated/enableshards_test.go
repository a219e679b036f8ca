package simulated

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// keepWriting writes new keys until stop, which checks that no write has failed or is lost.
func (s script) keepWriting(addrs string) (stop func()) {
	db := dbtest.Connect(s.t, client.Config{Addr: addrs})
	stopped, result := make(chan struct{}), make(chan error, 1)
	var keys []string
	go func() {
		for {
			select {
			case <-stopped:
				result <- nil
				return
			case <-time.After(50 * time.Millisecond):
			}
			keys = append(keys, fmt.Sprint("written", len(keys)))
			if err := db.Set(s.t.Context(), keys[len(keys)-1], []byte("v")); err != nil {
				result <- err
				return
			}
		}
	}()
	return func() {
		s.t.Helper()
		close(stopped)
		must(s.t, <-result)
		s.ask(s.Members[len(s.Members)-1], "get "+strings.Join(keys, "\nget ")+"\n", "VALUE", len(keys))
	}
}

func TestJoinerEnablesShards(t *testing.T) {
	testutil.SoakOnly(t) // see TestRequestWaitsWhileShardsAreEnabled
	t.Parallel()
	runFleet(t, "no write fails", oneShard, func(f *fleet) {
		f.launch(f.Members...)
		f.create()
		stop := f.keepWriting(f.MemcacheAddrs())
		added := slices.Concat(f.addShard(1, 3), f.addShard(2, 3))
		f.launch(added[4])
		f.powerOff(added[4]) // it is silent, and added[0] refuses connections
		early := []*clustertest.Member{added[5], added[1], added[2], added[3]}
		f.launch(early...)
		f.admit(early...)
		f.launch(added[4], added[0])
		f.admit(added[4], added[0])
		f.AwaitVoters(9)
		f.AwaitBalance()
		stop()
	})
	for want, change := range map[string]func(script, *clustertest.Member){
		"--max-item-size":      func(_ script, m *clustertest.Member) { m.Config.MaxItemSize = 1 << 20 },
		"--auth-file":          func(s script, m *clustertest.Member) { m.Config.Security = withUsers(s.t) },
		"check --advertise":    func(_ script, m *clustertest.Member) { m.Advertise = m.Host.IP.String() + ":1" },
		"with --enable-shards": func(_ script, m *clustertest.Member) { m.EnableShards = false },
	} {
		runScript(t, "refused for "+want, func(s script) {
			m := s.Start(3).Add()
			m.Shard, m.EnableShards, m.Join = 1, true, []string{s.Follower().Peer}
			change(s, m)
			s.wantUnshardedAfter(m, want)
		})
	}
}

// wantUnshardedAfter checks that a node is refused with a text, and has not enabled shards.
func (s script) wantUnshardedAfter(m *clustertest.Member, text string) {
	s.t.Helper()
	if err := m.TryStart(s.Key); !strings.Contains(fmt.Sprint(err), text) {
		s.t.Errorf("the start ends with %v, want %q", err, text)
	}
	if s.Leader().Catalog() != nil {
		s.t.Error("shards are enabled")
	}
}

func TestChooseNode(t *testing.T) {
	t.Parallel()
	runFleet(t, "among unusable ones", []int{5}, func(f *fleet) {
		f.launch(f.Members...)
		f.create()
		silent, isolated, usable := f.Members[0], f.Members[1], f.Members[2]
		down, empty := f.Add(), f.Add()
		empty.Join = []string{down.Peer}
		f.launch(empty)
		f.powerOff(silent)
		for _, other := range f.Members[2:5] {
			f.Net.Cut(other.Host, isolated.Host)
			f.Net.Cut(isolated.Host, other.Host)
		}
		testutil.Eventually(f.t, "only the majority has a leader", func() bool {
			leader := usable.Status().Leader
			return isolated.Status().Leader == 0 && leader > isolated.Status().ID
		})
		choose := func(addresses ...string) (string, error) {
			ctx, cancel := context.WithTimeout(f.t.Context(), time.Second) // no longer than the usual grace
			defer cancel()
			chosen, err := admin.ChooseNode(ctx, f.Key, addresses)
			if err == nil && ctx.Err() != nil {
				f.t.Error("the choice has waited for a silent node")
			}
			return chosen, err
		}
		unusable := []string{silent.Peer, down.Peer, empty.Peer}
		if got, err := choose(append(unusable, isolated.Peer, usable.Peer)...); got != usable.Peer {
			f.t.Errorf("chose %q (%v), want the node with a leader", got, err)
		}
		if got, err := choose(append(unusable, isolated.Peer)...); got != isolated.Peer {
			f.t.Errorf("chose %q (%v), want the only member", got, err)
		}
		_, err := choose(unusable...)
		for _, address := range unusable {
			if !strings.Contains(fmt.Sprint(err), address+": ") || errors.Is(err, admin.ErrNoAnswer) {
				f.t.Errorf("the error must name %s, and say that a node answers: %v", address, err)
			}
		}
		if _, err := choose(silent.Peer, down.Peer); !errors.Is(err, admin.ErrNoAnswer) {
			f.t.Errorf("without a running node: %v", err)
		}
	})
	// A machine of the list may have been reused, or its shard 0 may have been founded again.
	runSlowFleet(t, "not among different clusters", false, twoShards, func(f *fleet) {
		f.launch(f.Members...)
		f.create()
		own := f.addresses()
		_, err := admin.ChooseNode(f.t.Context(), f.Key, own)
		must(f.t, err)
		stranger := f.Add()
		stranger.Join = nil
		stranger.Init()
		stranger.Start()
		wantRefusal := func(addresses ...string) {
			f.t.Helper()
			_, err := admin.ChooseNode(f.t.Context(), f.Key, addresses)
			if text := fmt.Sprint(err); !strings.Contains(text, "different") || !strings.Contains(text, stranger.Peer) {
				f.t.Errorf("%q: got %v, want a refusal that names %s", addresses, err, stranger.Peer)
			}
		}
		testutil.Eventually(f.t, "the other cluster has a leader", func() bool { return stranger.NotReady() == "" })
		wantRefusal(stranger.Peer, own[0])
		wantRefusal(own[5], stranger.Peer)

		f.powerOff(f.Members[1:6]...)
		testutil.Eventually(f.t, "the quorum is lost", func() bool { return f.Members[0].Status().Leader == 0 })
		wantRefusal(append(own, stranger.Peer)...)
	})
}
