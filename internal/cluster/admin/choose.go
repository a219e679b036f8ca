package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/transport"
)

// ErrNoAnswer is the cause of a failure of ChooseNode, if no address has led to a running node.
var ErrNoAnswer = errors.New("no node of the cluster answers")

// chooseGrace is how long ChooseNode waits for the other addresses once a member has answered.
const chooseGrace = time.Second

// graceWithin shortens chooseGrace so that a command keeps half of its remaining time.
func graceWithin(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(chooseGrace, time.Until(deadline)/2)
	}
	return chooseGrace
}

// A choice is the result of asking one address for ChooseNode.
type choice struct {
	Probe
	err       error // nil for a member
	answered  bool  // a node is running there
	hasLeader bool
}

// ChooseNode returns the address of a member, for Client.Addr. It prefers one that has a leader, since the others may
// be cut off or removed. It refuses members of different clusters, because timing would decide which one a command
// changes. If there is no member, the error names each address and its failure.
func ChooseNode(ctx context.Context, key *transport.Key, addresses []string) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	startGrace := sync.OnceFunc(func() { time.AfterFunc(graceWithin(ctx), cancel) })
	choices := chans.InParallel(addresses, func(address string) choice {
		p := askChoice(ctx, key, address)
		if p.err == nil {
			startGrace()
		}
		return p
	})
	var members []Probe
	for _, p := range choices {
		if p.err == nil {
			members = append(members, p.Probe)
		}
	}
	if len(members) == 0 {
		return "", noMember(choices)
	}
	if err := checkOneDatabase(members); err != nil {
		return "", fmt.Errorf("%w; list the nodes of only one in --cluster", err)
	}
	if i := slices.IndexFunc(choices, func(p choice) bool { return p.hasLeader }); i >= 0 {
		return choices[i].Address, nil
	}
	return members[0].Address, nil
}

// checkOneDatabase refuses members of different clusters.
func checkOneDatabase(members []Probe) error {
	for _, r := range members {
		first := members[0]
		if a, b := first.databaseAmong(members), r.databaseAmong(members); a != b {
			return fmt.Errorf("%s and %s belong to different clusters, %016x and %016x", first.Address, r.Address, a, b)
		}
	}
	return nil
}

// databaseAmong is database, but also right for a node of a recovered shard 0 that has no catalog yet, if one of
// the members knows its group.
func (r Probe) databaseAmong(members []Probe) uint64 {
	i := slices.IndexFunc(members, func(other Probe) bool {
		return other.Catalog != nil && (other.Cluster == r.Cluster || other.Catalog.Shards[0].Group == r.Cluster)
	})
	if r.Catalog == nil && i >= 0 {
		return members[i].database()
	}
	return r.database()
}

func askChoice(ctx context.Context, key *transport.Key, address string) choice {
	described, err := Describe.Call(ctx, Client{Addr: address, Key: key}, DescribeRequest{Locate: true})
	_, refused := errors.AsType[*transport.Refusal](err)
	hasLeader := err == nil && described.Node != nil && described.Node.Leader != 0
	return choice{probeOfMember(address, described), err, refused || IsReported(err), hasLeader}
}

// noMember joins the errors of choices that have all failed.
func noMember(choices []choice) error {
	failures := []error{ErrNoAnswer}
	for _, p := range choices {
		failures = append(failures, fmt.Errorf("%s: %s", p.Address, failedProbe(p.Address, p.err).Failure))
		if p.answered {
			failures[0] = errors.New("no member of the cluster answers")
		}
	}
	return errors.Join(failures...)
}
