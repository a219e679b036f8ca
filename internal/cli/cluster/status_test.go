package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
)

func healthy() admin.Status {
	status := admin.Status{Cluster: "00ab", Version: 2, Leader: 1}
	for i, address := range []string{"a:1", "b:1", "c:1"} {
		status.Nodes = append(status.Nodes, admin.NodeStatus{
			ID: uint64(i + 1), Address: address, Role: admin.Follower, Voter: true, Ready: true,
			Leader: 1, Term: 4, Commit: 90, Applied: 90, Items: 7, Release: "1.0", Keys: []string{"old"},
		})
	}
	status.Nodes[0].Role = admin.Leader
	return status
}

func TestStatusOutput(t *testing.T) {
	status := healthy()
	status.Nodes[0].Keys = []string{"old", "new"}
	status.Nodes[1].DiskFull, status.Nodes[1].SkewMillis = true, -12
	status.Nodes[2] = admin.NodeStatus{ID: 3, Address: "c:1", Role: admin.Unreachable, Voter: true, Error: "refused\x1b[2J"}
	status.Nodes = append(status.Nodes, admin.NodeStatus{
		ID: 4, Address: "d:1", Role: admin.Learner, Term: 4, Lag: 90, Release: "1.1", Keys: []string{"old"},
		Progress: &admin.Progress{Activity: "receiving a snapshot", Done: 1 << 20, Total: 4 << 20},
	})
	status.Warnings = []string{"the users differ"}
	const want = `cluster 00ab, format 2: 2 of 3 voters reachable, tolerates no failure
ID  ADDRESS  ROLE         TERM  APPLIED  LAG  SKEW   ITEMS  RELEASE  STATE
1   a:1      leader       4     90       0    0ms    7      1.0      ready; keys old and new
2   b:1      follower     4     90       0    -12ms  7      1.0      ready; disk full; keys old
3   c:1      unreachable  -     -        -    -      -      -        refused\x1b[2J
4   d:1      learner      4     0        90   0ms    0      1.1      receiving a snapshot: 25% of 4MiB; keys old
weensydb: warning: the users differ
`
	var c statusCommand
	var out bytes.Buffer
	s := session.New(nil, &out, &out)
	if err := c.print(s, status); err != nil || out.String() != want {
		t.Errorf("%v\n%s", err, &out)
	}

	out.Reset()
	status.Leader, status.Nodes[0].Role = 0, admin.Unreachable
	if err := c.print(s, status); exit.Code(err) != exit.CodeRefused || !strings.Contains(out.String(), "1 of 3 voters reachable, no quorum") {
		t.Errorf("%v\n%s", err, &out)
	}

	out.Reset()
	c.JSON = true
	var decoded admin.Status
	if err := errors.Join(c.print(s, status), json.Unmarshal(out.Bytes(), &decoded)); err != nil || !reflect.DeepEqual(decoded, status) {
		t.Errorf("%v\n%s", err, &out)
	}
}

func TestStatusCountsTheLeadersMessages(t *testing.T) {
	status := healthy()
	status.Nodes[0].Role, status.Nodes[0].Messages = admin.Follower, 5
	status.Nodes[1].Role, status.Nodes[1].Messages = admin.Leader, 3
	if got, want := summary(status), "cluster 00ab, format 2, 3 messages: 3 of 3 voters"; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFullDiskCostsFaultTolerance(t *testing.T) {
	status := healthy()
	for i := range 3 {
		status.Nodes[i].DiskFull = true
		if got, want := quorum(status), "3 of 3 voters reachable, tolerates no failure"; got != want {
			t.Errorf("%d full disks: got %q, want %q", i+1, got, want)
		}
	}
}

func TestSlowNodeCostsFaultTolerance(t *testing.T) {
	status := healthy()
	status.Nodes[1].Slow = "disk"
	got := quorum(status) + ": " + state(status.Nodes[1])
	if want := "3 of 3 voters reachable, tolerates no failure: ready; slow disk"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyANodesOwnFaultCostsFaultTolerance(t *testing.T) {
	for reason, want := range map[string]string{
		admin.ReasonCatchingUp: "tolerates no failure", admin.ReasonShuttingDown: "tolerates no failure",
		admin.ReasonRestoring: "tolerates 1 failure", "no leader": "tolerates no failure",
	} {
		status := healthy()
		if reason == "no leader" {
			status.Nodes[1].Leader = 0
		}
		status.Nodes[1].Ready, status.Nodes[1].Error = false, reason
		if got := quorum(status); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, want %q", reason, got, want)
		}
	}
}

// The coordinator has answered before it heard of the second shard.
func TestBalancedOnlyOnceSlotsHaveMoved(t *testing.T) {
	for want, second := range map[string]admin.ShardStatus{
		"shard 1 is joining":     {ID: 1, State: "joining", Available: true},
		"slots have yet to move": {ID: 1, State: "active", Available: true},
		"shard 1 is unavailable": {ID: 1, State: "active", Slots: 8192},
		"balanced":               {ID: 1, State: "active", Slots: 8192, Available: true},
	} {
		status := admin.Status{Balance: &shard.Progress{}, Shards: []admin.ShardStatus{{State: "active", Slots: 8192, Available: true}, second}}
		if got := summary(status); !strings.Contains(got, "2 shards, "+want+"\n") {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func TestWaitNamesWhatIsMissing(t *testing.T) {
	for want, change := range map[string]func(*admin.Status){
		"there is no leader":       func(s *admin.Status) { s.Nodes[0].Role = admin.Unreachable },
		"the cluster has 2 voters": func(s *admin.Status) { s.Nodes[2].Voter = false },
		"node 3 is unreachable":    func(s *admin.Status) { s.Nodes[2].Role = admin.Unreachable },
		"node 2 is not ready":      func(s *admin.Status) { s.Nodes[1].Ready = false },
		"disk of node 2 is full":   func(s *admin.Status) { s.Nodes[1].DiskFull = true },
		"node 2 has not caught up": func(s *admin.Status) { s.Nodes[1].Applied-- },
		"node 2 has not completed": func(s *admin.Status) { s.Nodes[1].Changing = true },
		"node 3 has not loaded":    func(s *admin.Status) { s.Nodes[2].Keys = []string{"old", "new"} },
	} {
		status, g := healthy(), goal{voters: 3, keys: []string{"old"}}
		change(&status)
		ctx, cancel := context.WithCancel(t.Context())
		last, err := g.await(ctx, func(context.Context) (admin.Status, error) {
			cancel()
			return status, nil
		})
		if exit.Code(err) != exit.CodeRefused || !strings.Contains(err.Error(), want) || len(last.Nodes) != 3 {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestWaitEndsUnderLoad(t *testing.T) {
	status, g, calls := healthy(), goal{voters: 3, keys: []string{"old"}}, 0
	_, err := g.await(t.Context(), func(context.Context) (admin.Status, error) {
		if calls++; calls == 1 {
			return admin.Status{}, errors.New("connection refused")
		}
		if calls > 3 {
			t.Fatal("it waits for a lag of 0")
		}
		for i := range status.Nodes { // every node stays 10 entries behind
			status.Nodes[i].Applied = status.Nodes[i].Commit
			status.Nodes[i].Commit += 10
		}
		return status, nil
	})
	if err != nil || calls != 3 {
		t.Errorf("after %d calls: %v", calls, err)
	}
}

func TestDemoIgnoresSlowStatusQueries(t *testing.T) {
	var out strings.Builder
	d := &demo{out: session.New(nil, &out, &out), nodes: []*demoNode{{}}}
	nodes, known := healthy().Nodes, []uint64{1}
	for _, status := range []admin.Status{
		{}, // no node has answered
		{Nodes: nodes, Unconfirmed: true},
		{Nodes: nodes, Leader: 1},
		{Nodes: nodes},
		{Nodes: nodes, Leader: 2},
	} {
		d.reportLeaders(status, known)
	}
	if want := "there is no leader\nnode 2 is the leader\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

// healthyShards returns the status of shards with these numbers of voters.
func healthyShards(sizes ...int) (status admin.Status) {
	for id, voters := range sizes {
		status.Shards = append(status.Shards, admin.ShardStatus{ID: id, Leader: 1, Available: true})
		for i := range voters {
			n := healthy().Nodes[min(i, 1)]
			n.ID, n.Shard = uint64(i+1), new(id)
			status.Nodes = append(status.Nodes, n)
		}
	}
	return status
}

func TestWaitForUnequalShards(t *testing.T) {
	const hint = "; if that is intended, use --wait %d, which also waits for larger shards"
	for _, c := range []struct {
		sizes  []int
		voters int64
		only   *int
		want   string
	}{
		{[]int{3, 1}, 3, nil, "shard 1 has 1 voter"},
		{[]int{3, 1}, 3, new(0), "<nil>"},
		{[]int{3, 1}, 1, new(1), "<nil>"},
		{[]int{3, 1}, 3, new(1), "shard 1 has 1 voter"},
		{[]int{3, 1}, 3, new(2), "the cluster has no shard 2"},
		{[]int{5, 3}, 3, nil, "<nil>"},
		{[]int{3, 5}, 3, nil, "<nil>"},
		{[]int{5, 5}, 5, nil, "<nil>"},
		{[]int{5, 3}, 5, nil, "shard 1 has 3 voters" + fmt.Sprintf(hint, 3)},
		{[]int{5, 5}, 3, nil, "shard 0 has 5 voters" + fmt.Sprintf(hint, 5)},
		{[]int{5, 3}, 5, new(0), "<nil>"},
		{[]int{5, 3}, 3, new(0), "shard 0 has 5 voters"},
		{[]int{5, 3}, 5, new(1), "shard 1 has 3 voters"},
	} {
		g := goal{voters: c.voters, only: c.only, keys: []string{"old"}}
		if got := fmt.Sprint(g.missing(healthyShards(c.sizes...))); got != c.want {
			t.Errorf("--wait %d for %v: got %q, want %q", c.voters, c.sizes, got, c.want)
		}
	}
}

func TestWaitCoversAllVotersOfLargerShard(t *testing.T) {
	status := healthyShards(5, 3)
	status.Nodes[4].Ready = false
	g := goal{voters: 3, keys: []string{"old"}}
	if got, want := fmt.Sprint(g.missing(status)), "shard 0: node 5 is not ready"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWaitForGrowingShard(t *testing.T) {
	g := goal{voters: 5, keys: []string{"old"}}
	if g.missing(healthyShards(5, 3)) == nil {
		t.Error("the wait ends before the shard has grown")
	}
	if err := g.missing(healthyShards(5, 5)); err != nil {
		t.Error(err)
	}
}

func TestHeadingShowsTheMemoryLimit(t *testing.T) {
	status := healthy()
	status.MemoryLimit = 24 << 20
	if got, want := heading(status), "cluster 00ab, format 2, cache_memlimit 24 MiB"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
