package proxy

import (
	"net"
	"net/netip"
	"testing"
)

// A wildcard socket must not serve a listener that lacks --allow-remote.
func TestPassedSocketsMatchTheirAddresses(t *testing.T) {
	for _, c := range []struct {
		bound, configured string
		want              bool
	}{
		{"127.0.0.1:1", "127.0.0.1:1", true},
		{"[::1]:1", "[::1]:1", true},
		{"[::]:1", "0.0.0.0:1", true},
		{"0.0.0.0:1", ":1", true},
		{"127.0.0.1:1", "127.0.0.1:2", false},
		{"127.0.0.1:1", ":1", false},
		{"127.0.0.1:1", "unix:127.0.0.1:1", false},
		{"[::]:1", "127.0.0.1:1", false},
		{"0.0.0.0:1", "127.0.0.1:1", false},
		{"192.0.2.1:1", "127.0.0.1:1", false},
	} {
		if got := isAt(net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.bound)), c.configured); got != c.want {
			t.Errorf("the socket %s is at %s: %t, want %t", c.bound, c.configured, got, c.want)
		}
	}
}
