package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
)

// A caller is a node of another shard that has looked for a different group at this node's address. It
// repeats that several times per election timeout, so a new or recovered shard 0 soon hears of the living shards.
type caller struct {
	address string
	wants   uint64 // the group
	time    time.Time
}

// A callerList has the latest callers. It is safe for concurrent use.
type callerList struct {
	mu  sync.Mutex // guards all
	all []caller   // oldest first
}

// A callerList keeps maxCallers, each for callerLifetime after its last call.
const maxCallers, callerLifetime = 16, 15 * time.Second

// add implements transport.Options.Misdirected.
func (l *callerList) add(address string, wants uint64) {
	if admin.CheckAddress(address) != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = slices.DeleteFunc(l.all, func(c caller) bool { return c.address == address })
	if len(l.all) == maxCallers {
		l.all = slices.Delete(l.all, 0, 1)
	}
	l.all = append(l.all, caller{address, wants, time.Now()})
}

func (l *callerList) recent() []caller {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = slices.DeleteFunc(l.all, func(c caller) bool { return time.Since(c.time) > callerLifetime })
	return slices.Clone(l.all)
}

// askCallers returns the replies of the callers that take this node's address for one of shard 0.
func (c *Config) askCallers(ctx context.Context, callers *callerList) []admin.Probe {
	replies := chans.InParallel(callers.recent(), func(from caller) admin.Probe {
		r := c.ask(ctx, from.address)
		if r.Catalog == nil || r.Catalog.Shards[0].Group != from.wants {
			return admin.Probe{}
		}
		return r
	})
	return slices.DeleteFunc(replies, func(r admin.Probe) bool { return r.Catalog == nil })
}

// searchShards implements shard.Config.Search. The survivor may have missed the addition of shards, so
// it also asks the nodes of Config.Join and the callers.
func (n *Node) searchShards(ctx context.Context) (newest *shard.Catalog, waitsFor string) {
	listed := n.catalogAddresses()
	asked := slices.Clone(listed)
	for _, c := range n.callers.recent() {
		asked = append(asked, c.address)
	}
	seeds := n.config.askSeeds(ctx, n.identity.Address)
	replies := slices.Concat(seeds, chans.InParallel(asked, func(address string) admin.Probe { return n.config.ask(ctx, address) }))
	replies = slices.DeleteFunc(replies, func(r admin.Probe) bool {
		return r.Catalog == nil || r.Catalog.Database != n.surveyor.database()
	})
	for _, r := range replies {
		n.gateway.Offer(r.Catalog)
	}
	newest = n.Catalog()
	for _, r := range replies {
		if r.Leads && r.Cluster == newest.Shards[0].Group && r.Cluster != n.identity.Cluster {
			return newest, fmt.Sprintf("the former shard 0 to stop: it still has a leader at %s", r.Address)
		}
	}
	if slices.ContainsFunc(replies, func(r admin.Probe) bool { return r.Shard != 0 }) {
		return newest, ""
	}
	if silent := n.config.silentStranger(ctx, seeds, listed); silent != "" {
		return newest, silent + ", which may belong to a shard that it does not know; start that node, or remove it from --join"
	}
	if time.Since(n.began) < n.config.leaderWait() {
		return newest, "calls from other shards"
	}
	return newest, ""
}

// silentStranger returns the address of a seed that has not answered and is none of the known nodes, or "".
func (c *Config) silentStranger(ctx context.Context, seeds []admin.Probe, known []string) string {
	known = slices.Concat(known, c.resolveAll(ctx, known))
	for _, r := range seeds {
		if r.Failure != "" && !slices.Contains(known, r.Address) {
			return r.Address
		}
	}
	return ""
}

// lostShardAdvice is for a node that finds living shards, but is no member of their shard 0.
const lostShardAdvice = "if shard 0 has lost all its directories, see 'weensydb cluster shard abandon --help'"

// checkDatabase refuses to run as a cluster of one beside the shards that Config.Join names. seeds are
// their replies. The node has loaded its snapshot, which has the catalog if it was recovered with one.
func (n *Node) checkDatabase(seeds []admin.Probe) error {
	stored := n.table.storedCatalog()
	for _, r := range seeds {
		if r.Shard == 0 || r.Catalog == nil || r.Catalog.Version == 0 {
			continue
		}
		founder := r.Catalog.Database == n.identity.Cluster // its catalog may be in the log
		if !founder && (stored == nil || stored.Database != r.Catalog.Database) {
			return &transport.Refusal{Cause: transport.WrongCluster, Text: fmt.Sprintf(
				"--join %s is a node of shard %d, but %s is not shard 0 of that cluster, or is from before its shards were enabled: remove --join, or %s",
				r.Address, r.Shard, n.config.Dir, lostShardAdvice)}
		}
	}
	return nil
}
