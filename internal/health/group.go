package health

import (
	"fmt"
	"slices"
	"time"
)

// MaxSkew is the largest difference to the leader's clock that is not reported.
const MaxSkew = 500 * time.Millisecond

// A Member is what a node knows about a member of its Raft group, or about itself.
type Member struct {
	ID      uint64
	Address string
	Voter   bool
	New     bool // it has not reported yet
	Silent  bool // no recent report; the remaining fields are then ignored

	Ready      bool
	Skew       time.Duration // to the leader's clock; 0 if unknown
	Conditions []Condition   // from its Local
	DiskFull   bool          // version 0.2.0 reports only this
	Lacks      string        // see Protection.Lacks

	Slow      string // its bottleneck: "disk", "network" or "cpu"; "" if it has none
	Leads     bool
	Loading   bool // its data; known only if it Leads
	Recovered bool // it was Slow as a leader, but has no symptoms as a follower
}

// Group finds the conditions of a Raft group. Like Local, it remembers earlier checks.
type Group struct{ skewed []uint64 }

// Check returns the current conditions. hasLeader says that this node can send requests to a leader.
func (g *Group) Check(members []Member, hasLeader bool) []Condition {
	var own, ofMembers finding
	voters, available, skewed := 0, 0, g.skewed
	g.skewed = nil
	for _, m := range members {
		ofMembers = append(ofMembers, Within("node", m.ID, g.checkMember(m, hasLeader, slices.Contains(skewed, m.ID))...)...)
		if m.Voter {
			if voters++; m.Ready && !m.Silent && (m.Slow == "" || m.Recovered) {
				available++
			}
		}
	}
	switch {
	case slices.ContainsFunc(members, func(m Member) bool { return m.Leads && m.Loading }):
		own.add(NoLeader, Critical, "The leader is loading its data, so requests fail.",
			"Wait until any voter has loaded its data. 'weensydb cluster status' shows the progress.")
	case !hasLeader:
		own.add(NoLeader, Critical, "This node reaches no leader, so requests fail.",
			"Start a majority of the voters, or repair the network. See 'weensydb cluster status'.")
	case voters == 1 && len(members) > 1:
		own.add(NoFaultTolerance, Warning, "There is no fault tolerance: only one node votes.", "Run three nodes, because learners are promoted in pairs.")
		own.markTransient(true)
	case voters > 1 && available <= voters/2+1:
		own.add(NoFaultTolerance, Warning, fmt.Sprintf("Fault tolerance is lost: %d of %d voters are available.", available, voters),
			"Bring the others back: one more failure stops requests.")
	}
	return append(own, ofMembers...)
}

func (g *Group) checkMember(m Member, hasLeader, wasSkewed bool) (f finding) {
	if m.Silent {
		f.add(NodeUnavailable, Warning, m.Address+" is unreachable.", "Start the node, repair the network, or replace it.")
		f.markTransient(m.New && !m.Voter)
		return f
	}
	if f = append(f, m.Conditions...); m.DiskFull && len(f) == 0 {
		f = append(f, diskFull)
	}
	if m.Lacks != "" {
		f.add(NodeUnprotected, Critical, m.Address+" runs without "+m.Lacks+", unlike other nodes, so it can serve data to anyone.",
			"Restart it with "+m.Lacks+".")
	}
	if m.Voter && !m.Ready && hasLeader {
		f.add(NodeUnavailable, Warning, m.Address+" is catching up or shutting down.", "Follow its progress with 'weensydb cluster status'.")
	}
	if m.Slow != "" {
		f = append(f, slowNode(m))
	}
	if skew := m.Skew.Abs(); skew > MaxSkew || wasSkewed && skew > MaxSkew/2 {
		g.skewed = append(g.skewed, m.ID)
		f.add(ClockSkew, Warning, fmt.Sprintf("The clock differs from the leader's by %v, so items can expire early or late after a failover.", skew.Round(100*time.Millisecond)),
			"Synchronize the clocks of all nodes, for example with NTP.")
	}
	return f
}

// Unreached is the condition of another shard whose leader this node does not reach.
var Unreached = Condition{
	Name: ShardUnavailable, Severity: Critical, Summary: "This node reaches no leader of the shard, so requests for its keys fail.",
	Advice: "Start a majority of its voters, or repair the network. See 'weensydb cluster status', and for a permanent loss 'cluster recover' and 'cluster shard abandon'.",
}

// Unlisted is the condition of a recovered shard until the catalog lists it.
var Unlisted = Condition{
	Name: ShardUnavailable, Severity: Critical, Summary: "The shard was recovered, and requests for its keys fail until the catalog of shards lists it again.",
	Advice: "'weensydb cluster status' says what it waits for.",
}

// RepeatRestore is the remedy for an interrupted restore.
const RepeatRestore = "run 'weensydb cluster create --restore FILE' again"

// RestoreInProgress is the condition of a cluster that was created for a restore, until that has ended.
var RestoreInProgress = Condition{
	Name: Restoring, Severity: Critical, Summary: "A restore is in progress, so no client is served.",
	Advice: "Wait for it. If it was interrupted, " + RepeatRestore + ".",
}

// Claimed is the condition of a cluster without shards that runs at the addresses of a lost shard 0.
func Claimed(by string) Condition {
	return Condition{
		Name: ShardUnavailable, Severity: Critical,
		Summary: "The node at " + by + " expects shard 0 of its cluster here, but this is another cluster, without that data.",
		Advice:  "Stop this cluster and see 'weensydb cluster shard abandon --help', or stop that node if it is obsolete.",
	}
}

// UnreachedEmpty is Unreached for a shard that is joining, or has been emptied.
var UnreachedEmpty = Condition{
	Name: ShardUnavailable, Severity: Warning, Summary: "This node reaches no leader of the shard, which owns no slots.",
	Advice: "Start its nodes, or remove it with 'weensydb cluster shard remove'.", Transient: true,
}
