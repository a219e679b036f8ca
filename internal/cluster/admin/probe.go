package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/base/textio"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
)

// MaxSeeds limits the entries of --join, and the IP addresses of each.
const MaxSeeds = 64

// lookupTimeout allows for one unresponsive name server.
const lookupTimeout = 8 * time.Second

// A Prober finds out which nodes answer at addresses.
type Prober struct {
	Key     *transport.Key
	Network network.Network
	Timeout time.Duration // of one question
}

// Resolve returns each IP address of a host:port, in order.
func (p Prober) Resolve(ctx context.Context, address string) ([]netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if literal, err := netip.ParseAddrPort(address); err == nil {
		return []netip.AddrPort{literal}, nil
	}
	host, port, _ := net.SplitHostPort(address)
	ips, err := p.Network.LookupHost(ctx, host)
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

// A Probe is what one address answers when it is asked who is there.
type Probe struct {
	founding.Answer
	Refusal *transport.Refusal // the cause of the Failure, if it is one

	Advertised string
	Shard      int
	MaxVersion int        // the newest format that its program supports
	Candidate  *Candidate // of an empty node

	// Of a member.
	Memory    int64 // its limit, in bytes
	Leads     bool
	Restoring bool
	Join      []string         // only while it is Restoring
	Catalog   *shard.Catalog   // nil without shards
	Members   group.Membership // only with a Catalog

	ipv6 bool
}

func failedProbe(address string, err error) Probe {
	if dial, ok := err.(*net.OpError); ok { // its text would repeat the address
		err = dial.Err
	}
	refusal, _ := errors.AsType[*transport.Refusal](err)
	return Probe{Answer: founding.Answer{Address: address, Failure: textio.Excerpt(err.Error(), 300)}, Refusal: refusal}
}

// Ask asks who is at an address. A member answers with its cluster.
func (p Prober) Ask(ctx context.Context, address string) Probe {
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	reply, err := Describe.Call(ctx, Client{Addr: address, Key: p.Key, Network: p.Network}, DescribeRequest{Locate: true})
	switch {
	case reply.Cluster != 0:
		return probeOfMember(address, reply)
	case reply.Empty != nil && CheckAddress(reply.Empty.Address) == nil:
		return Probe{
			Answer: founding.Answer{Address: address, Empty: reply.Empty}, Advertised: reply.Empty.Address,
			Shard: reply.Shard, MaxVersion: reply.Empty.MaxVersion, Candidate: reply.Candidate,
		}
	}
	return failedProbe(address, cmp.Or(err, errors.New("invalid answer")))
}

func probeOfMember(address string, reply DescribeReply) Probe {
	member := Probe{
		Answer: founding.Answer{Address: address, Cluster: reply.Cluster}, Shard: reply.Shard,
		Restoring: reply.Restoring, Join: reply.Join, Catalog: reply.Catalog, Members: reply.Members,
	}
	if node := reply.Node; node != nil {
		member.Leads, member.MaxVersion = node.Role == Leader, node.MaxVersion
		member.Advertised, member.Memory = node.Address, node.Memory
	}
	return member
}

// AskAll asks every IP address of a host:port.
func (p Prober) AskAll(ctx context.Context, seed string) []Probe {
	targets, err := p.Resolve(ctx, seed)
	if err != nil {
		return []Probe{failedProbe(seed, err)}
	}
	return withoutAliases(seed, chans.InParallel(targets, func(target netip.AddrPort) Probe {
		r := p.Ask(ctx, target.String())
		r.ipv6 = !target.Addr().Unmap().Is4()
		return r
	}))
}

// withoutAliases drops the failures of a name's addresses that cannot hide another node. A node
// need not listen on all addresses of its own name, nor on both IPv4 and IPv6.
func withoutAliases(seed string, replies []Probe) []Probe {
	ownName := slices.ContainsFunc(replies, func(r Probe) bool { return r.Empty != nil && r.Empty.Address == seed })
	answered := map[bool]bool{} // by ipv6
	for _, r := range replies {
		answered[r.ipv6] = answered[r.ipv6] || r.Failure == "" || r.Refusal != nil
	}
	return slices.DeleteFunc(replies, func(r Probe) bool {
		return r.Failure != "" && (ownName || !answered[r.ipv6] && answered[!r.ipv6])
	})
}

// CheckAddress reports why other nodes could not use an advertised address.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	number, _ := strconv.ParseUint(port, 10, 16)
	switch {
	case err != nil || number == 0 || strconv.FormatUint(number, 10) != port || len(address) > maxAddress ||
		strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r > '~' }):
		return fmt.Errorf("the cluster address %.80q must be host:port, with a port from 1 to 65535", address)
	case host == "" || net.ParseIP(host).IsUnspecified():
		return fmt.Errorf("other nodes cannot connect to the wildcard address %s", address)
	}
	return nil
}

// maxAddress allows for the longest host name and a port.
const maxAddress = 261

// FewNodes is how many addresses anyone may ask at a time. It covers a cluster without shards.
const FewNodes = founding.MaxNodes

// PollPause returns the shortest pause after a round of questions that has taken so long. A large cluster polls less
// often, and still less when answers are slow, so that a busy machine has time to recover.
func PollPause(nodes int, took time.Duration) time.Duration {
	if nodes <= FewNodes {
		return 0
	}
	return min(time.Second/2+4*took, 8*time.Second)
}
