//go:build linux

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

func TestKilledNodesRestart(t *testing.T) {
	t.Parallel()
	b := startTestbed(t, failoverTimeout)
	l := startCounters(b)
	defer l.stop()
	crash := func(nodes ...*node) {
		l.advance()
		for _, n := range nodes {
			n.signal(syscall.SIGKILL)
		}
		for _, n := range nodes {
			n.wait()
			n.start()
		}
	}
	for range testutil.Size(1, 2, 20) {
		crash(b.settle())
		crash(b.nodes...)
	}

	// A node refuses a damaged directory, and joins again with an empty one.
	follower := b.others(b.settle())[0]
	follower.stop()
	snapshots, err := filepath.Glob(filepath.Join(follower.dir, "*.snap"))
	check(t, err)
	for _, file := range snapshots {
		data, err := os.ReadFile(file)
		check(t, err)
		data[testutil.N(len(data))] ^= 1
		check(t, os.WriteFile(file, data, 0o600))
	}
	follower.refuses(nil, ".snap", "join the cluster again")
	check(t, os.RemoveAll(follower.dir))
	follower.start()
	b.settle()
	l.advance()
}

// The leader is idle, which is the best chance of a stale read: no uncommitted write holds up the reads.
// A snapshot request races with its deposition, and must not block its return.
func TestStoppedLeaderServesNoStaleRead(t *testing.T) {
	t.Parallel()
	b := startTestbed(t, failoverTimeout)
	for round := range testutil.Size(1, 3, 20) {
		changed, added := fmt.Sprint("changed", round), fmt.Sprint("added", round)
		leader := b.settle()
		leader.store(changed, "old")
		var sessions [3]*session
		for i := range sessions {
			s, err := leader.dial()
			check(t, err)
			defer s.Close()
			s.send("mg none\r\n")
			s.line()
			sessions[i] = s
		}
		leader.signal(syscall.SIGSTOP)
		successor := b.leaderAmong(b.others(leader))
		successor.store(changed, "new")
		successor.store(added, "new")
		sessions[0].send("mg " + changed + " v\r\n")
		sessions[1].send("mg " + added + " v\r\n")
		sessions[2].send("snapshot\r\n")
		leader.signal(syscall.SIGCONT)
		for _, s := range sessions[:2] {
			line := s.line()
			if line == "VA 3" {
				line = s.line()
			}
			if line != "new" && !strings.HasPrefix(line, "SERVER_ERROR") {
				t.Fatalf("the old leader has replied %q", line)
			}
		}
		b.settle()
	}
}
