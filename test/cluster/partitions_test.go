//go:build linux

package cluster

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

// TestSilentPartitions is TestFaults in a network that loses packets.
func TestSilentPartitions(t *testing.T) {
	t.Parallel()
	w := enterNamespaces(t)
	if w == nil {
		return
	}
	kinds := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
		return !strings.Contains(f.name, "partition") && !strings.Contains(f.name, "SIGSTOP")
	})
	// With packets lost in one direction, requests arrive but no acknowledgements, or the reverse.
	mute := func(links []link) func() {
		return func() {
			for _, l := range links {
				w.drop(l.from, l.to, "")
			}
		}
	}
	kinds = append(kinds, []fault{
		{"write through an isolated follower", func(n *nemesis, _, follower *node) {
			n.abandon(w, follower, func() { w.cut(n.linksOf(follower)...) })
		}},
		{"write through a follower to an isolated leader", func(n *nemesis, leader, follower *node) {
			n.abandon(w, follower, func() { w.cut(n.linksOf(leader)...) })
		}},
		{"loss of packets from a follower", func(n *nemesis, _, follower *node) { n.abandon(w, follower, mute(n.linksFrom(follower))) }},
		{"loss of packets to a follower", func(n *nemesis, _, follower *node) { n.abandon(w, follower, mute(n.linksTo(follower))) }},
		{"loss of packets from the leader", func(n *nemesis, leader, _ *node) { n.outdate(leader, mute(n.linksFrom(leader)), n.heal) }},
		{"loss of packets to the leader", func(n *nemesis, leader, _ *node) { n.outdate(leader, mute(n.linksTo(leader)), n.heal) }},
		{"SIGSTOP of a follower", func(n *nemesis, _, follower *node) {
			follower.signal(syscall.SIGSTOP)
			n.linger()
			n.linger()
			follower.signal(syscall.SIGCONT)
		}},
	}...)
	startNemesis(t, w, func(*node) {}).run(kinds, *faultsFlag/4)
}

// abandon sends a write through a node during a fault, and waits for a line. It then overwrites the
// key through the other nodes and lets the lost packets arrive. The check of the history shows
// whether the first write came late.
func (n *nemesis) abandon(w *namespaces, via *node, begin func()) {
	g, s, elsewhere := n.items.private(), n.load.session(via), n.load.session(n.others(via)...)
	defer s.close()
	defer elsewhere.close()
	s.patience = testutil.Timeout
	check(n.t, g.complete(s, g.get(0)))
	begin()
	_, err := g.send(s, g.set(0))()
	check(n.t, err)
	if g.unknown.Load() > 0 {
		n.t.Errorf("%s has sent neither a reply nor a last line", via.name)
	}
	check(n.t, g.complete(elsewhere, g.set(0), g.get(0)))
	n.heal()
	n.await("the lost packets have arrived", func() bool { return w.drained(via) })
}
