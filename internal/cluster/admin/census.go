package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/shard"
)

// A census has the replies of the nodes of a Creation, by the address that was given. A name can lead to several.
type census map[string][]Probe

// maxCensus limits the addresses of a census. It allows for two addresses of each node of the largest cluster.
const maxCensus = 2 * shard.MaxShards * founding.MaxNodes

// takeCensus asks the given addresses, and those that the empty nodes among them join or advertise.
// It also asks those that the members of a restoring cluster join.
func takeCensus(ctx context.Context, p Prober, addresses []string) census {
	found := census{}
	for len(addresses) > 0 && len(found) <= maxCensus {
		var next []string
		for i, replies := range chans.InParallel(addresses, func(address string) []Probe { return p.AskAll(ctx, address) }) {
			found[addresses[i]] = replies
			for _, r := range replies {
				next = append(next, r.Join[:min(len(r.Join), MaxSeeds)]...)
				if r.Candidate != nil {
					next = append(next, r.Empty.Address)
					next = append(next, r.Candidate.Join[:min(len(r.Candidate.Join), MaxSeeds)]...)
				}
			}
		}
		slices.Sort(next)
		addresses = slices.DeleteFunc(slices.Compact(next), func(address string) bool {
			_, asked := found[address]
			return asked
		})
	}
	return found
}

// all yields each reply with the address that was given, in order.
func (c census) all(yield func(string, Probe) bool) {
	for _, address := range slices.Sorted(maps.Keys(c)) {
		for _, r := range c[address] {
			if !yield(address, r) {
				return
			}
		}
	}
}

// member describes a node that belongs to a cluster, or returns nil.
func (c census) member() *MemberError {
	for address, r := range c.all {
		if r.Cluster != 0 {
			return &MemberError{address, r.database(), r.Shard}
		}
	}
	return nil
}

// refusal returns a failure that waiting does not end, or nil.
func (c census) refusal() error {
	if len(c) > maxCensus {
		return fmt.Errorf("the --join lists of the nodes have more than %d addresses", maxCensus)
	}
	for address, r := range c.all {
		if r.Refusal != nil {
			return fmt.Errorf("%s: %w", address, r.Refusal)
		}
	}
	return nil
}

// silent returns a reason to wait for each address that has not answered.
func (c census) silent() (reasons []string) {
	for address, r := range c.all {
		if r.Failure == "" {
			continue
		}
		if r.Address != address {
			address += " at " + r.Address
		}
		reasons = append(reasons, "an answer from "+address+": "+r.Failure)
	}
	return reasons
}

// leadsTo reports whether one of the addresses is that of a node.
func (c census) leadsTo(addresses []string, node Probe) bool {
	return slices.ContainsFunc(addresses, func(address string) bool {
		return slices.ContainsFunc(c[address], node.isSameCandidate)
	})
}

func (r Probe) isSameCandidate(other Probe) bool {
	return r.Candidate.Instance == other.Candidate.Instance
}

// layout returns the cluster that the nodes will form, or why they cannot. All replies must be from candidates.
func (c census) layout() (layout, error) {
	var nodes []Probe
	for _, r := range c.all {
		if !slices.ContainsFunc(nodes, r.isSameCandidate) {
			nodes = append(nodes, r)
		}
	}
	slices.SortStableFunc(nodes, func(a, b Probe) int {
		return founding.CompareAddresses(a.Empty.Address, b.Empty.Address)
	})
	shards := layout{}
	for i, r := range nodes {
		if err := checkCandidate(r, nodes[:i]); err != nil {
			return nil, err
		}
		shards[r.Shard] = append(shards[r.Shard], r)
	}
	if err := shards.checkSizes(); err != nil {
		return nil, err
	}
	for _, r := range nodes {
		if err := c.checkAddresses(r, shards[0]); err != nil {
			return nil, err
		}
	}
	return shards, nil
}

// checkAddresses verifies that a node can be reached at its address, and will find the founders.
func (c census) checkAddresses(node Probe, founders []Probe) error {
	own := node.Empty.Address
	if !c.leadsTo([]string{own}, node) {
		return fmt.Errorf("the node at %s advertises %s, where another node answers", node.Address, own)
	}
	omitted := slices.DeleteFunc(slices.Clone(founders), func(founder Probe) bool {
		return founder.isSameCandidate(node) || c.leadsTo(node.Candidate.Join, founder)
	})
	switch {
	case node.Shard == 0 && len(omitted) > 0:
		return fmt.Errorf("the --join of %s omits %s; on shard 0, it must list all nodes of that shard",
			own, omitted[0].Empty.Address)
	case len(omitted) == len(founders):
		return fmt.Errorf("the --join of %s lists no node of shard 0", own)
	}
	return nil
}
