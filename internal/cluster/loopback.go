package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"weensydb/internal/base/chans"
)

// diagnoseLoopback describes a cluster port that is bound to a loopback address although one of peers
// is on another machine, or returns "". Debian and Ubuntu cause that, because they map a machine's
// own name to 127.0.1.1. own is the advertised address.
func (c *Config) diagnoseLoopback(ctx context.Context, own string, peers []string) string {
	bound, err := netip.ParseAddrPort(c.Listener.Addr().String())
	if err != nil || !bound.Addr().IsLoopback() {
		return ""
	}
	host, _, _ := net.SplitHostPort(c.Listen)
	deliberate := isIP(c.Listen) || host == "localhost"
	if deliberate && own != c.Listen { // a proxy may forward to it
		return ""
	}
	peers = slices.DeleteFunc(slices.Clone(peers), func(peer string) bool { return peer == own })
	remote := slices.Index(chans.InParallel(peers, func(peer string) bool { return c.isRemote(ctx, peer) }), true)
	if remote < 0 {
		return ""
	}
	return fmt.Sprintf("--cluster %s listens only on the loopback address %s, which %s cannot reach; "+
		"correct /etc/hosts, or give --cluster this machine's IP address and --advertise its name", c.Listen, bound.Addr(), peers[remote])
}

// isRemote reports whether an address resolves, and to no loopback address.
func (c *Config) isRemote(ctx context.Context, address string) bool {
	targets, _ := c.prober().Resolve(ctx, address) // whoever connects to it reports the error
	isLocal := func(target netip.AddrPort) bool { return target.Addr().IsLoopback() || target.Addr().IsUnspecified() }
	return len(targets) > 0 && !slices.ContainsFunc(targets, isLocal)
}

// warnOfLoopback is diagnoseLoopback for a member.
func (n *Node) warnOfLoopback() {
	peers := slices.Clone(n.config.Join)
	for _, m := range n.view.members().Members {
		if m.ID != n.identity.Node {
			peers = append(peers, m.Address)
		}
	}
	cause := n.config.diagnoseLoopback(n.life, n.identity.Address, peers)
	if cause != "" {
		n.logger.Warn("other nodes cannot connect to this one", "cause", cause)
	}
}
