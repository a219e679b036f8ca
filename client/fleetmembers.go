package client

import (
	"errors"
	"slices"

	"weensydb/internal/chans"
	"weensydb/internal/handshake"
	"weensydb/internal/ketama"
)

// A fleetEntry is one address of the list that a Fleet was given.
type fleetEntry struct {
	addr   string
	weight int

	// For a DNS name:
	resolved []string // the last answer that was not empty, sorted
	err      error    // of the last lookup
}

// SetServers replaces the members of the fleet. addr and weights are as for [OpenFleet], and so are
// the errors, after which nothing has changed. Servers that remain keep their connections, and
// operations in progress finish on the server where they began.
//
// Items are not moved or deleted. If a key returns to a server that had it before, its old value
// reappears, although it was changed or deleted in between. Set TTLs to limit that, and restart a
// removed server before adding it again.
func (f *Fleet) SetServers(addr string, weights ...int) error {
	c := *f.config
	c.Addr = addr
	if err := c.Validate(); err != nil {
		return err
	}
	addrs := handshake.Split(addr)
	if _, err := ketama.New(addrs, weights); err != nil {
		return err
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if f.life.Err() != nil {
		return ErrClosed
	}
	entries := make([]fleetEntry, len(addrs))
	for i, addr := range addrs {
		entries[i] = fleetEntry{addr: addr, weight: 1}
		if len(weights) > 0 {
			entries[i].weight = weights[i]
		}
		if old := slices.IndexFunc(f.entries, func(e fleetEntry) bool { return e.addr == addr }); old >= 0 {
			entries[i].resolved = f.entries[old].resolved
		}
	}
	f.resolve(entries)
	next, added, err := f.planLocked(entries)
	if err != nil {
		return err
	}
	if err = each(added, joinFleet); f.life.Err() != nil {
		err = ErrClosed
	}
	if err != nil {
		each(added, func(_ int, cl *Client) error { return cl.Close() })
		return err
	}
	f.entries = entries
	f.publishLocked(next)
	if !f.following && slices.ContainsFunc(entries, fleetEntry.isName) {
		f.following = true
		f.running.Go(f.follow)
	}
	return nil
}

// planLocked returns the membership for entries, and those of its servers that have yet to join.
func (f *Fleet) planLocked(entries []fleetEntry) (next *membership, added []*Client, err error) {
	var addrs []string
	var weights []int
	var sources []fleetEntry
	for _, e := range entries {
		for _, addr := range e.servers() {
			if !slices.Contains(addrs, addr) { // names may overlap
				addrs, weights, sources = append(addrs, addr), append(weights, e.weight), append(sources, e)
			}
		}
	}
	next = new(membership)
	if next.ring, err = ketama.New(addrs, weights); err != nil {
		return nil, nil, err
	}
	current := f.members.Load().servers
	for i, addr := range addrs {
		c := sources[i].configure(*f.config, addr)
		same := func(cl *Client) bool { return cl.config.Addr == addr && serverName(cl.config) == serverName(&c) }
		var cl *Client
		if j := slices.IndexFunc(current, same); j >= 0 {
			cl = current[j]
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
	cl.callQueue = newCallQueue(f.life) // so that Close interrupts a join
	cl.breaker = &breaker{addr: c.Addr, tripped: make(chan struct{}, 1)}
	return cl
}

// joinFleet starts a new server's Client. It returns an error only if waiting for the server cannot
// help, and then operations fail likewise.
func joinFleet(_ int, cl *Client) error {
	if isDNSName(cl.config.Addr) {
		return nil
	}
	first, err := cl.connect(cl.life, inputRoom)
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
