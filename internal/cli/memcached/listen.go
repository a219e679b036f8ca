package memcached

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/sys/errno"
	"weensydb/internal/base/sys/listen"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/server/endpoint"
)

// An address is one element of -l.
type address struct {
	host     string // "": all interfaces
	port     int
	tls      auth.TLSMode
	protocol string // a key of protocols; "": that of -B
}

// defaultPort stands for the port of -p, which may follow on the command line.
const defaultPort = -1

func (a address) String() string { return net.JoinHostPort(a.host, strconv.Itoa(a.port)) }

var (
	// listenerPrefix matches what memcached accepts before an address.
	listenerPrefix = lazyregexp.New(`^(?:(notls|btls|mtls):)?(?:proto\[(\w+)\]:)?`)
	misplaced      = lazyregexp.New(`^((no|b|m)tls:|proto\[|tag(\[|_.*_:))`)
	hostName       = lazyregexp.New(`^\w[\w.-]*$`)

	tlsModes  = map[string]auth.TLSMode{"notls": auth.NoTLS, "btls": auth.NoCert, "mtls": auth.RequiredCert}
	protocols = map[string]endpoint.Protocol{"auto": endpoint.Auto, "negotiating": endpoint.Auto, "ascii": endpoint.ASCII, "binary": endpoint.Binary}
)

func (s *settings) setProtocol(name string) error {
	if _, ok := protocols[name]; !ok {
		return errors.New("must be auto, ascii or binary")
	}
	s.protocol = name
	return nil
}

// listensWith reports whether an address of -l has one of the modes.
func (s *settings) listensWith(modes ...auth.TLSMode) bool {
	return slices.ContainsFunc(s.listen, func(a address) bool { return slices.Contains(modes, a.tls) })
}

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

// parseAddress accepts host, host:port, an IPv6 address, [IPv6], [IPv6]:port, and * as a host,
// after any prefixes.
func parseAddress(text string) (address, error) {
	prefix := listenerPrefix().FindStringSubmatch(text)
	text = text[len(prefix[0]):]
	a := address{text, defaultPort, tlsModes[prefix[1]], prefix[2]}
	if _, known := protocols[a.protocol]; !known && a.protocol != "" || misplaced().MatchString(text) {
		return a, errors.New("prefix not supported: see 'weensydb memcached --help'")
	}
	if host, port, err := net.SplitHostPort(text); err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return a, fmt.Errorf("invalid port %q: must be a number from 0 to 65535", textio.Excerpt(port, exit.MaxExcerpt))
		}
		a.host, a.port = host, int(n)
	} else if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		a.host = text[1 : len(text)-1]
	}
	if a.host == "*" {
		a.host = ""
	} else if _, err := netip.ParseAddr(a.host); err != nil && !hostName().MatchString(a.host) {
		return a, fmt.Errorf("invalid host %q: must be an IP address, a host name or *", textio.Excerpt(a.host, exit.MaxExcerpt))
	}
	return a, nil
}

// listenOnSocket opens the listener of -s.
func (s *settings) listenOnSocket() ([]endpoint.Listener, error) {
	l, err := listen.UnixMode(s.socket, s.config.SocketMode)
	if err != nil {
		return nil, &weensydb.ListenError{Listener: "memcache", Address: "unix:" + s.socket, Err: err}
	}
	return []endpoint.Listener{{Listener: l, Options: endpoint.Options{Protocol: protocols[s.protocol]}}}, nil
}

// listenOn opens all listeners, or none. Unlike Config.Memcache, it follows memcached: a
// host name stands for all its addresses, and 0.0.0.0 does not include IPv6.
func listenOn(addrs []address) (listeners []endpoint.Listener, err error) {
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
func (a address) listen(open []endpoint.Listener) (_ []endpoint.Listener, err error) {
	options := endpoint.Options{TLS: a.tls, Protocol: protocols[a.protocol]}
	failure := func(at address, err error) error {
		return &weensydb.ListenError{Listener: "listen", Address: at.String(), Err: err}
	}
	if a.host == "" {
		l, err := endpoint.ListenTCP("tcp", a.String())
		if err != nil {
			return open, failure(a, err)
		}
		return append(open, endpoint.Listener{Listener: l, Options: options}), nil
	}
	ips, err := net.DefaultResolver.LookupIPAddr(context.Background(), a.host)
	if err != nil {
		return open, failure(a, err)
	}
	found := false
	for _, ip := range ips {
		at, network := address{host: ip.String(), port: a.port}, "tcp6"
		if ip.IP.To4() != nil {
			network = "tcp4"
		}
		if i := slices.IndexFunc(open, func(l endpoint.Listener) bool { return l.Addr().String() == at.String() }); i >= 0 {
			if open[i].Options != options {
				return open, failure(at, errors.New("-l names it twice, with different prefixes"))
			}
			found = true
			continue
		}
		l, failed := endpoint.ListenTCP(network, at.String())
		switch {
		case failed == nil:
			open, found = append(open, endpoint.Listener{Listener: l, Options: options}), true
		case errno.Is(failed, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT):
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
