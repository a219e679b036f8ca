package cluster_test

import (
	"fmt"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/simnet"
)

// startFleet starts three voters at a format version, and stores the key k.
func startFleet(t *testing.T, c *clustertest.Cluster, version int) *fleet {
	f := newFleet(t, c, 3)
	f.found(f.pledge(version), 0)
	f.publish(f.Members...)
	f.start(f.Members...)
	f.wantVoters(1, 2, 3)
	set(t, dial(t, f.MemcacheAddrs()), "k", "v")
	return f
}

// wantRecorded waits until the first three members have each other's addresses in their membership.
func (f *fleet) wantRecorded() {
	f.t.Helper()
	f.wantVoters(1, 2, 3)
	testutil.Retry(f.t, func() error {
		for _, m := range f.Members[:3] {
			for i, member := range m.Membership().Members {
				if want := f.Members[i].Peer; member.Address != want {
					return fmt.Errorf("the node at %s has %+v, want the address %s", m.Peer, member, want)
				}
			}
		}
		return nil
	})
	wantValue(f.t, dial(f.t, f.MemcacheAddrs()), "k", "v")
}

// shift moves each member to the host of the next, and the last one to another.
func (f *fleet) shift(last *simnet.Host) {
	for i, m := range f.Members[1:] {
		f.Members[i].MoveTo(m.Host)
	}
	f.Members[len(f.Members)-1].MoveTo(last)
}

func TestAddressesChange(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := startFleet(t, empty, group.MaxVersion)
		a, b, c := f.Members[0], f.Members[1], f.Members[2]

		// One node moves. It needs no list.
		a.Stop()
		a.MoveTo(f.Net.NewHost())
		a.Join = nil
		a.Start()
		f.wantRecorded()

		// Two swap their addresses.
		b.Stop()
		c.Stop()
		former := b.Host
		b.MoveTo(c.Host)
		c.MoveTo(former)
		f.start(b, c)
		f.wantRecorded()

		// All move. The name leads to only one of them, and late.
		f.stop()
		f.publish()
		for _, m := range f.Members {
			m.MoveTo(f.Net.NewHost())
			m.Join = []string{f.name}
		}
		f.start(f.Members...)
		f.publish(b)
		f.wantRecorded()

		// The stored addresses suffice afterwards.
		f.stop()
		f.publish()
		f.start(f.Members...)
		f.wantRecorded()
	})
}

func TestRecordsOfHostNamesChange(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 3)
		labels, names := []string{"a", "b", "c"}, make([]string, 3)
		for i, m := range f.Members {
			names[i] = f.setRecords(labels[i], m.Host, f.Net.NewHost()) // it does not listen on the second address
			m.Advertise, m.Join = names[i], names
		}
		f.start(f.Members...)
		f.wantVoters(1, 2, 3)
		set(t, dial(t, f.MemcacheAddrs()), "k", "v")
		f.stop()
		f.shift(f.Members[0].Host) // the stale record of each leads to another
		f.start(f.Members...)
		for i, m := range f.Members {
			f.setRecords(labels[i], m.Host)
		}
		f.wantVoters(1, 2, 3)
		wantValue(t, dial(t, f.MemcacheAddrs()), "k", "v")
	})
}

func TestAddressesChangeDuringFounding(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 3)
		f.found(f.pledge(group.MaxVersion), 0)
		f.shift(f.Net.NewHost())
		f.publish(f.Members...)
		f.start(f.Members...)
		set(t, dial(t, f.MemcacheAddrs()), "k", "v")
		f.wantRecorded()
	})
}

func TestOnlyOneCopyOfADirectoryRuns(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := startFleet(t, empty, group.MaxVersion)
		original := f.Members[2]
		original.Stop()
		copyOf := func() *clustertest.Member {
			m := f.Add()
			m.Bootstrap = 3
			m.CopyDisk(original)
			return m
		}
		early := copyOf()
		original.Start()
		wantRefusal(t, early.TryStart(f.Key), "node 3 is already running at "+original.Peer)

		// Without its original, a copy is a node that has moved, and the original is outdated.
		original.Stop()
		late := copyOf()
		late.Start()
		f.Members[2], f.Members[4] = late, original
		f.wantRecorded()
		wantRefusal(t, early.TryStart(f.Key), "node 3 is already running at "+late.Peer)
		late.Stop()
		wantRefusal(t, startAndFail(t, original, f.Key), "this one is outdated")
		wantRefusal(t, startAndFail(t, early, f.Key), "this one is outdated")
		late.Start()
		f.wantRecorded()
	})
}

// Nothing but the missing Bootstrap shows here that the directory may be a copy: the original is down.
func TestMoveNeedsBootstrap(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := startFleet(t, empty, group.MaxVersion)
		m := f.Members[0]
		m.Stop()
		stored := m.Peer
		m.MoveTo(f.Net.NewHost())
		m.Bootstrap = 0
		m.Start()
		if m.Status().Address != stored { // as in version 0.2.0
			t.Errorf("the address is %s, want %s", m.Status().Address, stored)
		}
		m.Stop()
		m.Advertise = m.Peer
		wantRefusal(t, m.TryStart(f.Key), "no copy is left, add --allow-move")
		m.Bootstrap = 3
		m.Start()
		f.wantRecorded()

		// It is needed only once.
		m.Stop()
		m.Bootstrap = 0
		m.Start()
		f.wantRecorded()
	})
}

// In version 0.2.0, a node behind NAT could give its public address to "cluster init" alone.
func TestStoredAddressStaysWithoutBootstrap(t *testing.T) {
	simulate(t, func(t *testing.T, empty *clustertest.Cluster) {
		f := newFleet(t, empty, 3)
		f.found(f.pledge(group.MaxVersion), 0)
		m := f.Members[0]
		home := m.Host
		m.MoveTo(f.Net.NewHost())
		m.Bootstrap = 0
		m.Start()
		m.Stop()
		m.MoveTo(home)
		m.Start() // after a move to the other address, this would be refused
	})
}
