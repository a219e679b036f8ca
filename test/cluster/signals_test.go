//go:build integration && linux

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

// The leader is idle and holds a lease, which is the best chance of a stale read: no uncommitted write holds
// up the reads, and they are in its socket buffers when it continues. Once the lease has ended, they take the
// path of a node without one. A snapshot request races with its deposition, and must not block its return.
func TestStoppedLeaderServesNoStaleRead(t *testing.T) {
	t.Parallel()
	b := newTestbed(t, failoverTimeout)
	for _, n := range b.nodes {
		n.flags = append(n.flags, "--lease-reads")
	}
	b.start(b.nodes...)
	for round := range testutil.Size(1, 3, 20) {
		changed, added := fmt.Sprint("changed", round), fmt.Sprint("added", round)
		leader := b.settle()
		leader.store(changed, "old")
		reads := []string{"get " + changed, "mg " + changed + " v", "get " + added, "mg " + added + " v"}
		for _, read := range reads[:2] {
			b.await(read+" under the lease", func() bool {
				before := leader.metric("weensydb_cluster_lease_reads_total")
				leader.ask(read + "\r\n")
				return leader.metric("weensydb_cluster_lease_reads_total") != before && leader.metric("weensydb_cluster_has_lease") == "1"
			})
		}
		sessions := make([]*session, len(reads)+1)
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
		for i, request := range append(reads, "snapshot") {
			sessions[i].send(request + "\r\n")
		}
		leader.signal(syscall.SIGCONT)
		for i, s := range sessions[:len(reads)] {
			line := s.line()
			if strings.HasPrefix(line, "VA") { // or VALUE
				line = s.line()
			}
			closed := line == "" && strings.HasPrefix(reads[i], "get") // some clients take an error line for a miss
			if line != "new" && !strings.HasPrefix(line, "SERVER_ERROR") && !closed {
				t.Fatalf("the old leader has replied %q to %q", line, reads[i])
			}
		}
		b.settle()
	}
}
