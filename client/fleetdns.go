package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"weensydb/internal/chans"
	"weensydb/internal/hook"
)

const (
	dnsPrefix = "dns+" // marks an address whose name stands for several servers

	// resolveEvery is the shortest TTL that is usual in Kubernetes. Package net does not report TTLs.
	resolveEvery   = 5 * time.Second
	resolveTimeout = 5 * time.Second
)

// A resolver says how and how often a Fleet looks up names.
type resolver struct {
	lookupHost func(ctx context.Context, host string) ([]string, error)
	interval   time.Duration
}

var errNoAddresses = errors.New("the name has no addresses")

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

// follow keeps the members up to date with DNS until Close.
func (f *Fleet) follow() {
	for chans.Sleep(f.life, f.resolver.interval) {
		f.refresh()
	}
}

func (f *Fleet) refresh() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.resolve(f.entries) || f.life.Err() != nil {
		return
	}
	if next, added, err := f.planLocked(f.entries); err == nil { // SetServers has validated the entries
		each(added, joinFleet) // a server that rejects this client is a member too, as it is for other clients
		f.publishLocked(next)
	}
}

// resolve looks up the names among entries, and reports whether their servers may have changed.
func (f *Fleet) resolve(entries []fleetEntry) (changed bool) {
	for i := range entries {
		e := &entries[i]
		if !e.isName() {
			continue
		}
		var addrs []string
		if addrs, e.err = f.lookUp(e.hostAndPort()); e.err == nil && !slices.Equal(addrs, e.resolved) {
			e.resolved, changed = addrs, true
		}
		changed = changed || len(e.resolved) == 0 // its server reports the latest error
	}
	return changed
}

// lookUp returns at least one address, or an error.
func (f *Fleet) lookUp(host, port string) (addrs []string, err error) {
	defer hook.Start(f.life, f.hook, "Resolve", host).End(&err)
	ctx, cancel := context.WithTimeout(f.life, resolveTimeout)
	defer cancel()
	ips, err := f.resolver.lookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	// A host with both kinds of address must not count as two servers.
	hasIPv4 := slices.ContainsFunc(ips, isIPv4)
	for _, ip := range ips {
		if isIPv4(ip) == hasIPv4 {
			addrs = append(addrs, net.JoinHostPort(ip, port))
		}
	}
	if len(addrs) == 0 {
		return nil, errNoAddresses
	}
	slices.Sort(addrs)
	return addrs, nil
}

func isIPv4(ip string) bool { return !strings.Contains(ip, ":") }
