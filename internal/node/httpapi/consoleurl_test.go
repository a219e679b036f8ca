package httpapi

import (
	"net"
	"net/netip"
	"testing"
)

func TestConsoleURL(t *testing.T) {
	for _, c := range []struct {
		listener, cluster string
		hasTLS            bool
		want              string
	}{
		{"0.0.0.0:6163", "db1.example.com:6164", true, "https://db1.example.com:6163/"},
		{"0.0.0.0:6163", "db1.example.com:6164", false, ""},
		{"[::]:80", "[2001:db8::1]:6164", false, "http://[2001:db8::1]:80/"},
		{"192.0.2.7:6163", "198.51.100.1:6164", false, "http://192.0.2.7:6163/"},
		{"127.0.0.1:7002", "localhost:6164", false, "http://127.0.0.1:7002/"},
		{"127.0.0.1:6163", "db1.example.com:6164", false, ""},
	} {
		listener := net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.listener))
		if got := consoleURL(listener, c.cluster, c.hasTLS, false); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
