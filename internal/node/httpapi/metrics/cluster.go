package metrics

import (
	"strconv"

	"weensydb/internal/backend/counters"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
)

func (o output) cluster(n *admin.NodeStatus) {
	o.gauge("cluster_node_id", "ID of this node in its cluster.", int64(n.ID))
	if n.Shard != nil {
		o.gauge("cluster_shard", "The shard of this node.", int64(*n.Shard))
	}
	for _, role := range []string{admin.Leader, admin.Follower, admin.Learner} {
		o.flag("cluster_role",
			"1 for the current role of this node in its cluster or shard: leader, follower or learner.",
			n.Role == role, "role", role)
	}
	o.flag("cluster_has_leader", "1 while this node knows a leader.", n.Leader != 0)
	o.gauge("cluster_term", "The current Raft term, a number that rises with each election.", int64(n.Term))
	o.gauge("cluster_commit_index",
		"The last entry that this node knows to be committed. An entry is one batch of writes.",
		int64(n.Commit))
	o.gauge("cluster_applied_index", "The last entry that this node has applied.", int64(n.Applied))
	o.gauge("cluster_lag_entries", "Entries that the leader has committed and this node has not applied.", int64(n.Lag))
	o.float("cluster_clock_skew_seconds", "How far this clock is ahead of the leader's; on the leader, the largest difference.", float64(n.SkewMillis)/1000)
	for _, cause := range group.Bottlenecks {
		o.flag("cluster_slow", "1 while this resource makes this node slow: disk, network or cpu.", n.Slow == cause, "cause", string(cause))
	}
	o.counter("cluster_elections_total", "Elections that this node began.", n.Elections)
	o.counter("cluster_leader_changes_total", "Changes of leader that this node saw.", n.LeaderChanges)
	o.counter("cluster_rebuilds_total",
		"Times that this node reloaded its data because it lost leadership with uncommitted changes that it could not undo.",
		n.Rebuilds)
	o.counter("cluster_undos_total", "Times that this node undid uncommitted changes because it lost leadership.", n.Undos)
	o.counter("cluster_rounds_total", "Round trips to a quorum that this node completed as the leader.", n.Rounds)
	o.flag("cluster_has_lease", "1 while this node leads and holds a lease for reads.", n.Lease)
	o.counter("cluster_lease_reads_total", "Keys that this node read under its lease, without a replication round.", n.LeaseReads)
	o.counter("cluster_snapshots_sent_total", "Snapshots sent to other nodes.", n.SnapshotsSent)
	o.counter("cluster_snapshots_received_total", "Snapshots received from a leader.", n.SnapshotsReceived)
}

func (o output) roundTrips(byPeer map[uint64]counters.Distribution) {
	for id, d := range byPeer {
		peer := strconv.FormatUint(id, 10)
		o.histogram("cluster_round_trip_seconds",
			"Network round-trip time to another node of the shard, by its ID. It includes no fsync.",
			d, "peer", peer)
	}
}
