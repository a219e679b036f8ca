package setup

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weensydb/internal/backend/health"
	"weensydb/internal/base/textio"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/transport"
)

// This file has the rules of 'setup check' that concern the members and shards of a cluster.

func (c *comparison) compareCluster(seen *observation) {
	if seen.clusterErr != nil {
		c.explainMissingCluster(seen)
		return
	}
	status := seen.status
	if status.Restoring {
		c.add(difference{Name: health.Restoring, Summary: "A restore has not ended, so the cluster serves no clients.",
			Advice: "Wait for 'weensydb cluster create --restore', or repeat it."})
	}
	for _, n := range seen.nodes {
		c.compareMembership(n, status)
	}
	for _, g := range status.Groups() {
		c.compareShard(g)
	}
	c.compareEviction(status)
	if status.Moving != nil && *status.Moving && !c.has("not_a_member") {
		c.add(difference{Name: "slots_moving", Summary: "Data is still moving between the shards.",
			Command: c.waitCommand(), settles: true})
	}
	c.addConditions(status)
}

func (c *comparison) waitCommand() string {
	return textio.ShellJoin("weensydb", "setup", "check", c.plan.dir, "--wait", "1h")
}

// clusterCommand names the cluster, unless the shell's variables already lead there.
func (c *comparison) clusterCommand(arguments string) string {
	command, addresses := "weensydb cluster "+arguments, c.plan.addresses(clusterPort)
	isOurs := func(addr string) bool { return slices.Contains(addresses, addr) }
	hasKey := os.Getenv("WEENSYDB_CLUSTER_KEY") != ""
	if hasKey && slices.ContainsFunc(strings.Split(os.Getenv("WEENSYDB_CLUSTER"), ","), isOurs) {
		return command
	}
	key := filepath.Join(c.plan.secrets.dir, clusterKeyName)
	return command + " " + textio.ShellJoin("--cluster", strings.Join(addresses, ","), "--cluster-key", key)
}

// addChange names a command that changes the cluster only once the description is installed. Until then, the
// description may be a mistake or an older copy.
func (c *comparison) addChange(d difference, arguments string) {
	if c.has("data_left_behind") || c.has("not_generated") || c.has("missed_bundle") {
		d.Advice = "Resolve the differences above first."
	} else {
		d.Command = c.clusterCommand(arguments)
	}
	c.add(d)
}

// explainMissingCluster has no command for empty nodes, because they may have lost their disks.
func (c *comparison) explainMissingCluster(seen *observation) {
	if !slices.ContainsFunc(seen.nodes, func(n observedNode) bool { return n.err == nil }) {
		return // each node has a difference of its own
	}
	first, _, _ := strings.Cut(seen.clusterErr.Error(), "\n")
	c.add(difference{Name: "no_cluster", Summary: "The state of the cluster is unknown: " + first + ".", settles: true,
		Advice: "If the cluster is new, run 'weensydb cluster create'. If it had data, start its nodes, or see " +
			`"A disk died" in docs/troubleshooting.md. 'weensydb cluster status' gives the reason for each node.`})
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return canonicalHost(host)
}

// compareMembership finds a node of the description that the cluster lacks, or that has another key.
func (c *comparison) compareMembership(n observedNode, status admin.Status) {
	members := slices.DeleteFunc(slices.Clone(status.Of(n.shard).Nodes), func(m admin.NodeStatus) bool {
		return hostOf(m.Address) != n.host
	})
	if len(members) == 0 {
		summary := fmt.Sprintf("The node has not joined shard %d.", n.shard)
		c.add(difference{Name: "not_a_member", Where: n.host, Summary: summary, settles: true,
			Advice: "Once it runs with its bundle, it joins by itself; otherwise 'journalctl -u weensydb' there says why."})
	}
	keys, _ := transport.KeyFingerprints(c.plan.secrets.clusterKey) // the plan has checked it
	for _, m := range members {
		if m.Role != admin.Unreachable && !slices.Equal(m.Keys, keys) {
			c.addMissedBundle(n.host, "cluster key", true)
		}
		if m.Role == admin.Learner && !m.ReadyForRestore() { // the rules of health cover the voters
			c.add(difference{Name: "catching_up", Where: n.host, Summary: "The node is not ready: " + m.Error + ".",
				Command: c.waitCommand(), settles: true})
		}
	}
}

// sizeOf returns the number of a shard's nodes in the description.
func (d *description) sizeOf(shard int) (size int) {
	for _, n := range d.nodes {
		if n.shard == shard {
			size++
		}
	}
	return size
}

// fewestVoters returns the argument of 'cluster status --wait'.
func (d *description) fewestVoters() int {
	fewest := founding.MaxNodes
	for _, n := range d.nodes {
		fewest = min(fewest, founding.VotersFor(d.sizeOf(n.shard)))
	}
	return fewest
}

// compareShard finds the shard, or those of its members, that the description lacks.
func (c *comparison) compareShard(g health.Group) {
	id, flag := 0, ""
	if g.Shard != nil {
		id, flag = *g.Shard, fmt.Sprint(" --shard ", *g.Shard)
	}
	where, size := fmt.Sprint("shard ", id), c.plan.sizeOf(id)
	if size == 0 {
		d := difference{Name: "shard_to_remove", Where: where, Summary: "The description does not have this shard."}
		c.addChange(d, fmt.Sprint("shard remove ", id))
		return
	}
	var others []health.Member
	ready := map[string]bool{}
	for _, m := range g.Members {
		if host := hostOf(m.Address); !slices.Contains(c.plan.nodes, node{host, id}) {
			others = append(others, m)
		} else if m.Ready {
			ready[host] = true
		}
	}
	for _, m := range others {
		d := difference{Name: "node_to_remove", Where: hostOf(m.Address),
			Summary: fmt.Sprintf("The description does not have node %d of shard %d.", m.ID, id)}
		if len(ready) == size {
			c.addChange(d, fmt.Sprint("remove ", m.ID, flag))
		} else {
			d.Advice, d.settles = "Remove it only when all other nodes of the shard are ready.", true
			c.add(d)
		}
	}
	if voters, wanted := g.Voters().All, founding.VotersFor(size); voters < wanted && len(ready) == size {
		c.add(difference{Name: "too_few_voters", Where: where, Summary: fmt.Sprintf("It has %d of %d voters.", voters, wanted),
			Command: c.waitCommand(), settles: true})
	}
}

func (c *comparison) compareEviction(status admin.Status) {
	settings, _ := parseConfig(c.plan.bundleOf(c.plan.nodes[0].host).text(configPath)) // it was just encoded
	has, wanted := status.Eviction.String(), settings.eviction()
	if has != wanted && status.Leader != 0 {
		summary := fmt.Sprintf("The eviction policy is %s, but the description has %s.", has, wanted)
		advice := fmt.Sprintf("To keep the policy instead, set evict = %q in [settings].", has)
		c.addChange(difference{Name: "eviction_policy", Summary: summary, Advice: advice}, "evict "+wanted)
	}
}

// otherConditions are not about the description, or the comparison of each node with it says more.
var otherConditions = []string{health.ClockSkew, health.UsersDiffer, health.QuotasDiffer}

// addConditions applies the rules of 'weensydb health'.
func (c *comparison) addConditions(status admin.Status) {
	conditions := health.Assess(status.Groups()...).Conditions
	isTolerated := !slices.ContainsFunc(conditions, func(c health.Condition) bool { return c.Name == health.NoFaultTolerance })
	conditions = slices.DeleteFunc(conditions, func(found health.Condition) bool {
		return slices.Contains(otherConditions, found.Name) || found.Name == health.NodeSlow && isTolerated
	})
	for _, found := range health.Causes(conditions) {
		c.add(difference{Name: found.Name, Where: found.Where, Summary: found.Summary, Advice: found.Advice, settles: true})
	}
}
