package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/ketama"
)

// A fleetEntry is one address of the list that a Fleet was given.
type fleetEntry struct {
	addr   string
	weight int

	// For a DNS name:
	resolved []string      // the last answer that was not empty, sorted
	err      error         // of the last lookup
	grace    *atomic.Int64 // what remains of ipv4Grace; shared by the copies of the entry
}

// SetServers replaces the members of the fleet. Each of addrs is one address of those that [OpenFleet]
// accepts. It waits, until ctx ends, for names to resolve and for new servers to connect or fail. weights and
// the errors are as for OpenFleet, and after an error nothing has changed. Servers that remain keep their
// connections, and operations in progress finish on the server where they began.
//
// Items are not moved or deleted. If a key returns to a server that had it before, its old value
// reappears, although it was changed or deleted in between. Processes also see a change at different
// times, with DNS too, and meanwhile one may delete a key on another server than the others read. Set TTLs
// to limit both, and restart a removed server before adding it again.
func (f *Fleet) SetServers(ctx context.Context, addrs []string, weights ...int) error {
	entries, err := f.newEntries(addrs, weights)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.life, cancel)()
	f.resolve(ctx, entries)
	if err := f.lock(ctx); err != nil {
		return err
	}
	defer f.unlock()
	next, added, err := f.planLocked(entries)
	if err != nil {
		return err
	}
	err = each(added, func(_ int, cl *Client) error { return cl.joinFleet(ctx) })
	if err = cmp.Or(f.ended(ctx), err); err != nil {
		each(added, func(_ int, cl *Client) error { return cl.Close() })
		return err
	}
	f.publishLocked(next)
	if slices.ContainsFunc(entries, fleetEntry.isName) {
		f.following.Do(func() { go f.follow() })
	}
	return nil
}

// newEntries validates the arguments of SetServers.
func (f *Fleet) newEntries(addrs []string, weights []int) ([]fleetEntry, error) {
	c := *f.config
	c.Addr = strings.Join(addrs, ",")
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if !slices.Equal(addrs, handshake.Split(c.Addr)) {
		return nil, fmt.Errorf("addresses %q: each must be one address, without commas or surrounding spaces", addrs)
	}
	if _, err := ketama.New(addrs, weights); err != nil {
		return nil, err
	}
	entries := make([]fleetEntry, len(addrs))
	for i, addr := range addrs {
		entries[i] = fleetEntry{addr: addr, weight: 1, grace: f.members.Load().graceOf(addr)}
		if len(weights) > 0 {
			entries[i].weight = weights[i]
		}
		if host, _ := entries[i].hostAndPort(); isDNSName(addr) && host == "" {
			return nil, fmt.Errorf("address %q has no name: use dns+NAME:PORT", addr)
		}
	}
	return entries, nil
}

// lock begins a change of members. ctx must end with f.life.
func (f *Fleet) lock(ctx context.Context) error {
	select {
	case f.changing <- struct{}{}:
	case <-ctx.Done():
		return f.ended(ctx)
	}
	err := f.ended(ctx)
	if err != nil {
		f.unlock()
	}
	return err
}

func (f *Fleet) unlock() { <-f.changing }

// ended returns why a change of members cannot continue, or nil.
func (f *Fleet) ended(ctx context.Context) error {
	if f.life.Err() != nil {
		return ErrClosed
	}
	return ctx.Err()
}

// planLocked returns the membership for entries, and those of its servers that have yet to join.
func (f *Fleet) planLocked(entries []fleetEntry) (next *membership, added []*Client, err error) {
	var addrs []string
	var weights []int
	var sources []fleetEntry
	current := f.members.Load()
	for i := range entries {
		e := &entries[i]
		old := slices.IndexFunc(current.entries, func(old fleetEntry) bool { return old.addr == e.addr })
		if e.err != nil && old >= 0 {
			e.resolved = current.entries[old].resolved
		}
		for _, addr := range e.servers() {
			if !slices.Contains(addrs, addr) { // names may overlap
				addrs, weights, sources = append(addrs, addr), append(weights, e.weight), append(sources, *e)
			}
		}
	}
	next = &membership{entries: entries}
	if next.ring, err = ketama.New(addrs, weights); err != nil {
		return nil, nil, err
	}
	for i, addr := range addrs {
		c := sources[i].configure(*f.config, addr)
		same := func(cl *Client) bool { return cl.config.Addr == addr && serverName(cl.config) == serverName(&c) }
		var cl *Client
		if j := slices.IndexFunc(current.servers, same); j >= 0 {
			cl = current.servers[j]
		} else {
			cl = f.newServer(c)
			added = append(added, cl)
		}
		if isDNSName(addr) { // it never connects, and so stays down
			unresolved := cl.breaker.wrap(sources[i].err)
			cl.breaker.down.Store(&unresolved)
		}
		next.servers = append(next.servers, cl)
	}
	return next, added, nil
}

func (f *Fleet) newServer(c Config) *Client {
	cl := newClient(c.withDefaults())
	cl.callQueue = newCallQueue(f.life)
	cl.breaker = &breaker{addr: c.Addr, tripped: make(chan struct{}, 1)}
	return cl
}

// joinFleet starts a new server's Client. It returns an error only if waiting for the server cannot
// help, and then operations fail likewise.
func (cl *Client) joinFleet(ctx context.Context) error {
	if isDNSName(cl.config.Addr) {
		return nil
	}
	first, err := cl.connect(ctx, inputRoom)
	if err != nil && !isRejected(err) {
		cl.breaker.trip(err)
		err = nil
	}
	cl.startPool(first)
	cl.lanes.Go(cl.probeWhileDown)
	return err
}

// publishLocked directs new operations to next.
func (f *Fleet) publishLocked(next *membership) {
	for _, cl := range f.members.Swap(next).servers {
		if !slices.Contains(next.servers, cl) {
			f.running.Go(func() { f.retire(cl) })
		}
	}
}

// retire closes a removed server once the operations that have chosen it are over. Close alone would
// fail those that are not sent yet.
func (f *Fleet) retire(cl *Client) {
	chans.Sleep(f.life, 2*min(f.config.Timeout, century))
	cl.Close()
}

// errKeyMoved keeps Fetch from storing on a former server of the key, which a Delete during the load has not reached.
var errKeyMoved = errors.New("the key has moved to another server")
