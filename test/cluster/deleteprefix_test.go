//go:build linux

package cluster

import (
	"testing"

	"weensydb/internal/testutil"
)

// An isolated leader lacks the newer items, so its empty listing must not count as a success.
func TestDeletePrefixInASilentPartition(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	w := enterNamespaces(t)
	if w == nil {
		return
	}
	n := &nemesis{testbed: startTestbed(t, shortTimeout(), func(n *node) { w.attach(t, n) })}
	leader := n.settle()
	isolated, majority := &session{nodes: []*node{leader}, patience: testutil.Timeout}, &session{nodes: n.others(leader)}
	defer isolated.close()
	defer majority.close()
	await := func(s *session, request, reply string) {
		n.await(request, func() bool {
			_, o, err := s.ask(request+"\r\n", reply)
			check(t, err)
			return o == answered
		})
	}
	await(isolated, "mg p1", "EN")
	w.cut(n.linksOf(leader)...)
	if lines, o, _ := isolated.ask("delete_prefix p\r\n", "DELETED"); o != refused && !isolated.abandoned {
		t.Fatalf("the isolated leader replied %q", lines)
	}
	await(majority, "ms p1 0\r\n", "HD")
	w.heal(false)
	await(isolated, "mg p1", "HD")
	await(isolated, "delete_prefix p", "DELETED")
	await(majority, "mg p1", "EN")
}
