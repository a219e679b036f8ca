package handshake

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/internal/wire"
)

// ErrNotOneCluster means that the addresses of a list lead to different databases.
var ErrNotOneCluster = errors.New("the addresses are not those of one cluster")

// An address has moved once so many connections in a row have reached another database. Far more are needed if it is
// known to lead to several, as a balancer may, and more again while the database in use still answers.
const movedAfter, sharedMovedAfter, confirmedMovedAfter = 8, 100, 1000

// confirmedFor is how long a call of Confirm counts.
const confirmedFor = 3 * time.Second

// ErrStranger means that a connection was discarded. Another attempt may succeed.
var ErrStranger = errors.New("the address has led to another database than the one in use")

// An Identity is the reply to the request of that name. The zero value means that the server could not be asked.
type Identity struct {
	told     bool
	database uint64 // 0 from memcached
	process  uint64 // 0 in a cluster
	sharded  bool
}

// ParseIdentity interprets the reply line, without its end.
func ParseIdentity(line string) (Identity, error) {
	switch {
	case IsNoLeader([]byte(line)), line == wire.ErrOutcome:
		return Identity{}, ErrNoLeader
	case line == wire.ErrUnauthenticated:
		return Identity{}, nil
	case strings.HasPrefix(line, "ERROR "), strings.HasPrefix(line, "SERVER_ERROR "):
		return Identity{}, ReplyError(line)
	}
	var r wire.Reply
	if _, err := wire.ParseReply(wire.Memcache, []byte(line+"\r\n"), 0, &r); err != nil || r.Kind != wire.ReplyIdentity {
		return Identity{told: true}, nil
	}
	return Identity{true, r.ID, r.Number, string(r.Data) == "sharded"}, nil
}

// agrees reports whether both can come from one server or cluster.
func (a Identity) agrees(b Identity) bool { return a.process == b.process && a.database == b.database }

// String describes the server for an error or a log.
func (a Identity) String() string {
	switch {
	case a.database == 0:
		return "a server that reports no identity"
	case a.process == 0:
		return "a node of cluster " + wire.FormatIdentity(a.database)
	}
	return "a separate server with database " + wire.FormatIdentity(a.database)
}

// A database is what a Tracker knows about the one that it uses. Each process of a single server counts as another,
// because it may run on a copy of the directory. It is safe for concurrent use.
type database struct {
	mu sync.Mutex // guards the rest
	Identity
	peer  string   // the socket address at which it was last reached; it stands in for a missing identity
	addrs []string // of a list, that have led to it, or to one that it has replaced; empty before the first choice

	life context.Context // ends when another takes its place
	end  context.CancelFunc

	confirmed   time.Time // see Confirm
	addr, via   string    // The confirmed connection has reached addr at the socket address via, which may be forgotten.
	strangers   int       // connections in a row that have reached another
	shared      bool      // it has answered again after a stranger
	interrupted bool      // the address has changed or failed since it last answered
}

// replaceLocked ends the connections to the present database, if there is one.
func (d *database) replaceLocked(id Identity) {
	if d.peer != "" {
		d.end()
		d.life, d.end = context.WithCancel(context.Background())
	}
	d.Identity, d.confirmed = id, time.Time{}
	d.strangers, d.shared, d.interrupted = 0, false, false
}

func (d *database) matchesLocked(id Identity, peer string) bool {
	if !d.told || !id.told {
		return peer == d.peer
	}
	return d.agrees(id) && (id.database != 0 || peer == d.peer)
}

// admit returns the life of the database if a new connection may be used, and otherwise nil. Once the address has
// moved, it reports that, and replaces the database unless the address is one of a list.
func (d *database) admit(id Identity, peer string, listed bool) (life context.Context, moved bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.matchesLocked(id, peer) {
		if id.told || !d.told { // Otherwise the match proves little.
			d.Identity, d.peer = id, peer
			d.shared = d.shared || d.strangers > 0
			d.strangers, d.interrupted = 0, false
		}
		return d.life, false
	}
	d.strangers++
	needed := movedAfter
	switch confirmed := d.confirmedLocked(); {
	case d.shared && confirmed:
		needed = confirmedMovedAfter
	case d.shared:
		needed = sharedMovedAfter
	case d.peer == "", d.interrupted && !confirmed:
		needed = 1
	}
	if d.strangers < needed {
		return nil, false
	}
	if listed {
		d.strangers = 0
		return nil, true
	}
	d.replaceLocked(id)
	d.peer = peer
	return d.life, true
}

// Confirm tells a Tracker of a single address that a connection has just been answered.
func (t *Tracker) Confirm(link Link, peer net.Addr) {
	d := t.known
	d.mu.Lock()
	defer d.mu.Unlock()
	if !t.isList && link.Dead.Err() == nil {
		d.confirmed, d.addr, d.via = time.Now(), link.Addr, peer.String()
	}
}

// Doubt tells the Tracker that the confirmed connection has ended, or that its name has moved.
func (t *Tracker) Doubt() {
	d := t.known
	d.mu.Lock()
	defer d.mu.Unlock()
	d.confirmed, d.interrupted = time.Time{}, true
}

func (d *database) confirmedLocked() bool { return time.Since(d.confirmed) < confirmedFor }

func (d *database) isConfirmed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.confirmedLocked()
}

// route returns what to dial for addr. A name may have other socket addresses than the one that is known to answer.
func (d *database) route(addr string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, err := netip.ParseAddrPort(d.via); err == nil && d.addr == addr && d.confirmedLocked() {
		return d.via
	}
	return addr
}

func (d *database) interrupt() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.interrupted, d.via = true, ""
}

// settle notes the peer that a search has chosen, and returns the life of the database.
func (d *database) settle(peer string) context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.peer, d.strangers, d.interrupted = peer, 0, false
	return d.life
}

func (d *database) currentLife() context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.life
}

// found reports whether a search has reached the database.
func (d *database) found() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.addrs) > 0
}

// recognizes reports whether p has reached the database, and notes its address if so.
func (d *database) recognizes(p probe) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	restarted := d.database == p.database && slices.Contains(d.addrs, p.addr)
	if len(d.addrs) == 0 || !restarted && !d.agrees(p.Identity) {
		return false
	}
	d.noteLocked(p)
	return true
}

func (d *database) noteLocked(p probe) {
	if !d.agrees(p.Identity) {
		d.replaceLocked(p.Identity)
	}
	d.Identity = p.Identity
	if !slices.Contains(d.addrs, p.addr) {
		d.addrs = append(d.addrs, p.addr)
	}
}

// adopt makes d the database that all answers come from. It may replace an earlier one, as after a
// restore, only if an address of that one is among them.
func (d *database) adopt(answers []probe) error {
	for i, p := range answers {
		for _, q := range answers[:i] {
			if !p.agrees(q.Identity) {
				return fmt.Errorf("%w: %s is %v, and %s is %v", ErrNotOneCluster, q.addr, q.Identity, p.addr, p.Identity)
			}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.addrs) > 0 && !slices.ContainsFunc(answers, func(p probe) bool { return slices.Contains(d.addrs, p.addr) }) {
		return fmt.Errorf("%w: %s was %v, and %s is %v", ErrNotOneCluster, d.addrs[0], d.Identity, answers[0].addr, answers[0].Identity)
	}
	for _, p := range answers {
		d.noteLocked(p)
	}
	return nil
}

// Inherit makes a new Tracker continue with the database of one that is about to be closed. The connections of both end
// when it moves to another.
func (t *Tracker) Inherit(previous *Tracker) {
	d := previous.known
	t.known = d
	if !slices.Equal(slices.Sorted(slices.Values(t.addrs)), slices.Sorted(slices.Values(previous.addrs))) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.addrs, d.confirmed = nil, time.Time{}
		d.shared, d.interrupted = false, true
	}
}

// Database describes the one in use, in words that change only when the Tracker moves to another. shared means that
// its address also leads to others.
func (t *Tracker) Database() (description string, shared bool) {
	d := t.known
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.database == 0:
		return fmt.Sprintf("%v, at %s", d.Identity, d.peer), d.shared
	case d.process != 0:
		return fmt.Sprintf("%v, process %x", d.Identity, d.process), d.shared
	}
	return d.Identity.String(), d.shared
}
