package transport

import (
	"math/rand/v2"
	"slices"
	"sync"
)

// The members of a shard may all have moved, with seeds that name only nodes of other shards. Any node
// therefore serves as a meeting point: it remembers who has searched there, and tells that to the
// other members of the same group. Those may have different seeds, so it also refers them to further
// nodes. All of these addresses are only hints. The searching node probes each, and the process that
// answers passes the same checks as one that was found in any other way.

const (
	// maxVisitors allows for all nodes of the largest cluster.
	maxVisitors = 512

	// maxReferrals limits the cost of a search. With maxKnown and maxAddress, it also keeps a hello within maxHello.
	maxReferrals = 8

	maxAddress = 261 // bytes of the longest host name and a port
)

// visitors are the moved nodes of other groups that have searched here, the latest last.
type visitors struct {
	mu  sync.Mutex // guards all
	all []visitor
}

type visitor struct {
	cluster uint64
	address string
}

// meet remembers v, and returns the addresses of the latest other visitors from its group.
func (vs *visitors) meet(v visitor) (addresses []string) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	vs.all = slices.DeleteFunc(vs.all, func(other visitor) bool { return other == v })
	for _, other := range slices.Backward(vs.all) {
		if other.cluster == v.cluster && len(addresses) < maxKnown {
			addresses = append(addresses, other.address)
		}
	}
	if len(v.address) > maxAddress {
		return addresses
	}
	if len(vs.all) == maxVisitors {
		vs.all = slices.Delete(vs.all, 0, 1)
	}
	vs.all = append(vs.all, v)
	return addresses
}

// knownTo returns where the members of the group of h may be, which has moved and is searching.
func (t *Transport) knownTo(h *hello) []string {
	if h.Cluster == t.Identity.Cluster {
		return t.known()
	}
	return t.visitors.meet(visitor{h.Cluster, h.Address})
}

// referrals returns further meeting points. It chooses at random, so that repeated searches reach all.
func (t *Transport) referrals() []string {
	addresses := t.known()
	if t.AllNodes != nil {
		addresses = append(addresses, t.AllNodes()...)
	}
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)
	rand.Shuffle(len(addresses), func(i, j int) { addresses[i], addresses[j] = addresses[j], addresses[i] })
	return addresses[:min(len(addresses), maxReferrals)]
}
