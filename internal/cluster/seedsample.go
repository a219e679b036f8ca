package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/internal/cluster/founding"
)

// Each question to a seed costs a TLS handshake. If all nodes of a large cluster kept asking each other, the
// handshakes alone would make the answers late. Only the founders of shard 0 need an answer from every seed.

// fewSeeds is how many addresses any node may ask at a time. It covers a cluster without shards.
const fewSeeds = founding.MaxNodes

// breather returns the shortest pause after a round of questions that has taken so long. A large cluster polls less
// often, and still less when answers are slow, so that a busy machine has time to recover.
func breather(nodes int, took time.Duration) time.Duration {
	if nodes <= fewSeeds {
		return 0
	}
	return min(time.Second/2+4*took, 8*time.Second)
}

// someSeeds returns at most fewSeeds addresses of Config.Join, at random.
func (c *Config) someSeeds(ctx context.Context) []string {
	seeds := c.seeds(ctx)
	if len(seeds) <= fewSeeds {
		return seeds
	}
	rand.Shuffle(len(seeds), func(i, j int) { seeds[i], seeds[j] = seeds[j], seeds[i] })
	return seeds[:fewSeeds]
}

// A seedSampler asks the seeds of a newcomer. In a long list, a node of a shard other than 0 asks only the most useful
// address of the last round, and the next one.
type seedSampler struct {
	contact string // a member, or else an empty node of shard 0, or ""
	next    int
	nodes   int // about how many the cluster has
}

// ask replaces Config.askSeeds. Its replies are all refusals only if those of askSeeds are.
func (s *seedSampler) ask(ctx context.Context, c *Config, own string) []reply {
	seeds := c.seeds(ctx)
	s.nodes = max(len(seeds), votersFor(0)*(c.wantedShard()+1))
	if len(seeds) <= fewSeeds || c.wantedShard() == 0 {
		return c.askSeeds(ctx, own)
	}
	seeds = slices.DeleteFunc(seeds, func(seed string) bool { return seed == own })
	replies := inParallel(s.choose(seeds), func(address string) reply { return c.ask(ctx, address) })
	if len(replies) == 0 || allRefuse(replies) {
		replies = c.askSeeds(ctx, own)
	}
	s.contact = ""
	for _, r := range replies {
		willFound := r.Empty != nil && r.shard == 0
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

func allRefuse(replies []reply) bool {
	return len(replies) > 0 && !slices.ContainsFunc(replies, func(r reply) bool { return r.refusal == nil })
}
