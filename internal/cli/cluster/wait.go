package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster/admin"
)

const waitPoll = 50 * time.Millisecond

// A goal is the state that status --wait waits for.
type goal struct {
	voters int64         // with shards, of the smallest one
	keys   []string      // fingerprints
	only   *int          // the shard to wait for; nil for all
	commit uint64        // the leader's commit index when it was first seen; under load the lag is never 0
	shards map[int]*goal // by ID
}

// missing returns what status lacks, or nil.
func (g *goal) missing(status admin.Status) error {
	if g.only != nil && len(status.Of(*g.only).Nodes) == 0 {
		return fmt.Errorf("the cluster has no shard %d", *g.only)
	}
	if len(status.Shards) > 0 {
		return g.missingInShards(status)
	}
	leader := slices.IndexFunc(status.Nodes, func(n admin.NodeStatus) bool { return n.ID == status.Leader && n.Role == admin.Leader })
	if status.Unconfirmed {
		return errors.New("the leader did not answer in time")
	}
	if leader < 0 {
		return errors.New("there is no leader")
	}
	if g.commit == 0 {
		g.commit = status.Nodes[leader].Commit
	}
	if all := int64(status.Voters().All); all != g.voters {
		return fmt.Errorf("the cluster has %s", textio.Plural(all, "voter", "voters"))
	}
	for _, n := range status.Nodes {
		switch {
		case !n.Voter:
		case n.Role == admin.Unreachable:
			return fmt.Errorf("node %d is unreachable", n.ID)
		case !n.Ready:
			return fmt.Errorf("node %d is not ready", n.ID)
		case n.DiskFull:
			return fmt.Errorf("the disk of node %d is full", n.ID)
		case n.Changing:
			return fmt.Errorf("node %d has not completed a change of voters", n.ID)
		case n.Applied < g.commit:
			return fmt.Errorf("node %d has not caught up", n.ID)
		case !slices.Equal(n.Keys, g.keys):
			return fmt.Errorf("node %d has not loaded this version of the key file", n.ID)
		}
	}
	return nil
}

func (g *goal) missingInShards(status admin.Status) error {
	if g.shards == nil {
		g.shards = map[int]*goal{}
	}
	var smallestID int
	fewest := int64(math.MaxInt64)
	for _, s := range status.Shards {
		if g.only != nil && s.ID != *g.only {
			continue
		}
		if !s.Available {
			return errors.New(unavailability(s))
		}
		part := status.Of(s.ID)
		voters := int64(part.Voters().All)
		if voters < fewest {
			smallestID, fewest = s.ID, voters
		}
		if g.shards[s.ID] == nil {
			g.shards[s.ID] = &goal{keys: g.keys}
		}
		g.shards[s.ID].voters = voters
		if err := g.shards[s.ID].missing(part); err != nil {
			return fmt.Errorf("shard %d: %w", s.ID, err)
		}
	}
	if fewest == g.voters {
		return nil
	}
	reason := fmt.Sprintf("shard %d has %s", smallestID, textio.Plural(fewest, "voter", "voters"))
	if g.only == nil && (fewest == 3 || fewest == 5) {
		reason += fmt.Sprintf("; if that is intended, use --wait %d, which also waits for larger shards", fewest)
	}
	return errors.New(reason)
}

// await polls until the goal is reached or ctx ends. It returns the last status, which has no
// nodes if none was received.
func (g *goal) await(ctx context.Context, ask func(context.Context) (admin.Status, error)) (last admin.Status, err error) {
	for pause := waitPoll; ; pause = min(pause+waitPoll/5, time.Second) {
		status, failed := ask(ctx)
		if failed == nil {
			if last, err = status, g.missing(status); err == nil {
				return last, nil
			}
			err = exit.Refused("timed out waiting for %s: %w", textio.Plural(g.voters, "voter", "voters"), err)
		} else if err == nil || ctx.Err() == nil { // keep the reason that preceded the timeout
			last, err = admin.Status{}, failed
		}
		if !chans.Sleep(ctx, pause) {
			return last, err
		}
	}
}
