//go:build integration && linux

package cluster

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/testutil/clitest"
)

func TestMoveThroughAnyNode(t *testing.T) {
	t.Parallel()
	b := startTestbed(t, calmTimeout)
	leader := b.settle()
	var script, want strings.Builder
	for i := range 100 {
		fmt.Fprintf(&script, "send box %d\n", i)
		fmt.Fprintf(&want, "%d\n", i)
	}
	clitest.Succeed(t, script.String(), "txn", "--server", leader.memcache)
	move := func(n *node, from, to string) {
		if out := clitest.Succeed(t, "", "move", from, to, "--server", n.memcache); out != "100 messages moved\n" {
			t.Errorf("through %s: %s", n.name, out)
		}
	}
	move(b.others(leader)[0], "box", "other")
	move(b.addShard(1)[0], "other", "box")
	got := clitest.Succeed(t, strings.Repeat("recv box --wait 0\n", 100), "cli", "--server", b.addresses())
	if got != want.String() {
		t.Errorf("the messages are %q", got)
	}
}
