package admin

import (
	"strings"
	"testing"

	"weensydb/internal/cluster/shard"
)

func TestSlowLeaderIsNotReportedAsLost(t *testing.T) {
	silent := NodeStatus{ID: 1, Voter: true, Role: Unreachable, Error: NoAnswer}
	dead := NodeStatus{ID: 1, Voter: true, Role: Unreachable, Error: "connection refused"}
	follower := NodeStatus{ID: 2, Voter: true, Role: Follower, Leader: 1}
	candidate := NodeStatus{ID: 2, Voter: true, Role: Follower}
	learner := NodeStatus{ID: 2, Role: Learner, Leader: 1}
	for _, c := range []struct {
		name        string
		nodes       []NodeStatus
		unconfirmed bool
	}{
		{"a voter follows the silent node", []NodeStatus{silent, follower}, true},
		{"all are silent", []NodeStatus{silent}, true},
		{"the leader refuses connections", []NodeStatus{dead, follower}, false},
		{"the voter has given up", []NodeStatus{silent, candidate}, false},
		{"only a learner follows", []NodeStatus{silent, learner}, false},
	} {
		group := Status{Nodes: c.nodes}
		group.FindLeader()
		whole := Status{Moving: new(false)}
		whole.addShard(&shard.Shard{ID: 1, State: shard.Active}, 1, group)
		whole.SetWarnings()
		lost := strings.Contains(strings.Join(whole.Warnings, ";"), "there is no leader")
		noted := strings.Contains(strings.Join(whole.Notes, ";"), "shard 1: the leader did not answer")
		if whole.Of(1).Unconfirmed != c.unconfirmed || noted != c.unconfirmed || lost == c.unconfirmed {
			t.Errorf("%s: %+v", c.name, whole)
		}
		if whole.Shards[0].Available {
			t.Errorf("%s: the shard is reported as available", c.name)
		}
	}
}
