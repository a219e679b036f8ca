package health

import (
	"fmt"
	"slices"
	"time"

	"weensydb/internal/storage/store"
)

// This file has the rules that judge Groups. A rule can add a Condition, for 'weensydb health', the console and the
// metrics, and a warning, for 'weensydb cluster status'. A new rule needs no other file.

// Names of the Conditions that only a cluster can report.
const (
	NodeUnavailable  = "node_unavailable"
	NoFaultTolerance = "no_fault_tolerance"
	NoLeader         = "no_leader"
	ShardUnavailable = "shard_unavailable"
	ClockSkew        = "clock_skew"
	NodeUnprotected  = "node_unprotected"
	NodeSlow         = "node_slow"
	Restoring        = "restoring"
	UsersDiffer      = "users_differ"
	QuotasDiffer     = "quotas_differ"
	PoliciesDiffer   = "policies_differ"
)

// differenceNames are reported only if they last, because every change of a setting passes through them.
var differenceNames = []string{UsersDiffer, QuotasDiffer, PoliciesDiffer}

// ClusterNames lists all those names.
var ClusterNames = append([]string{
	NodeUnavailable, NoFaultTolerance, NoLeader, ShardUnavailable, ClockSkew, NodeUnprotected, NodeSlow, Restoring,
}, differenceNames...)

// maxSkew is the largest difference to the leader's clock that is not reported.
const maxSkew = 500 * time.Millisecond

// checkGroup applies the rules that concern one group.
func (v *Verdict) checkGroup(g *Group) {
	v.checkLeader(g)
	for _, m := range g.Members {
		v.checkMemory(g, m)
		first := len(v.Conditions)
		v.checkMember(g, m)
		copy(v.Conditions[first:], Within("node", m.ID, v.Conditions[first:]...))
		v.checkUsers(g, m)
	}
	v.checkTolerance(g)
	if g.Unlisted {
		v.Conditions = append(v.Conditions, unlisted)
		v.note("it was recovered, and is unavailable until shard 0 has reached all shards and rebuilt the catalog")
	}
}

// checkSettings applies the rules that compare the nodes of all groups. The first group is usually shard 0.
func (v *Verdict) checkSettings(groups []Group) {
	var members []Member
	for _, g := range groups {
		members = append(members, g.Members...)
	}
	v.checkUsersOfShards(groups)
	v.checkProtection(groups)
	v.checkFormats(groups)
	v.checkEviction(groups, members)
	v.checkQuotas(members)
	v.checkMemoryLimits(groups)
}

// wording returns what a group is called, and what it means if it has no leader.
func (g *Group) wording() (unit, outage string) {
	if g.Shard != nil {
		return "shard", "the shard is unavailable"
	}
	return "cluster", "nothing is served"
}

func (v *Verdict) checkLeader(g *Group) {
	_, outage := g.wording()
	switch {
	case g.leader().Loading:
		v.Conditions.add(NoLeader, Critical, "The leader is loading its data, so requests fail.",
			"Wait until any voter has loaded its data. 'weensydb cluster status' shows the progress.")
		v.warn("the leader is loading its data, so %s", outage)
	case g.Unconfirmed:
		v.note("the leader did not answer the status query in time; it may be overloaded, or may just have failed")
	case !g.HasLeader:
		v.Conditions.add(NoLeader, Critical, "This node reaches no leader, so requests fail.",
			"Start a majority of the voters, or repair the network. See 'weensydb cluster status'.")
		cause := "there is no leader"
		if g.Silent {
			cause = "no node answers"
		}
		v.warn("%s, so %s", cause, outage)
	}
}

func (v *Verdict) checkTolerance(g *Group) {
	voters := g.Voters()
	if voters.All == 1 && !g.Joining && !g.Silent {
		unit, _ := g.wording()
		v.warn("there is only one voter, so the %s does not survive its loss; learners are promoted in pairs", unit)
	}
	switch {
	case !g.HasLeader, g.leader().Loading: // NoLeader says more
	case voters.All == 1 && len(g.Members) > 1:
		v.Conditions.add(NoFaultTolerance, Warning, "There is no fault tolerance: only one node votes.",
			"Run three nodes, because learners are promoted in pairs.")
		v.Conditions.markTransient(true)
	case voters.All > 1 && voters.Tolerance() == 0:
		summary := fmt.Sprintf("Fault tolerance is lost: %d of %d voters are available.", voters.Available, voters.All)
		advice := "Bring the others back: one more failure stops requests."
		if slices.ContainsFunc(g.Members, func(m Member) bool { return m.Voter && m.DiskFull }) {
			advice = "Free space on the full disks, and bring any other voters back."
		}
		if i := slices.IndexFunc(g.Members, g.blocksLearner); i >= 0 {
			advice += g.removalAdvice(g.Members[i])
		}
		v.Conditions.add(NoFaultTolerance, Warning, summary, advice)
	}
}

// blocksLearner reports whether a learner would take the place of m after its removal. One that has the address of
// a member replaces that member by itself.
func (g *Group) blocksLearner(m Member) bool {
	waits := false
	for _, learner := range g.Members {
		if learner.Voter || learner.Silent {
			continue
		}
		if learner.Address == m.Address {
			return false
		}
		successor := slices.ContainsFunc(g.Members, func(o Member) bool { return o.Voter && o.Address == learner.Address })
		waits = waits || learner.Ready && !learner.DiskFull && !successor
	}
	return waits && m.Voter && m.Silent && g.HasLeader
}

func (g *Group) removalAdvice(m Member) string {
	arguments := fmt.Sprint(m.ID)
	if g.Shard != nil {
		arguments += fmt.Sprint(" --shard ", *g.Shard)
	}
	return fmt.Sprintf(" If node %d is lost, run 'weensydb cluster remove %s', and a waiting learner takes its place.",
		m.ID, arguments)
}

// checkMember applies the rules whose conditions are located at a node.
func (v *Verdict) checkMember(g *Group, m Member) {
	v.Conditions = append(v.Conditions, m.Conditions...)
	if m.DiskFull {
		if len(m.Conditions) == 0 { // a survey has none
			v.Conditions = append(v.Conditions, diskFull)
		}
		v.warn("the disk of node %d is full", m.ID)
	}
	switch {
	case m.Silent:
		advice := "Start the node, repair the network, or replace it."
		if g.blocksLearner(m) {
			advice += g.removalAdvice(m)
		}
		v.Conditions.add(NodeUnavailable, Warning, m.Address+" is unreachable.", advice)
		v.Conditions.markTransient(m.New && !m.Voter)
	case m.Voter && !m.Ready && g.HasLeader:
		v.Conditions.add(NodeUnavailable, Warning, m.Address+" is catching up or shutting down.",
			"Follow its progress with 'weensydb cluster status'.")
	}
	if m.Slow != "" {
		v.Conditions = append(v.Conditions, slowNode(m))
		v.warn("node %d %s", m.ID, Slowness(m.Slow))
	}
	skew := m.Skew.Abs()
	if skew > maxSkew || skew > maxSkew/2 && slices.Contains(v.wasSkewed, m.ID) {
		v.skewed = append(v.skewed, m.ID)
		summary := "The clock differs from the leader's by %v, so items can expire early or late after a failover."
		v.Conditions.add(ClockSkew, Warning, fmt.Sprintf(summary, skew.Round(100*time.Millisecond)),
			"Synchronize the clocks of all nodes, for example with NTP.")
		v.warn("the clock of node %d differs from the leader's by %d ms; expiry follows the leader's clock",
			m.ID, m.Skew.Milliseconds())
	}
}

func (v *Verdict) checkMemory(g *Group, m Member) {
	if m.Memory != 0 && slices.ContainsFunc(g.Members, func(other Member) bool { return other.Memory > m.Memory }) {
		unit, _ := g.wording()
		v.note("node %d has a memory limit of only %d MiB; the smallest limit applies to the whole %s, "+
			"also while its node is down", m.ID, m.Memory>>20, unit)
	}
}

func (v *Verdict) checkProtection(groups []Group) {
	for _, g := range groups {
		for _, m := range g.Members {
			if m.Lacks == "" {
				continue
			}
			text := m.Address + " runs without " + m.Lacks + ", unlike other nodes, so it can serve data to anyone"
			found := Within("node", m.ID, Condition{
				Name: NodeUnprotected, Severity: Critical, Summary: text + ".", Advice: "Restart it with " + m.Lacks + ".",
			})
			if len(groups) > 1 {
				found = Within("shard", uint64(*g.Shard), found...)
			}
			v.Conditions = append(v.Conditions, found...)
			v.warn("%s", text)
		}
	}
}

// usersDiffer leaves a node without users to checkProtection.
func usersDiffer(a, b Member) bool { return a.Users != b.Users && a.Users != "" && b.Users != "" }

// addUsersDiffer advises a copy, because two hashes of one password differ.
func (v *Verdict) addUsersDiffer(a, b Member) {
	v.differ(UsersDiffer, "Copy one auth file to all nodes. 'weensydb cluster status' lists those that differ.",
		"The users of %s differ from those of %s, so a removed user may still have access.", a.Address, b.Address)
}

func (v *Verdict) checkUsers(g *Group, m Member) {
	if usersDiffer(m, g.leader()) {
		v.addUsersDiffer(m, g.leader())
		v.note("node %d has other users than the leader; give all nodes the same auth file", m.ID)
	}
}

func (v *Verdict) checkUsersOfShards(groups []Group) {
	first := slices.IndexFunc(groups, func(g Group) bool { return g.leader().Leads })
	for _, g := range groups {
		if first >= 0 && usersDiffer(g.leader(), groups[first].leader()) {
			v.addUsersDiffer(g.leader(), groups[first].leader())
			v.note("shard %d: its leader has other users than that of shard %d; give all nodes the same auth file",
				*g.Shard, *groups[first].Shard)
		}
	}
}

// checkQuotas reports each node whose quotas are not the most common ones.
func (v *Verdict) checkQuotas(members []Member) {
	members = slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Quotas == nil })
	var usual, address string
	counts := map[string]int{}
	for _, m := range members {
		if *m.Quotas != "" {
			counts[*m.Quotas]++
		}
		if counts[*m.Quotas] > counts[usual] {
			usual, address = *m.Quotas, m.Address
		}
	}
	for _, m := range members {
		switch *m.Quotas {
		case usual:
			continue
		case "":
			v.note("%s has no quotas, unlike %s, and enforces none as a leader; "+
				"give all nodes the same --quota-file", m.Address, address)
		default:
			v.note("the quotas of %s differ from those of %s; give all nodes the same --quota-file", m.Address, address)
		}
		v.differ(QuotasDiffer, "Give all nodes the same --quota-file. 'weensydb cluster status' lists those that differ.",
			"The quotas of %s differ from those of %s, so the limits depend on which node leads.", m.Address, address)
	}
}

// checkFormats reports shards that have missed an upgrade.
func (v *Verdict) checkFormats(groups []Group) {
	groups = slices.DeleteFunc(slices.Clone(groups), func(g Group) bool { return g.Format == 0 })
	if len(groups) == 0 {
		return
	}
	byFormat := func(a, b Group) int { return a.Format - b.Format }
	newest := slices.MaxFunc(groups, byFormat)
	for _, g := range groups {
		if g.Format < newest.Format {
			v.differ(PoliciesDiffer, "Run this release on all its nodes, and repeat 'weensydb cluster upgrade'.",
				"Shard %d uses format version %d, but the cluster uses %d.", *g.Shard, g.Format, newest.Format)
			v.note("%s", OutdatedFormat(*g.Shard, g.Format, newest.Format))
		}
	}
}

// checkEviction reports shards whose policies differ, and a flag that has no effect.
func (v *Verdict) checkEviction(groups []Group, members []Member) {
	first := groups[0]
	if first.Format == 0 {
		return
	}
	for _, g := range groups {
		if g.serves() && g.Eviction != first.Eviction {
			text := fmt.Sprintf("%d has the eviction policy %s, but shard %d has %s",
				*g.Shard, g.Eviction, *first.Shard, first.Eviction)
			v.differ(PoliciesDiffer, "Run 'weensydb cluster evict POLICY'.", "Shard %s.", text)
			v.note("shard %s; run 'weensydb cluster evict POLICY'", text)
		}
	}
	for _, m := range members {
		if advice := IgnoredEvictFlag(m.EvictFlag, first.Eviction); advice != "" {
			v.note("%s: %s", m.Address, advice)
			return
		}
	}
}

// checkMemoryLimits compares each shard with the first, unless that is too small to have recorded the limit.
func (v *Verdict) checkMemoryLimits(groups []Group) {
	first := groups[0]
	standsIn := func(g Group) bool { return g.serves() && g.MemoryLimit != 0 && first.follows(g.MemoryLimit) }
	if i := slices.IndexFunc(groups, standsIn); i >= 0 && first.serves() {
		first = groups[i]
	}
	for _, g := range groups {
		same := g.follows(first.MemoryLimit) || first.follows(g.MemoryLimit)
		if g.serves() && first.serves() && !same {
			text := fmt.Sprintf("%d has another cache_memlimit than shard %d", *g.Shard, *first.Shard)
			v.differ(PoliciesDiffer, "Repeat cache_memlimit, or finish changing --memory.", "Shard %s.", text)
			v.note("shard %s; repeat cache_memlimit, or finish changing --memory", text)
		}
	}
}

// OutdatedFormat says what to do about a shard whose format is behind that of another.
func OutdatedFormat(shard, format, newest int) string {
	return fmt.Sprintf("shard %d uses format version %d, but the cluster uses %d; "+
		"run this release on all its nodes, and repeat 'weensydb cluster upgrade'", shard, format, newest)
}

// IgnoredEvictFlag says what to do if a node asks for another policy than its cluster has. Otherwise it returns "".
func IgnoredEvictFlag(flag *store.Eviction, logged store.Eviction) string {
	if flag == nil || *flag == logged {
		return ""
	}
	return fmt.Sprintf("--evict %s has no effect, because the cluster's policy is %s; "+
		"change the flag, or run 'weensydb cluster evict %[1]s'", *flag, logged)
}
