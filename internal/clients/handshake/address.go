package handshake

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"weensydb/internal/base/sys/network"
)

// Split returns the addresses of a comma-separated list. The path of a Unix socket may
// contain commas: one ends the path only if another address follows it, and a list that
// as a whole names an existing file is one address.
func Split(list string) []string {
	if path, ok := strings.CutPrefix(list, "unix:"); !strings.Contains(list, ",") || ok && exists(path) {
		return []string{list}
	}
	var addrs []string
	for piece := range strings.SplitSeq(list, ",") {
		addr := strings.TrimSpace(piece)
		if last := len(addrs) - 1; last >= 0 && strings.HasPrefix(addrs[last], "unix:") && !isAddress(addr) {
			addrs[last] += "," + piece
		} else if strings.HasPrefix(addr, "unix:") {
			addrs = append(addrs, strings.TrimLeft(piece, " "))
		} else {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// NameHasMoved reports whether the host name of addr no longer resolves to the peer of a connection.
func (o Options) NameHasMoved(ctx context.Context, addr string, peer net.Addr) bool {
	tcp, isTCP := peer.(*net.TCPAddr)
	host, _, _ := net.SplitHostPort(addr)
	if _, err := netip.ParseAddr(host); err == nil || !isTCP {
		return false
	}
	ips, err := cmp.Or(o.Network, network.Default).LookupHost(ctx, host)
	return err == nil && !slices.ContainsFunc(ips, func(ip string) bool { return tcp.IP.Equal(net.ParseIP(ip)) })
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// isAddress reports whether s is unix:PATH or HOST:NUMBER.
func isAddress(s string) bool {
	host, port, _ := net.SplitHostPort(s)
	_, err := strconv.ParseUint(port, 10, 16)
	return strings.HasPrefix(s, "unix:") || err == nil && !strings.ContainsAny(host, `/\`)
}

// Dial opens a socket to one address, "host:port" or "unix:/path".
func Dial(ctx context.Context, addr string) (net.Conn, error) { return Options{}.Dial(ctx, addr) }

// Dial is the function of that name on o.Network.
func (o Options) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}
	return cmp.Or(o.Network, network.Default).Dial(ctx, addr)
}
