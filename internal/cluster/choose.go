package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"weensydb/internal/cluster/transport"
)

// ErrNoAnswer is the cause of a failure of ChooseNode, if no address has led to a running node.
var ErrNoAnswer = errors.New("no node of the cluster answers")

// ChooseNode gives each address chooseDelay before it tries the next as well. Once a member without a leader has
// answered, the others have chooseGrace.
const chooseDelay, chooseGrace = 100 * time.Millisecond, time.Second

// A probe is the result of asking one address for ChooseNode.
type probe struct {
	index     int
	err       error // nil for a member
	answered  bool  // a node is running there
	hasLeader bool
}

// ChooseNode returns the address of a member, for Admin.Addr. It prefers one that has a leader, since the others may
// be cut off or removed. It changes nothing. The error names each address and its failure.
func ChooseNode(ctx context.Context, key *transport.Key, addresses []string) (string, error) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, probes := make(chan probe, len(addresses)), make([]probe, len(addresses))
	var leaderless string
	var grace <-chan time.Time
	for started, ended := 0, 0; ended < len(addresses); {
		var next <-chan time.Time
		if i := started; i < len(addresses) {
			asking.Go(func() { results <- probeNode(ctx, key, addresses[i], i) })
			started++
			next = time.After(chooseDelay)
		}
		select {
		case p := <-results:
			if p.hasLeader {
				return addresses[p.index], nil
			}
			if p.err == nil && leaderless == "" {
				leaderless, grace = addresses[p.index], time.After(chooseGrace)
			}
			probes[p.index] = p
			ended++
		case <-grace:
			return leaderless, nil
		case <-next:
		}
	}
	if leaderless != "" {
		return leaderless, nil
	}
	return "", noMember(addresses, probes)
}

func probeNode(ctx context.Context, key *transport.Key, address string, index int) probe {
	a, err := exchange(ctx, transport.Dialer{Key: key}, address, 0, &peerCall{Forwarded: true})
	_, refused := errors.AsType[*transport.Refusal](err)
	p := probe{index: index, err: err, answered: refused || a.Error != ""}
	p.hasLeader = err == nil && len(a.Status.Nodes) == 1 && a.Status.Nodes[0].Leader != 0
	return p
}

// noMember joins the errors of probes that have all failed.
func noMember(addresses []string, probes []probe) error {
	failures := []error{ErrNoAnswer}
	for i, p := range probes {
		failures = append(failures, fmt.Errorf("%s: %s", addresses[i], failedReply(addresses[i], p.err).Failure))
		if p.answered {
			failures[0] = errors.New("no member of the cluster answers")
		}
	}
	return errors.Join(failures...)
}
