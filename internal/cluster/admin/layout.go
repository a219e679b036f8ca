package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weensydb/internal/base/textio"
	"weensydb/internal/cluster/founding"
)

// A layout has the empty nodes of a new cluster by shard, each in the order of a founding.Plan.
type layout map[int][]Probe

// checkCandidate returns why a node cannot be in one cluster with the earlier ones, or nil.
func checkCandidate(node Probe, earlier []Probe) error {
	own := node.Empty
	if node.Shard != 0 && !node.Candidate.EnableShards {
		return fmt.Errorf("%s is a node of shard %d, so it needs --enable-shards", own.Address, node.Shard)
	}
	for _, r := range earlier {
		other := r.Empty
		differs := func(flag string) error {
			return fmt.Errorf("only one of %s and %s has %s; all nodes need it, or none",
				other.Address, own.Address, flag)
		}
		switch {
		case own.Address == other.Address:
			return fmt.Errorf("the nodes at %s and %s both advertise %s", r.Address, node.Address, own.Address)
		case own.Disk == other.Disk:
			return fmt.Errorf("the directory of %s is that of %s, or a copy; give each node its own empty directory",
				own.Address, other.Address)
		case own.MaxItemSize != other.MaxItemSize:
			return fmt.Errorf("all nodes need the same --max-item-size, but it is %d bytes on %s and %d on %s",
				other.MaxItemSize, other.Address, own.MaxItemSize, own.Address)
		case own.Evict != other.Evict:
			return fmt.Errorf("all nodes need the same --evict, but it is %s on %s and %s on %s",
				cmp.Or(other.Evict, "none"), other.Address, cmp.Or(own.Evict, "none"), own.Address)
		case own.MaxVersion != other.MaxVersion:
			return fmt.Errorf("%s and %s support different formats; run the same release on all nodes",
				other.Address, own.Address)
		case node.Candidate.Users != r.Candidate.Users:
			return differs("--auth-file")
		case node.Candidate.ClientCA != r.Candidate.ClientCA:
			return differs("--tls-client-ca")
		}
	}
	return nil
}

// checkSizes refuses a shard that would never get slots, or could not admit all its nodes.
func (l layout) checkSizes() error {
	minNodes := founding.VotersFor(0)
	if len(l[0]) == 0 {
		return fmt.Errorf("none of the nodes is in shard 0, which needs at least %d", minNodes)
	}
	for _, id := range slices.Sorted(maps.Keys(l)) {
		count := len(l[id])
		if count < minNodes || count > founding.MaxNodes {
			return fmt.Errorf("shard %d has %s, but each shard needs %d to %d",
				id, textio.Plural(int64(count), "node", "nodes"), minNodes, founding.MaxNodes)
		}
	}
	return nil
}

// missing returns what the new cluster still lacks, or "".
func (l layout) missing(status Status) string {
	for _, id := range slices.Sorted(maps.Keys(l)) {
		if missing := missingInShard(l[id], status.Of(id)); missing != "" {
			return fmt.Sprintf("shard %d: %s", id, missing)
		}
	}
	if len(status.Shards) == 0 || status.Balanced() {
		return ""
	}
	if b := status.Balance; b != nil && b.Problem != "" {
		return "the slots to be balanced: " + b.Problem
	}
	return "the slots to be balanced"
}

func missingInShard(nodes []Probe, status Status) string {
	for _, r := range nodes {
		if !slices.ContainsFunc(status.Nodes, func(n NodeStatus) bool { return n.Address == r.Advertised }) {
			return r.Advertised + " has not joined; see its server log"
		}
	}
	voters := 0
	for _, n := range status.Nodes {
		if !n.ReadyForRestore() {
			return n.Address + " is not ready: " + n.Error
		}
		if n.Voter && !n.Changing {
			voters++
		}
	}
	if wanted := founding.VotersFor(len(nodes)); voters < wanted {
		return fmt.Sprintf("it has %d of %d voters", voters, wanted)
	}
	if status.Leader == 0 {
		return "it has no leader"
	}
	return ""
}
