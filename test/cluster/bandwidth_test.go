//go:build linux

package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

func TestLargeTransactionOnSlowNetwork(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	if w := enterNamespaces(t); w != nil {
		check(t, largeTransaction(t, w, ""))
	}
}

// largeTransaction commits 8 MB over links that need two and a half election timeouts for that.
func largeTransaction(t *testing.T, w *namespaces, program string) error {
	const items, size = 8, 1_000_000
	b := startTestbed(t, calmTimeout(), func(n *node) {
		w.attach(t, n)
		n.program, n.flags = program, append(n.flags, "--memory=256M")
	})
	leader := b.settle()
	term := b.statusOf(leader).Term
	rate := fmt.Sprintf("%.0fbps", items*size/(2.5*b.timeout.Seconds()))
	for _, n := range b.others(leader) {
		w.run(nil, "", "tc", "qdisc", "add", "dev", n.host.device, "root", "tbf", "rate", rate, "burst", "64k", "latency", "50ms")
	}
	request := "begin\r\n"
	for i := range items {
		request += fmt.Sprintf("set k%d 0 0 %d\r\n%s\r\n", i, size, strings.Repeat("x", size))
	}
	s := &session{nodes: []*node{leader}, patience: 2 * time.Minute}
	defer s.close()
	_, o, err := s.ask(request+"commit\r\n", "COMMITTED")
	check(t, err)
	if o != answered || b.statusOf(b.settle()).Term != term {
		return fmt.Errorf("the leader was deposed, and the transaction is %v", o)
	}
	return nil
}
