package cluster_test

import (
	"fmt"
	"os"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// startFleet starts three voters at a format version, and stores the key k.
func startFleet(t *testing.T, version int) *fleet {
	f := newFleet(t, 3)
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

func TestAddressesChange(t *testing.T) {
	t.Parallel()
	f := startFleet(t, group.MaxVersion)
	a, b, c := f.Members[0], f.Members[1], f.Members[2]

	// One node moves. It needs no list.
	a.Stop()
	a.Peer, a.Join = f.ip(3), nil
	a.Start()
	f.wantRecorded()

	// Two swap their addresses.
	b.Stop()
	c.Stop()
	b.Peer, c.Peer = c.Peer, b.Peer
	f.start(b, c)
	f.wantRecorded()

	// All move. The name leads to only one of them, and late.
	f.stop()
	f.publish()
	for i, m := range f.Members {
		m.Peer, m.Join = f.ip(10+i), []string{f.name}
	}
	f.start(f.Members...)
	f.publish(b)
	f.wantRecorded()

	// The stored addresses suffice afterwards.
	f.stop()
	f.publish()
	f.start(f.Members...)
	f.wantRecorded()
}

func TestRecordsOfHostNamesChange(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	names := []string{f.host("a"), f.host("b"), f.host("c")}
	for i, m := range f.Members {
		m.Advertise, m.Join = names[i], names
		setRecords(names[i], m.Peer, f.ip(20)) // it does not listen on the second address
	}
	f.start(f.Members...)
	f.wantVoters(1, 2, 3)
	set(t, dial(t, f.MemcacheAddrs()), "k", "v")
	f.stop()
	for i, m := range f.Members { // the stale record of each leads to another
		m.Peer = f.ip((i + 1) % 3)
	}
	f.start(f.Members...)
	for i, m := range f.Members {
		setRecords(names[i], m.Peer)
	}
	f.wantVoters(1, 2, 3)
	wantValue(t, dial(t, f.MemcacheAddrs()), "k", "v")
}

func TestAddressesChangeDuringFounding(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.found(f.pledge(group.MaxVersion), 0)
	for i, m := range f.Members {
		m.Peer = f.ip(i + 1)
	}
	f.publish(f.Members...)
	f.start(f.Members...)
	set(t, dial(t, f.MemcacheAddrs()), "k", "v")
	f.wantRecorded()
}

func TestOnlyOneCopyOfADirectoryRuns(t *testing.T) {
	t.Parallel()
	f := startFleet(t, group.MaxVersion)
	original := f.Members[2]
	original.Stop()
	copyOf := func(peer string) *clustertest.Member {
		m := f.Add()
		m.Peer, m.Bootstrap = peer, 3
		check(t, os.CopyFS(m.Config.Dir, os.DirFS(original.Config.Dir)))
		return m
	}
	early := copyOf(f.ip(3))
	original.Start()
	wantRefusal(t, early.TryStart(f.Key), "node 3 is already running at "+original.Peer)

	// Without its original, a copy is a node that has moved, and the original is outdated.
	original.Stop()
	late := copyOf(f.ip(4))
	late.Start()
	f.Members[2], f.Members[4] = late, original
	f.wantRecorded()
	wantRefusal(t, early.TryStart(f.Key), "node 3 is already running at "+late.Peer)
	late.Stop()
	wantRefusal(t, startAndFail(t, original, f.Key), "this one is outdated")
	wantRefusal(t, startAndFail(t, early, f.Key), "this one is outdated")
	late.Start()
	f.wantRecorded()
}

// Nothing but the missing Bootstrap shows here that the directory may be a copy: the original is down.
func TestMoveNeedsBootstrap(t *testing.T) {
	t.Parallel()
	f := startFleet(t, group.MaxVersion)
	m := f.Members[0]
	m.Stop()
	stored := m.Peer
	m.Peer, m.Bootstrap = f.ip(3), 0
	if m.Start(); m.Status().Address != stored { // as in version 0.2.0
		t.Errorf("the address is %s, want %s", m.Status().Address, stored)
	}
	m.Stop()
	m.Advertise = m.Peer
	wantRefusal(t, m.TryStart(f.Key), "no copy is left, add --bootstrap")
	m.Bootstrap = 3
	m.Start()
	f.wantRecorded()

	// It is needed only once.
	m.Stop()
	m.Bootstrap = 0
	m.Start()
	f.wantRecorded()
}

// In version 0.2.0, a node behind NAT could give its public address to "cluster init" alone.
func TestStoredAddressStaysWithoutBootstrap(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.found(f.pledge(group.MaxVersion), 0)
	m := f.Members[0]
	m.Peer, m.Bootstrap = f.ip(3), 0
	m.Start()
	m.Stop()
	m.Peer = f.ip(0)
	m.Start() // after a move to the other address, this would be refused
}

func TestMoveNeedsTheNewFormat(t *testing.T) {
	t.Parallel()
	f := startFleet(t, group.FirstVersion)
	m := f.Members[0]
	m.Stop()
	m.Peer = f.ip(3)
	wantRefusal(t, m.TryStart(f.Key), "format version 2 cannot change addresses")
	m.Peer = f.ip(0)
	m.Start()
	testutil.Retry(t, func() error {
		_, _, err := m.Admin().Upgrade(t.Context())
		return err
	})
	testutil.Eventually(t, "the node has the upgrade", func() bool { return m.Membership().Version >= group.MovesVersion })
	m.Stop()
	m.Peer = f.ip(3)
	m.Start()
	f.wantRecorded()
}
