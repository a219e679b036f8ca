package memcached

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/textio"
)

// An address is one element of -l.
type address struct {
	host string // "": all interfaces
	port int
}

// defaultPort stands for the port of -p, which may follow on the command line.
const defaultPort = -1

func (a address) String() string { return net.JoinHostPort(a.host, strconv.Itoa(a.port)) }

var (
	// listenerPrefix matches what memcached accepts before an address.
	listenerPrefix = regexp.MustCompile(`^((no|b|m)tls:|proto\[|tag(\[|_.*_:))`)
	hostName       = regexp.MustCompile(`^\w[\w.-]*$`)
)

func (s *settings) addListen(list string) error {
	parts := strings.FieldsFunc(list, func(c rune) bool { return c == ',' || c == ';' })
	if len(parts) == 0 {
		return errors.New("missing address")
	}
	for _, text := range parts {
		a, err := parseAddress(strings.TrimSpace(text))
		if err != nil {
			return err
		}
		s.listen = append(s.listen, a)
	}
	return nil
}

// parseAddress accepts host, host:port, an IPv6 address, [IPv6], [IPv6]:port, and * as a host.
func parseAddress(text string) (address, error) {
	if listenerPrefix.MatchString(text) {
		return address{}, errors.New("not supported: all listeners have the same TLS settings and protocols")
	}
	a := address{text, defaultPort}
	if host, port, err := net.SplitHostPort(text); err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return a, fmt.Errorf("invalid port %q: must be a number from 0 to 65535", textio.Excerpt(port, exit.MaxExcerpt))
		}
		a = address{host, int(n)}
	} else if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		a.host = text[1 : len(text)-1]
	}
	if a.host == "*" {
		a.host = ""
	} else if _, err := netip.ParseAddr(a.host); err != nil && !hostName.MatchString(a.host) {
		return a, fmt.Errorf("invalid host %q: must be an IP address, a host name or *", textio.Excerpt(a.host, exit.MaxExcerpt))
	}
	return a, nil
}

// listenOn opens all listeners, or none. Unlike Config.Memcache, it follows memcached: a
// host name stands for all its addresses, and 0.0.0.0 does not include IPv6.
func listenOn(addrs []address) (listeners []net.Listener, err error) {
	for _, a := range addrs {
		var failed error
		listeners, failed = a.listen(listeners)
		err = errors.Join(err, failed)
	}
	if err != nil {
		for _, l := range listeners {
			l.Close()
		}
		return nil, err
	}
	return listeners, nil
}

// listen adds the listeners of a to those that are open. It skips addresses of a host name
// that this machine lacks, such as ::1 without IPv6, as long as one remains.
func (a address) listen(open []net.Listener) (_ []net.Listener, err error) {
	failure := func(at address, err error) error {
		return &weensydb.ListenError{Listener: "listen", Address: at.String(), Err: err}
	}
	if a.host == "" {
		l, err := net.Listen("tcp", a.String())
		if err != nil {
			return open, failure(a, err)
		}
		return append(open, l), nil
	}
	ips, err := net.DefaultResolver.LookupIPAddr(context.Background(), a.host)
	if err != nil {
		return open, failure(a, err)
	}
	found := false
	for _, ip := range ips {
		at, network := address{ip.String(), a.port}, "tcp6"
		if ip.IP.To4() != nil {
			network = "tcp4"
		}
		if slices.ContainsFunc(open, func(l net.Listener) bool { return l.Addr().String() == at.String() }) {
			found = true
			continue
		}
		l, failed := net.Listen(network, at.String())
		switch {
		case failed == nil:
			open, found = append(open, l), true
		case errors.Is(failed, syscall.EADDRNOTAVAIL), errors.Is(failed, syscall.EAFNOSUPPORT):
			err = failure(at, failed)
		default:
			return open, failure(at, failed)
		}
	}
	if found {
		err = nil
	}
	return open, err
}
