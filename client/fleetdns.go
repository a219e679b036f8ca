package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/hook"
)

const (
	dnsPrefix = "dns+" // marks an address whose name stands for several servers

	// resolveEvery is the shortest TTL that is usual in Kubernetes. Package net does not report TTLs.
	resolveEvery   = 5 * time.Second
	resolveTimeout = 5 * time.Second

	// ipv4Grace is how many answers with only IPv6 addresses are ignored after one with IPv4 addresses.
	// Resolvers report some failures, such as REFUSED, as a name without addresses.
	ipv4Grace = int64(time.Minute / resolveEvery)
)

// A lookupFunc is like [net.Resolver.LookupIP].
type lookupFunc func(ctx context.Context, network, host string) ([]net.IP, error)

// A resolver says how and how often a Fleet looks up names.
type resolver struct {
	lookupIP lookupFunc
	interval time.Duration
}

var (
	errNoAddresses = errors.New("the name has no addresses")
	errLostIPv4    = errors.New("the name has lost its IPv4 addresses; if that lasts, the fleet moves to IPv6")
)

// confirming looks up names with r, and confirms that IPv4 addresses are absent. After a failed query, r
// continues with the search list, and reports that the last name does not exist. The first lookup is not
// strict, so that a broken search domain does not hide a name in a later one.
func confirming(r *net.Resolver) lookupFunc {
	strict := &net.Resolver{PreferGo: r.PreferGo, Dial: r.Dial, StrictErrors: true}
	return func(ctx context.Context, network, host string) ([]net.IP, error) {
		ips, err := r.LookupIP(ctx, network, host)
		if network == "ip4" && hasNoAddress(err) {
			return strict.LookupIP(ctx, network, host)
		}
		return ips, err
	}
}

// graceOf returns the fleetEntry.grace for addr, which continues across SetServers.
func (m *membership) graceOf(addr string) *atomic.Int64 {
	for _, e := range m.entries {
		if e.addr == addr {
			return e.grace
		}
	}
	return new(atomic.Int64)
}

func isDNSName(addr string) bool { return strings.HasPrefix(addr, dnsPrefix) }

func (e fleetEntry) isName() bool { return isDNSName(e.addr) }

func (e fleetEntry) hostAndPort() (host, port string) {
	host, port, _ = net.SplitHostPort(strings.TrimPrefix(e.addr, dnsPrefix))
	return host, port
}

// servers returns the addresses that e stands for.
func (e fleetEntry) servers() []string {
	if len(e.resolved) > 0 {
		return e.resolved
	}
	return []string{e.addr}
}

// configure adapts c to addr, which is one of e.servers.
func (e fleetEntry) configure(c Config, addr string) Config {
	if c.Addr = addr; e.isName() && c.TLS != nil && c.TLS.ServerName == "" {
		c.TLS = c.TLS.Clone()
		c.TLS.ServerName, _ = e.hostAndPort()
	}
	return c
}

func serverName(c *Config) string {
	if c.TLS == nil {
		return ""
	}
	return c.TLS.ServerName
}

// follow keeps the members up to date with DNS until Close, which does not wait for it: a hook that it
// calls may call Close.
func (f *Fleet) follow() {
	for chans.Sleep(f.life, f.resolver.interval) {
		f.refresh()
	}
}

func (f *Fleet) refresh() {
	before := f.members.Load()
	entries := slices.Clone(before.entries)
	f.resolve(f.life, entries)
	// The server that stands for an unresolved name reports the latest error.
	same := func(a, b fleetEntry) bool {
		return !a.isName() || len(a.resolved) > 0 && slices.Equal(a.resolved, b.resolved)
	}
	if slices.EqualFunc(entries, before.entries, same) || f.lock(f.life) != nil {
		return
	}
	defer f.unlock()
	if f.members.Load() != before { // SetServers has run during the lookups
		return
	}
	if next, added, err := f.planLocked(entries); err == nil { // SetServers has validated the entries
		// A server that rejects this client is a member too, as it is for other clients.
		each(added, func(_ int, cl *Client) error { return cl.joinFleet(f.life) })
		f.publishLocked(next)
	}
}

// resolve looks up the names among entries in parallel. The caller must not hold the lock.
func (f *Fleet) resolve(ctx context.Context, entries []fleetEntry) {
	var running sync.WaitGroup
	for i := range entries {
		if e := &entries[i]; e.isName() {
			running.Go(func() { f.resolver.resolve(ctx, e) })
		}
	}
	running.Wait()
	for _, e := range entries {
		if host, _ := e.hostAndPort(); e.isName() && f.life.Err() == nil {
			hook.Start(ctx, f.hook, "Resolve", host).End(&e.err)
		}
	}
}

// resolve sets e.err, or replaces e.resolved with at least one address.
func (r resolver) resolve(ctx context.Context, e *fleetEntry) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	// A host with both kinds of address must not count as two servers, and a failed query for one kind
	// must not replace all members with the other.
	host, port := e.hostAndPort()
	ips, err := r.lookupIP(ctx, "ip4", host)
	switch {
	case err == nil:
		e.grace.Store(ipv4Grace)
	case hasNoAddress(err):
		ips, err = r.lookupIP(ctx, "ip6", host)
		if err == nil && e.grace.Add(-1) >= 0 {
			err = errLostIPv4
		}
	}
	if err == nil && len(ips) == 0 {
		err = errNoAddresses
	}
	if e.err = err; err != nil {
		return
	}
	e.resolved = nil
	for _, ip := range ips {
		e.resolved = append(e.resolved, net.JoinHostPort(ip.String(), port))
	}
	slices.Sort(e.resolved)
}

// hasNoAddress reports whether a lookup has succeeded in showing that there is no address of its kind.
func hasNoAddress(err error) bool {
	_, otherKind := errors.AsType[*net.AddrError](err) // in the hosts file
	failed, ok := errors.AsType[*net.DNSError](err)
	return otherKind || ok && failed.IsNotFound
}
