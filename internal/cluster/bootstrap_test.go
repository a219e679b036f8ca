package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/simnet"
)

// A fleet is a set of nodes with the same settings, and one name that stands for all of them.
type fleet struct {
	*clustertest.Cluster
	t    *testing.T
	name string // in Join; it has no records at first
}

func newFleet(t *testing.T, c *clustertest.Cluster, size int) *fleet {
	f := &fleet{Cluster: c, t: t}
	f.name = f.setRecords("all")
	for range size {
		m := f.Add()
		m.Join, m.Bootstrap = []string{f.name}, 3
	}
	return f
}

// setRecords makes a name resolve to hosts, and returns it with the cluster port.
func (f *fleet) setRecords(label string, hosts ...*simnet.Host) string {
	return f.Net.SetName(label, hosts...) + ":6164"
}

// publish makes the fleet's name resolve to these members.
func (f *fleet) publish(members ...*clustertest.Member) {
	var hosts []*simnet.Host
	for _, m := range members {
		hosts = append(hosts, m.Host)
	}
	f.setRecords("all", hosts...)
}

// A starting is a node whose start may wait.
type starting struct {
	t      *testing.T
	reason atomic.Value // string
	err    error
	done   chan struct{}
}

func (f *fleet) begin(m *clustertest.Member) *starting {
	s := &starting{t: f.t, done: make(chan struct{})}
	s.reason.Store("")
	m.Waiting = func(reason string) { s.reason.Store(reason) }
	go func() {
		defer close(s.done)
		s.err = m.TryStart(f.Key)
	}()
	f.t.Cleanup(func() { // the end of the test cancels the start
		if <-s.done; s.err != nil && !errors.Is(s.err, context.Canceled) {
			f.t.Error(s.err)
		}
	})
	return s
}

func (s *starting) waitsFor(text string) {
	s.t.Helper()
	testutil.Retry(s.t, func() error {
		if reason := s.reason.Load().(string); !strings.Contains(reason, text) {
			return fmt.Errorf("the node is %q, want %q", reason, text)
		}
		return nil
	})
}

func (s *starting) end() {
	s.t.Helper()
	select {
	case <-s.done:
		check(s.t, s.err)
	case <-time.After(virtualLimit):
		s.t.Fatalf("the node is still %s", s.reason.Load())
	}
}

// start starts members at the same time.
func (f *fleet) start(members ...*clustertest.Member) {
	f.t.Helper()
	var all []*starting
	for _, m := range members {
		all = append(all, f.begin(m))
	}
	for _, s := range all {
		s.end()
	}
}

func (f *fleet) stop() {
	for _, m := range f.Members {
		m.Stop()
	}
}

// pledge leaves the directories as a crash does just before the first node founds the cluster.
func (f *fleet) pledge(version int) founding.Plan {
	plan := founding.Plan{Settings: founding.Settings{Voters: 3, MaxItemSize: f.Members[0].StorageOptions().MaxItemSize}}
	for i, m := range f.Members {
		plan.Nodes = append(plan.Nodes, founding.Node{Process: uint64(i + 1), Disk: uint64(i + 1), Address: m.Peer, MaxVersion: version})
	}
	for i, m := range f.Members {
		check(f.t, storage.WriteFounding(m.StorageOptions(), founding.Record{Disk: uint64(i + 1), Pledge: plan}))
	}
	return plan
}

func (f *fleet) found(plan founding.Plan, i int) {
	s, err := storage.Found(f.Members[i].StorageOptions(), plan, uint64(i+1))
	check(f.t, err)
	check(f.t, s.Close())
}

func (f *fleet) wantVoters(want ...uint64) admin.Status {
	f.t.Helper()
	status := f.AwaitVoters(len(want))
	if voters, _ := roles(status); !slices.Equal(voters, want) {
		f.t.Fatalf("voters %v, want %v", voters, want)
	}
	return status
}

func TestFirstNodeLosesItsDisk(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 3)
		a, b, c := f.Members[0], f.Members[1], f.Members[2]
		first, second := f.begin(a), f.begin(b)
		first.waitsFor("no such host")
		f.publish(a, b)
		first.waitsFor("3 empty nodes, or a member of a cluster: --join leads to 2")
		_, err := a.Admin().Status(t.Context())
		wantError(t, err, "not a member of a cluster yet: it is waiting for")
		third := f.begin(c)
		stale := f.Net.NewHost()
		f.setRecords("all", a.Host, b.Host, c.Host, stale)
		third.waitsFor("an answer from " + stale.IP.String())
		f.setRecords("all", a.Host, b.Host, c.Host, &simnet.Host{IP: netip.IPv6Loopback()}) // no node listens on IPv6
		first.end()
		second.end()
		third.end()
		before := f.wantVoters(1, 2, 3)
		set(t, dialMember(t, a), "k", "v")
		if a.Disk.Content("founding") != nil {
			t.Error("a member has kept its pledge")
		}

		f.stop()
		a.ReplaceDisk()
		first = f.begin(a)
		first.waitsFor("an answer from " + b.Peer)
		b.Start()
		first.waitsFor("admission to cluster " + before.Cluster + ": no leader")
		c.Start()
		first.end()
		if after := f.wantVoters(2, 3, 4); after.Cluster != before.Cluster || len(after.Nodes) != 3 {
			t.Fatalf("cluster %s has become %+v", before.Cluster, after)
		}
		lead(t, a)
		wantValue(t, dialMember(t, a), "k", "v")
	})
}

func TestInterruptedFounding(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 3)
		plan := f.pledge(group.MaxVersion)
		f.found(plan, 0)
		f.Members[1].ReplaceDisk()
		f.publish(f.Members...)
		f.start(f.Members...)
		if status := f.wantVoters(1, 3, 4); status.Cluster != fmt.Sprintf("%016x", plan.Cluster()) {
			t.Errorf("cluster %s is not the pledged one", status.Cluster)
		}
	})
}

func TestDamagedPledgeIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 3)
		f.pledge(group.MaxVersion)
		m := f.Members[0]
		m.Disk.SetContent("founding", bytes.Replace(m.Disk.Content("founding"), []byte(`"disk":1`), []byte(`"disk":2`), 1))
		wantError(t, m.TryStart(f.Key), "founding is damaged")
	})
}

func TestMoreEmptyNodesThanVoters(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 4)
		f.publish(f.Members...)
		for _, m := range f.Members { // each is found twice
			for _, other := range f.Members {
				m.Join = append(m.Join, other.Peer)
			}
		}
		f.start(f.Members...)
		if _, learners := roles(f.wantVoters(1, 2, 3)); !slices.Equal(learners, []uint64{4}) {
			t.Errorf("learners %v", learners)
		}
	})
}

func TestWaitingNodeWithstandsStrangers(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 3)
		f.publish(f.Members...)
		a := f.Members[0]
		first := f.begin(a)
		first.waitsFor("an answer from")
		_, err := admin.Client{Addr: a.Peer, Key: f.NewCluster(t).Key}.Status(t.Context())
		wantError(t, err, "wrong cluster key")
		for i := range 20 {
			connect(t, a.Peer).Write(make([]byte, i%2*4096)) // half of them stall, and half send garbage
		}
		f.start(f.Members[1:]...)
		first.end()
		f.wantVoters(1, 2, 3)
	})
}

func TestBootstrapUnderSilentPartitions(t *testing.T) {
	testutil.SoakOnly(t) // see TestMoveNeedsBootstrap
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 3)
		f.publish(f.Members...)
		a, b, c := f.Members[0], f.Members[1], f.Members[2]
		f.Net.Cut(a.Host, c.Host)
		first, second, third := f.begin(a), f.begin(b), f.begin(c)
		first.waitsFor("an answer from " + c.Peer)
		second.waitsFor(" to reach the same 3 nodes")
		f.Net.Heal()
		first.end()
		second.end()
		third.end()
		f.wantVoters(1, 2, 3)
		set(t, dialMember(t, a), "k", "v")

		// The first node loses its disk while it is cut off.
		f.Net.Isolate(a.Host)
		a.Kill()
		a.ReplaceDisk()
		first = f.begin(a)
		first.waitsFor("an answer from " + b.Peer)
		f.Net.Heal()
		first.end()
		f.wantVoters(2, 3, 4)
		wantValue(t, dialMember(t, a), "k", "v")

		// A copy cannot reach its original, but the other members can.
		c.Kill()
		copied := f.Add()
		copied.CopyDisk(c)
		c.Start()
		f.wantVoters(2, 3, 4)
		f.Net.Cut(copied.Host, c.Host)
		copied.Bootstrap = 3
		wantRefusal(t, copied.TryStart(f.Key), "is already running at "+c.Peer)

		// All addresses change, and the old ones fall silent.
		for _, m := range f.Members[:3] {
			m.PowerOff()
			m.MoveTo(f.Net.NewHost())
		}
		f.publish(a, b, c)
		f.start(a, b, c)
		f.wantVoters(2, 3, 4)
		for _, m := range f.Members[:3] {
			wantValue(t, dialMember(t, m), "k", "v")
		}
	})
}
