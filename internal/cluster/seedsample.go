package cluster

import (
	"context"
	"math/rand/v2"
	"slices"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
)

// Each question to a seed costs a TLS handshake. If all nodes of a large cluster kept asking each other, the
// handshakes alone would make the answers late. Only the founders of shard 0 need an answer from every seed.

func (c *Config) prober() admin.Prober {
	return admin.Prober{Key: c.Key, Network: c.Network, Timeout: 2 * c.patience()}
}

// ask asks who is at an address.
func (c *Config) ask(ctx context.Context, address string) admin.Probe {
	return c.prober().Ask(ctx, address)
}

// askSeeds asks every address of Config.Join, except for the entry own.
func (c *Config) askSeeds(ctx context.Context, own string) []admin.Probe {
	seeds := slices.DeleteFunc(slices.Clone(c.Join), func(seed string) bool { return seed == own })
	return slices.Concat(chans.InParallel(seeds, func(seed string) []admin.Probe { return c.prober().AskAll(ctx, seed) })...)
}

// someSeeds returns at most admin.FewNodes addresses of Config.Join, at random.
func (c *Config) someSeeds(ctx context.Context) []string {
	seeds := c.seeds(ctx)
	if len(seeds) <= admin.FewNodes {
		return seeds
	}
	rand.Shuffle(len(seeds), func(i, j int) { seeds[i], seeds[j] = seeds[j], seeds[i] })
	return seeds[:admin.FewNodes]
}

// A seedSampler asks the seeds of a newcomer. In a long list, a node of a shard other than 0 asks only the most useful
// address of the last round, and the next one.
type seedSampler struct {
	contact string // a member, or else an empty node of shard 0, or ""
	next    int
	nodes   int // about how many the cluster has
}

// ask replaces Config.askSeeds. Its replies are all refusals only if those of askSeeds are.
func (s *seedSampler) ask(ctx context.Context, c *Config, own string) []admin.Probe {
	seeds := c.seeds(ctx)
	s.nodes = max(len(seeds), founding.VotersFor(0)*(c.wantedShard()+1))
	if len(seeds) <= admin.FewNodes || c.wantedShard() == 0 {
		return c.askSeeds(ctx, own)
	}
	seeds = slices.DeleteFunc(seeds, func(seed string) bool { return seed == own })
	replies := chans.InParallel(s.choose(seeds), func(address string) admin.Probe { return c.ask(ctx, address) })
	if len(replies) == 0 || allRefuse(replies) {
		replies = c.askSeeds(ctx, own)
	}
	s.contact = ""
	for _, r := range replies {
		willFound := r.Empty != nil && r.Shard == 0
		if r.Cluster != 0 || willFound && s.contact == "" {
			s.contact = r.Address
		}
	}
	return replies
}

func (s *seedSampler) choose(seeds []string) (chosen []string) {
	if s.contact != "" {
		chosen = append(chosen, s.contact)
	}
	for len(chosen) < min(2, len(seeds)) {
		chosen = append(chosen, seeds[s.next%len(seeds)])
		s.next++
	}
	return chosen
}

func allRefuse(replies []admin.Probe) bool {
	return len(replies) > 0 && !slices.ContainsFunc(replies, func(r admin.Probe) bool { return r.Refusal == nil })
}
