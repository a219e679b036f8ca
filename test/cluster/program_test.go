//go:build integration && linux

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// The tests in this file are a short check of any build. .ci/soak runs them for arm64, with -program.

// sampleValues returns values of sizes around those of pages and disk blocks.
func sampleValues() (values []string) {
	for _, size := range []int{1, 100, 4095, 4097, 16 << 10, 64<<10 + 1, 500_000} {
		values = append(values, strings.Repeat(fmt.Sprint(size, " "), size)[:size])
	}
	return values
}

func (n *node) storeSamples(prefix string) {
	n.t.Helper()
	for i, value := range sampleValues() {
		n.store(fmt.Sprint(prefix, i), value)
	}
}

func (n *node) wantSamples(prefixes ...string) {
	n.t.Helper()
	for _, prefix := range prefixes {
		for i, value := range sampleValues() {
			got := n.ask(fmt.Sprintf("mg %s%d v\r\n", prefix, i))
			if want := fmt.Sprintf("VA %d\r\n%s\r\n", len(value), value); got != want {
				n.t.Fatalf("%s has %.40q for %s%d, want %.40q", n.name, got, prefix, i, want)
			}
		}
	}
}

func TestProgramRecoversAndRestores(t *testing.T) {
	t.Parallel()
	n := newNode(t, "the single node", "")
	start := func() {
		n.start()
		testutil.Eventually(t, "the node is ready", func() bool { return n.ready() || n.crashed() })
	}
	start()
	n.storeSamples("snapshot:")
	testutil.Output(t, n.command("snapshot", "--server", n.memcache))
	n.storeSamples("log:")
	n.kill()

	start()
	n.wantSamples("snapshot:", "log:")
	backup := filepath.Join(t.TempDir(), "backup")
	testutil.Output(t, n.command("backup", backup, "--server", n.memcache))
	n.stop()

	// The test process reads what a program for another architecture has written.
	clitest.Succeed(t, "", "verify", n.dir)
	clitest.Succeed(t, "", "verify", backup)

	check(t, os.RemoveAll(n.dir))
	testutil.Output(t, n.command("restore", backup, n.dir))
	start()
	n.wantSamples("snapshot:", "log:")
	n.stop()
}

func TestProgramFailsOver(t *testing.T) {
	t.Parallel()
	b := startTestbed(t, calmTimeout)
	leader := b.settle()
	followers := b.others(leader)
	followers[0].storeSamples("before:")
	leader.kill()
	b.leaderAmong(followers).storeSamples("after:")
	b.start(leader)
	for _, n := range b.nodes {
		n.wantSamples("before:", "after:")
	}
}
