//go:build linux

package cluster

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestHealthInAPartition drops the leader's packets, so that no connection is closed.
func TestHealthInAPartition(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	w := enterNamespaces(t)
	if w == nil {
		return
	}
	b := startTestbed(t, shortTimeout(), func(n *node) { w.attach(t, n) })
	reports := func(n *node, code int, text string) {
		t.Helper()
		testutil.Retry(t, func() error {
			cmd := n.command("health", "--server", n.memcache)
			if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
				return fmt.Errorf("%s reports %q with %v, want %q", n.name, out, cmd.ProcessState, text)
			}
			return nil
		})
	}
	isolated := b.settle()
	w.cut(b.linksOf(isolated)...)
	for _, n := range b.others(isolated) {
		reports(n, 1, isolated.advertise+" is unreachable")
		reports(n, 1, "Fault tolerance is lost: 2 of 3")
		b.await("the condition is logged", func() bool { return strings.Contains(n.output(), `"condition":"no_fault_tolerance"`) })
		b.await("the node is ready all the same", n.ready)
	}
	reports(isolated, 1, "critical: This node reaches no leader")
	w.heal(true)
	b.settle()
	for _, n := range append(b.others(isolated), isolated) {
		reports(n, 0, "healthy")
	}
}
