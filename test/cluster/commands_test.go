//go:build integration && linux

package cluster

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil/clitest"
)

func TestMistakesAreRefused(t *testing.T) {
	t.Parallel()
	b := newTestbed(t, calmTimeout)
	first := b.nodes[0]
	first.start()
	b.await("/readyz says what the first node waits for", func() bool {
		status, body := first.get("/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "waiting for an answer from")
	})
	if status, _ := first.get("/healthz"); status != http.StatusOK {
		t.Errorf("/healthz of a waiting node has the status %d", status)
	}
	b.start(b.others(first)...)
	leader := b.settle()
	follower, term := b.others(leader)[0], b.statusOf(leader).Term
	join, larger := []string{"--join", follower.peer}, []string{"--max-item-size", "2MiB"}

	foreign := newNode(t, "a node with another key", leader.key+".other")
	foreign.found()
	newNode(t, "a new node with another key", foreign.key).refuses(join, "wrong cluster key")
	newNode(t, "a new node with another limit", leader.key).refuses(append(larger, join...), "--max-item-size")

	// Somebody has run "cluster init" on a second machine.
	advertise := []string{"--advertise", follower.peer}
	second := newNode(t, "a node of another cluster", leader.key)
	second.found(advertise...)
	second.refuses(advertise, "a node of cluster", "answers at "+follower.peer)

	follower.stop()
	copied := newNode(t, "a copy", leader.key)
	check(t, os.CopyFS(copied.dir, os.DirFS(follower.dir)))
	follower.refuses(larger, "--max-item-size", "1MiB")
	follower.start("--cluster-key", foreign.key)
	b.await("the follower names the key", func() bool { return strings.Contains(follower.output()[follower.logged:], "same cluster key") })
	follower.stop()
	b.start(follower)
	copied.refuses([]string{"--advertise", copied.peer}, "it was copied or moved")
	copied.refuses(advertise, "is already running at "+follower.peer, "a copy of its data directory")

	if now := b.settle(); now != leader || b.statusOf(now).Term != term {
		t.Errorf("%s led in term %d, and now the status is %+v", leader.name, term, b.status)
	}
}

// TestLockCommandSurvivesFailover waits for a renewal on the new leader. The child then makes a
// fenced write.
func TestLockCommandSurvivesFailover(t *testing.T) {
	t.Parallel()
	const ttl = 15 * failoverTimeout
	b := startTestbed(t, failoverTimeout)
	server := "--server=" + b.addresses()
	script := `echo "fence $WEENSYDB_FENCE" >&2; read line; printf 'fence job\nset result %s\n' "$line" | "$0" txn "$1" >&2`
	self, err := os.Executable()
	check(t, err)
	cmd := exec.Command(self, "lock", "job", "--ttl", ttl.String(), server, "--", "sh", "-c", script, self, server)
	stdin, err := cmd.StdinPipe()
	check(t, err)
	holder := clitest.StartAs(t, cmd)
	fence := holder.Expect(`^fence (\d+)$`)

	leader := b.settle()
	leader.kill()
	successor := b.leaderAmong(b.others(leader))
	least := ttl
	b.await("the lease is renewed", func() bool {
		reply := successor.ask("locks job\r\n")
		var ms time.Duration
		if _, err := fmt.Sscanf(reply, "LOCK job "+fence+" %d", &ms); err != nil {
			t.Fatalf("the lock with fence %s is gone: %q", fence, reply)
		}
		least = min(least, ms*time.Millisecond)
		return ms*time.Millisecond > least
	})
	if o := clitest.Invoke(t, "", "lock", "job", "--wait", "0", server, "--", "true"); o.Code != 1 {
		t.Errorf("a second command: %+v", o)
	}

	fmt.Fprintln(stdin, "done")
	if code, stderr := holder.Exit(); code != 0 || !strings.Contains(stderr, "COMMITTED") {
		t.Fatalf("exit code %d:\n%s", code, stderr)
	}
	if reply := successor.ask("mg result v\r\nlocks job\r\n"); reply != "VA 4\r\ndone\r\nEND\r\n" {
		t.Errorf("the result and the lock are %q", reply)
	}

	b.await("the lost node is logged", func() bool { return strings.Contains(successor.output(), `"condition":"no_fault_tolerance"`) })
	health := clitest.Invoke(t, "", "health", "--server", successor.memcache)
	if health.Code != 1 || !strings.Contains(health.Stdout+health.Stderr, "Fault tolerance is lost: 2 of 3") {
		t.Errorf("health: %+v", health)
	}
}
