package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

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

// A probe is the result of asking one address for ChooseNode.
type probe struct {
	reply           // only its Address, and the Cluster and catalog of a member
	err       error // nil for a member
	answered  bool  // a node is running there
	hasLeader bool
}

// ChooseNode returns the address of a member, for Admin.Addr. It prefers one that has a leader, since the others may
// be cut off or removed. It refuses members of different clusters, because timing would decide which one a command
// changes. If there is no member, the error names each address and its failure.
func ChooseNode(ctx context.Context, key *transport.Key, addresses []string) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	startGrace := sync.OnceFunc(func() { time.AfterFunc(graceWithin(ctx), cancel) })
	probes := inParallel(addresses, func(address string) probe {
		p := probeNode(ctx, key, address)
		if p.err == nil {
			startGrace()
		}
		return p
	})
	var members []reply
	for _, p := range probes {
		if p.err == nil {
			members = append(members, p.reply)
		}
	}
	if len(members) == 0 {
		return "", noMember(probes)
	}
	if err := checkOneDatabase(members); err != nil {
		return "", fmt.Errorf("%w; list the nodes of only one in --cluster", err)
	}
	if i := slices.IndexFunc(probes, func(p probe) bool { return p.hasLeader }); i >= 0 {
		return probes[i].Address, nil
	}
	return members[0].Address, nil
}

// checkOneDatabase refuses members of different clusters.
func checkOneDatabase(members []reply) error {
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
func (r reply) databaseAmong(members []reply) uint64 {
	i := slices.IndexFunc(members, func(other reply) bool {
		return other.catalog != nil && (other.Cluster == r.Cluster || other.catalog.Shards[0].Group == r.Cluster)
	})
	if r.catalog == nil && i >= 0 {
		return members[i].database()
	}
	return r.database()
}

func probeNode(ctx context.Context, key *transport.Key, address string) probe {
	a, err := exchange(ctx, transport.Dialer{Key: key}, address, 0, &peerCall{Forwarded: true, Locate: true})
	_, refused := errors.AsType[*transport.Refusal](err)
	p := probe{err: err, answered: refused || a.Error != ""}
	p.Address, p.Cluster, p.catalog = address, a.Cluster, a.catalog()
	p.hasLeader = err == nil && len(a.Status.Nodes) == 1 && a.Status.Nodes[0].Leader != 0
	return p
}

// noMember joins the errors of probes that have all failed.
func noMember(probes []probe) error {
	failures := []error{ErrNoAnswer}
	for _, p := range probes {
		failures = append(failures, fmt.Errorf("%s: %s", p.Address, failedReply(p.Address, p.err).Failure))
		if p.answered {
			failures[0] = errors.New("no member of the cluster answers")
		}
	}
	return errors.Join(failures...)
}
