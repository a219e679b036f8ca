package httpapi

import (
	"net"
	"net/netip"
	"net/url"
	"strconv"
)

// consoleURL returns the URL at which users who reach a node's cluster address can open its console, or "" if they
// cannot.
func consoleURL(listener net.Addr, clusterAddress string, hasTLS, hasUsers bool) string {
	bound, ok := listener.(*net.TCPAddr)
	host, _, err := net.SplitHostPort(clusterAddress)
	if !ok || err != nil || bound.IP.IsLoopback() && !isLoopback(host) {
		return ""
	}
	u := url.URL{Scheme: "http", Host: bound.String(), Path: "/"}
	if hasTLS {
		u.Scheme = "https"
	}
	if bound.IP.IsUnspecified() {
		u.Host = net.JoinHostPort(host, strconv.Itoa(bound.Port))
	}
	if isDNSName(u.Host) && !hasTLS && !hasUsers { // see checkOrigin
		return ""
	}
	return u.String()
}

func isLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return ip.IsLoopback() || host == "localhost"
}
