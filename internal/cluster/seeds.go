package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/textio"
)

// MaxSeeds limits the entries of Config.Join, and the IP addresses of each.
const MaxSeeds = 64

// lookupTimeout allows for one unresponsive name server.
const lookupTimeout = 8 * time.Second

// resolve returns each IP address of a host:port, in order.
func (c *Config) resolve(ctx context.Context, address string) ([]netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if literal, err := netip.ParseAddrPort(address); err == nil {
		return []netip.AddrPort{literal}, nil
	}
	host, port, _ := net.SplitHostPort(address)
	ips, err := c.Network.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	if len(ips) > MaxSeeds {
		return nil, fmt.Errorf("the name has %d addresses, and the maximum is %d", len(ips), MaxSeeds)
	}
	targets := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		if targets[i], err = netip.ParseAddrPort(net.JoinHostPort(ip, port)); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(targets, netip.AddrPort.Compare)
	return targets, nil
}

// A reply is what one address answers when it is asked who is there.
type reply struct {
	founding.Answer
	ipv6    bool
	refusal *transport.Refusal // the cause of the Failure, if it is one

	maxVersion int // the newest format that its program supports

	memory int64 // the limit of a member, in bytes

	candidate *candidate // of an empty node

	advertised string
	restoring  bool
	join       []string // of a member that is restoring

	shard   int
	leads   bool
	catalog *shard.Catalog   // nil without shards
	members group.Membership // only with a catalog
}

func failedReply(address string, err error) reply {
	if dial, ok := err.(*net.OpError); ok { // its text would repeat the address
		err = dial.Err
	}
	refusal, _ := errors.AsType[*transport.Refusal](err)
	return reply{Answer: founding.Answer{Address: address, Failure: textio.Excerpt(err.Error(), 300)}, refusal: refusal}
}

// ask asks who is at an address. A member of any version answers with its cluster.
func (c *Config) ask(ctx context.Context, address string) reply {
	ctx, cancel := context.WithTimeout(ctx, 2*max(c.ElectionTimeout, DefaultElectionTimeout))
	defer cancel()
	switch a, err := exchange(ctx, c.dialer(), address, 0, &peerCall{Forwarded: true, Locate: true}); {
	case a.Cluster != 0:
		r := reply{shard: a.Shard, catalog: a.catalog(), members: a.Members, restoring: a.Restoring, join: a.Join}
		r.Answer = founding.Answer{Address: address, Cluster: a.Cluster}
		if nodes := a.Status.Nodes; len(nodes) == 1 {
			r.leads, r.maxVersion = nodes[0].Role == Leader, nodes[0].MaxVersion
			r.advertised, r.memory = nodes[0].Address, nodes[0].Memory
		}
		return r
	case a.Empty != nil && CheckAddress(a.Empty.Address) == nil:
		empty := founding.Answer{Address: address, Empty: a.Empty}
		return reply{
			Answer: empty, shard: a.Shard, maxVersion: a.Empty.MaxVersion, candidate: a.Candidate,
			advertised: a.Empty.Address,
		}
	default:
		return failedReply(address, cmp.Or(err, errors.New("invalid answer")))
	}
}

// askSeeds asks every address of Config.Join, except for the entry own.
func (c *Config) askSeeds(ctx context.Context, own string) []reply {
	seeds := slices.DeleteFunc(slices.Clone(c.Join), func(seed string) bool { return seed == own })
	return slices.Concat(inParallel(seeds, func(seed string) []reply { return c.askSeed(ctx, seed) })...)
}

// askSeed asks every IP address of a host:port.
func (c *Config) askSeed(ctx context.Context, seed string) []reply {
	targets, err := c.resolve(ctx, seed)
	if err != nil {
		return []reply{failedReply(seed, err)}
	}
	return withoutAliases(seed, inParallel(targets, func(target netip.AddrPort) reply {
		r := c.ask(ctx, target.String())
		r.ipv6 = !target.Addr().Unmap().Is4()
		return r
	}))
}

// withoutAliases drops the failures of a name's addresses that cannot hide another node. A node
// need not listen on all addresses of its own name, nor on both IPv4 and IPv6.
func withoutAliases(seed string, replies []reply) []reply {
	ownName := slices.ContainsFunc(replies, func(r reply) bool { return r.Empty != nil && r.Empty.Address == seed })
	answered := map[bool]bool{} // by ipv6
	for _, r := range replies {
		answered[r.ipv6] = answered[r.ipv6] || r.Failure == "" || r.refusal != nil
	}
	return slices.DeleteFunc(replies, func(r reply) bool {
		return r.Failure != "" && (ownName || !answered[r.ipv6] && answered[!r.ipv6])
	})
}

// inParallel returns the result of f for each item.
func inParallel[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	var calls sync.WaitGroup
	for i, item := range items {
		calls.Go(func() { results[i] = f(item) })
	}
	calls.Wait()
	return results
}
