package cluster

import (
	"fmt"
	"slices"
	"time"

	"weensydb/internal/activity"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/health"
	"weensydb/store"
)

// Roles of a node in a NodeStatus.
const (
	Leader      = "leader"
	Follower    = "follower" // a voter that does not lead, also during an election
	Learner     = "learner"
	Unreachable = "unreachable"
)

// Status describes a cluster, as one node sees it.
type Status struct {
	Cluster  string         `json:"cluster"`  // the cluster ID, in hexadecimal
	Version  int            `json:"version"`  // the format that the cluster writes
	Leader   uint64         `json:"leader"`   // 0 if there is none
	Eviction store.Eviction `json:"eviction"` // the logged policy; with shards, that of shard 0
	Nodes    []NodeStatus   `json:"nodes"`
	Warnings []string       `json:"warnings,omitempty"`
	Notes    []string       `json:"-"` // those of the Warnings that no health condition repeats

	// MemoryLimit is that of cache_memlimit, in bytes, or 0; with shards, that of shard 0.
	MemoryLimit int64 `json:"memory_limit,omitempty"`

	// Unconfirmed is set if Leader is 0 although there seems to be a leader, whose answer did not come in time.
	Unconfirmed bool `json:"leader_unconfirmed,omitempty"`

	// Restoring is set while the cluster serves no clients, because 'cluster create --restore' has not ended.
	Restoring bool `json:"restoring,omitempty"`

	// Only with shards. Cluster is then the identity of the database, Leader is that of shard 0, and
	// Version is the lowest of any shard.
	Shards  []ShardStatus   `json:"shards,omitempty"`
	Moving  *bool           `json:"moving,omitempty"`  // slots are moving, or are about to
	Balance *shard.Progress `json:"balance,omitempty"` // nil without a coordinator
}

// NodeStatus describes a node. Of an unreachable one, only ID, Address, Role, Voter, Memory and Error
// are known, and perhaps Slow.
type NodeStatus struct {
	ID      uint64 `json:"id"`
	Shard   *int   `json:"shard,omitempty"` // nil without shards; an ID is unique only within its shard
	Address string `json:"address"`
	Role    string `json:"role"`
	Voter   bool   `json:"voter"`
	Error   string `json:"error,omitempty"` // why it is unreachable, or not ready

	// Changing is set until the node has applied the end of a change of voters. Until then it may
	// need the former voters for an election.
	Changing bool `json:"changing"`

	Ready    bool   `json:"ready"`
	Lease    bool   `json:"lease"`  // it leads, and has a valid lease for reads
	Leader   uint64 `json:"leader"` // that it follows, or 0
	Term     uint64 `json:"term"`
	Commit   uint64 `json:"commit"`   // the last entry that it knows to be committed
	Applied  uint64 `json:"applied"`  // the last entry in its Table
	Lag      uint64 `json:"lag"`      // entries that the leader has committed and it has not applied
	Position uint64 `json:"position"` // the last position in its Table

	Progress *Progress `json:"progress,omitempty"`

	Slow group.Bottleneck `json:"slow,omitempty"` // "disk", "network" or "cpu", if that makes it slow

	// Recovered says that it was Slow as a leader, but has no symptoms as a follower.
	Recovered bool `json:"recovered,omitempty"`

	Bytes   int64           `json:"bytes,omitempty"`   // of its items; only with shards
	Balance *shard.Progress `json:"balance,omitempty"` // only of the coordinator

	Items      int64    `json:"items"`
	Memory     int64    `json:"memory"` // its limit, in bytes
	DiskFull   bool     `json:"disk_full"`
	SkewMillis int64    `json:"skew_ms"` // how far its clock is ahead of the leader's; on the leader, the largest difference
	Release    string   `json:"release"`
	MaxVersion int      `json:"max_version"`
	Keys       []string `json:"keys"`  // fingerprints of the cluster keys, the presented one first
	Users      string   `json:"users"` // digest of its users
	ClientCA   bool     `json:"client_ca,omitempty"`

	Quotas string `json:"quotas,omitempty"` // digest of its quotas; only in a survey

	// EvictFlag is its --evict, if it has one, which counts only when it founds a cluster; only in a survey.
	EvictFlag *store.Eviction `json:"evict_flag,omitempty"`

	LeaseEnabled bool `json:"lease_enabled,omitempty"` // it runs with --lease-reads; only in a survey

	Load *Load `json:"load,omitempty"` // only in a survey; version 0.3.0 reports none

	Activity *activity.Report `json:"activity,omitempty"` // only from SurveyActivity; version 0.4.0 reports none

	// Captured counts the bytes of its snapshots. It is set only for SnapshotProgress, while a client waits for one.
	Captured uint64 `json:"captured,omitempty"`

	// Counted since the process started.
	Elections         uint64 `json:"elections"`      // that it began
	LeaderChanges     uint64 `json:"leader_changes"` // that it saw
	Undos             uint64 `json:"undos"`          // of uncommitted changes, after it was deposed
	Rebuilds          uint64 `json:"rebuilds"`       // of its Table, after an undo has failed
	Rounds            uint64 `json:"rounds"`         // that it completed as the leader
	LeaseReads        uint64 `json:"lease_reads"`    // keys that it read under a lease, without a round
	SnapshotsSent     uint64 `json:"snapshots_sent"`
	SnapshotsReceived uint64 `json:"snapshots_received"`
	Relays            int64  `json:"relays"` // open client connections that it relays
}

// Load counts what a node has done since its process started.
type Load struct {
	Started time.Time     `json:"started"`
	Uptime  time.Duration `json:"uptime_ns"`

	// Of its own clients.
	Requests       map[string][]uint64 `json:"requests"` // by kind, in the buckets of counters.Bounds
	SlowRequests   uint64              `json:"slow_requests"`
	Connections    int64               `json:"connections"`
	MaxConnections int64               `json:"max_connections"`

	// Keys that it has read as a leader, for any node. A rebuild resets them.
	Hits   uint64 `json:"hits"`
	Misses uint64 `json:"misses"`
}

// surveyedStatus is Status with the fields that only other nodes and the console need.
func (n *Node) surveyedStatus() NodeStatus {
	table, _ := n.table.stats()
	server := n.server.Counters()
	load := &Load{
		Started: n.began, Uptime: time.Since(n.began), Requests: map[string][]uint64{}, SlowRequests: server.SlowRequests,
		Connections: server.Connections, MaxConnections: server.MaxConnections, Hits: table.GetHits, Misses: table.GetMisses,
	}
	for kind, latency := range server.Latency {
		load.Requests[kind] = latency.Counts[:]
	}
	s := n.Status()
	s.ClientCA, s.Load = n.config.protection().ClientCA, load
	s.Quotas = n.config.Engine.Quotas.Digest()
	s.EvictFlag = n.evictFlag()
	s.LeaseEnabled = n.config.LeaseClock != nil
	return s
}

// Progress describes a long operation of a node.
type Progress struct {
	Activity string `json:"activity"` // "receiving a snapshot" or "loading a snapshot"
	Done     int64  `json:"done"`     // bytes
	Total    int64  `json:"total"`
}

// noAnswer is the Error of a node that has neither answered a survey in time nor refused the connection.
const noAnswer = "no answer"

const leaderUnconfirmed = "the leader did not answer the status query in time; it may be overloaded, or may just have failed"

const oneVoter = "there is only one voter, so the %s does not survive its loss; learners are promoted in pairs"

// compare fills in what follows from the nodes' own reports.
func (s *Status) compare() {
	unit, lost := "cluster", "nothing is served"
	if slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool { return n.Shard != nil }) {
		unit, lost = "shard", "the shard is unavailable"
	} else {
		s.compareProtection() // with shards, surveyShards compares all nodes
		s.compareLeaseFormat()
		s.compareEviction()
		s.compareQuotas()
	}
	var leader *NodeStatus
	var largest int64 // memory limit
	for i := range s.Nodes {
		largest = max(largest, s.Nodes[i].Memory)
		if n := &s.Nodes[i]; n.Role == Leader && (leader == nil || n.Term > leader.Term) {
			leader = n
		}
	}
	switch {
	case leader != nil:
		s.Leader = leader.ID
		if leader.Error == reasonLeaderLoading {
			s.warn("%s, so %s", reasonLeaderLoading, lost)
		}
	case s.mayHaveSlowLeader():
		s.markUnconfirmed()
	default:
		s.warn("there is no leader, so %s", lost)
	}
	voters := 0
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Voter {
			voters++
		}
		if n.Memory != 0 && n.Memory < largest {
			s.note("node %d has a memory limit of only %d MiB; the smallest limit applies to the whole %s, also while its node is down", n.ID, n.Memory>>20, unit)
		}
		if n.DiskFull {
			s.warn("the disk of node %d is full", n.ID)
		}
		if n.Slow != "" {
			s.warn("node %d %s", n.ID, health.Slowness(string(n.Slow)))
		}
		if n.Role != Unreachable && leader != nil && n != leader {
			s.compareWith(leader, n)
		}
	}
	if voters == 1 {
		s.warn(oneVoter, unit)
	}
}

// mayHaveSlowLeader reports whether a voter follows a node that has not answered in time, or no node
// has answered in time. A voter stops following a failed leader after its election timeout. A learner
// has no such timeout, so its leader is no evidence.
func (s *Status) mayHaveSlowLeader() bool {
	var silent []uint64
	for _, n := range s.Nodes {
		if n.Error == noAnswer {
			silent = append(silent, n.ID)
		}
	}
	followsSilent := func(n NodeStatus) bool { return n.Voter && slices.Contains(silent, n.Leader) }
	return len(silent) == len(s.Nodes) || slices.ContainsFunc(s.Nodes, followsSilent)
}

func (s *Status) markUnconfirmed() {
	s.Unconfirmed = true
	s.note(leaderUnconfirmed)
}

func (s *Status) compareWith(leader, n *NodeStatus) {
	if n.Role == Leader { // it has not heard of the new term yet
		n.Role, n.Ready, n.Error = Follower, false, "deposed"
	}
	n.Lag = max(leader.Commit, n.Applied) - n.Applied
	if abs(n.SkewMillis) > health.MaxSkew.Milliseconds() {
		s.warn("the clock of node %d differs from the leader's by %d ms; expiry follows the leader's clock", n.ID, n.SkewMillis)
	}
	if usersDiffer(n, leader) {
		s.note("node %d has other users than the leader; give all nodes the same auth file", n.ID)
	}
}

// usersDiffer leaves a node without users to compareProtection.
func usersDiffer(a, b *NodeStatus) bool { return a.Users != b.Users && a.Users != "" && b.Users != "" }

func (n *NodeStatus) protection() health.Protection {
	return health.Protection{Users: n.Users != "", ClientCA: n.ClientCA}
}

// compareProtection warns of each node that checks its clients less than another.
func (s *Status) compareProtection() {
	var required health.Protection
	for i := range s.Nodes {
		required = required.With(s.Nodes[i].protection())
	}
	for _, n := range s.Nodes {
		own := n.protection()
		own.ClientCA = own.ClientCA || n.Load == nil // version 0.3.0 reports neither
		if flag := own.Lacks(required); flag != "" && n.Role != Unreachable {
			s.warn("%s runs without %s, unlike other nodes, so it can serve data to anyone", n.Address, flag)
		}
	}
}

// note adds a warning that is also one of the Notes.
func (s *Status) note(format string, args ...any) {
	s.warn(format, args...)
	s.Notes = append(s.Notes, s.Warnings[len(s.Warnings)-1])
}

func (s *Status) warn(format string, args ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...))
}
