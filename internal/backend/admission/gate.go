package admission

import (
	"container/list"
	"net/netip"
	"runtime"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/admission/order"
	"weensydb/internal/backend/admission/overload"
	"weensydb/internal/base/lockcheck"
)

const (
	// silentGrace is how long a new connection may stay without a request before it can lose its
	// place to another.
	silentGrace = 2 * time.Second

	// SpareConns is how many guests are admitted outside the limits, so that a full server still
	// answers health checks. It is below half of the 64 file descriptors that a database reserves.
	SpareConns = 24

	// maxGuests limits the guests within the limits, since they need no login.
	maxGuests = 1024
)

// Limits say which connections a Gate admits.
type Limits struct {
	MaxConns        int
	MaxConnsPerAddr int            // TCP connections from one IP address; 0: no limit
	Allow           []netip.Prefix // empty: anyone

	MaxConnsPerUser int                    // 0: no limit
	UserExists      func(name string) bool // false once a reload has removed the user; needed only for LogIn

	// Descriptors is how many file descriptors connections may use. The Gate has MaxRefusals more, and
	// descriptors.go says how it divides them. Those of SpareConns are not counted. 0: no limit.
	Descriptors int
}

// A Gate admits the connections and calls of a node. It is safe for concurrent use.
//
// A connection that has proved to be a client keeps its place. Two kinds can lose theirs to a new
// connection. A silent one has sent no request, or has not logged in. A guest is an HTTP connection
// that has made no call: it may only be a health check, which has to be answered at the limit too.
type Gate struct {
	limits Limits
	Budget *Budget
	turns  chan struct{} // holds a token for each Turn
	Order  order.Queue   // of the writes that have entered
	overload.Signals

	conns, calls atomic.Int64 // conns changes under mu
	Counters

	// Dispatched counts the connections and HTTP requests that goroutines have handled. While it grows, event
	// loops do not keep their threads from those goroutines.
	Dispatched atomic.Uint64

	mu        lockcheck.Mutex // guards the rest, and the Places
	connsByIP tally
	callsByIP tally
	silent    list.List // of *Place, oldest first; active ones are removed lazily
	guests    list.List // likewise, within the limits
	spare     list.List // likewise, outside the limits

	descriptors descriptorUse
	users       userTable
}

// NewGate returns a Gate without connections.
func NewGate(l Limits, b *Budget) *Gate {
	g := &Gate{limits: l, Budget: b, turns: make(chan struct{}, runtime.GOMAXPROCS(0))}
	if l.MaxConnsPerAddr > 0 {
		g.connsByIP, g.callsByIP = tally{}, tally{}
	}
	return g
}

// A tally counts by IP address. A nil tally counts nothing.
type tally map[string]int

func (t tally) add(ip string, n int) {
	if t == nil || ip == "" {
		return
	}
	if t[ip] += n; t[ip] == 0 {
		delete(t, ip)
	}
}

// A Place is the state of one connection in a Gate. Its zero value is outside.
type Place struct {
	gate    *Gate
	ip      string
	trial   *trial // or nil
	active  atomic.Bool
	counted bool // against the limits
}

// A trial is the state of a connection that can be replaced.
type trial struct {
	list    *list.List
	element *list.Element
	since   time.Time
	cut     func()
	gone    chan struct{} // made when a silent connection is replaced, and closed when it has left
}

// Conns returns how many connections count against the limits.
func (g *Gate) Conns() int64 { return g.conns.Load() }

// Enter admits a connection from ip, which is "" unless it uses TCP. At a limit, it closes a silent
// connection or a guest to make room. If there is none, it returns false.
func (g *Gate) Enter(p *Place, ip string) bool {
	p.gate, p.ip = g, ip
	if !g.count(p, false) {
		return false
	}
	g.Accepted.Add(1)
	return true
}

// EnterGuest admits a guest. At a limit, it replaces another one by calling its cut, which must
// close the connection without blocking.
func (g *Gate) EnterGuest(p *Place, ip string, cut func()) {
	p.gate, p.ip = g, ip
	g.Accepted.Add(1)
	var replaced *Place
	g.mu.Lock()
	switch {
	case g.spare.Len() < SpareConns:
		p.listLocked(&g.spare, cut)
	case g.fullLocked() || g.addrFullLocked(ip):
		replaced = g.commonestSpareLocked()
		p.listLocked(&g.spare, cut)
	default:
		if g.guests.Len() >= maxGuests {
			replaced = g.guests.Front().Value.(*Place)
		}
		p.countLocked()
		p.listLocked(&g.guests, cut)
	}
	g.replaceAndUnlock(replaced)
}

// Promote makes a guest a connection that keeps its place. It returns false if the limits leave no
// room, or if the guest has been replaced.
func (p *Place) Promote() bool { return p.Active() || p.gate.count(p, true) }

// count makes p count against the limits.
func (g *Gate) count(p *Place, guest bool) bool {
	for {
		g.mu.Lock()
		if guest && !p.counted && p.trial == nil {
			g.mu.Unlock()
			return false
		}
		if p.counted || !g.fullLocked() && !g.addrFullLocked(p.ip) {
			p.unlistLocked()
			p.countLocked()
			p.active.Store(guest)
			g.mu.Unlock()
			return true
		}
		replaced := g.replaceableLocked(p.ip)
		if g.replaceAndUnlock(replaced); replaced == nil {
			g.Rejected.Add(1)
			return false
		}
	}
}

func (g *Gate) fullLocked() bool { return g.conns.Load() >= int64(g.maxConnsLocked()) }

func (g *Gate) addrFullLocked(ip string) bool {
	return g.connsByIP != nil && g.connsByIP[ip] >= g.limits.MaxConnsPerAddr
}

// replaceableLocked returns the connection whose place one from ip may take, or nil.
func (g *Gate) replaceableLocked(ip string) *Place {
	sameIP := g.addrFullLocked(ip)
	if p := g.oldestSilentLocked(); p != nil && !sameIP && time.Since(p.trial.since) >= silentGrace {
		return p
	}
	for e := g.guests.Front(); e != nil; e = e.Next() {
		if p := e.Value.(*Place); !sameIP || p.ip == ip {
			return p
		}
	}
	return nil
}

func (g *Gate) oldestSilentLocked() *Place {
	for g.silent.Len() > 0 {
		p := g.silent.Front().Value.(*Place)
		if !p.Active() {
			return p
		}
		p.unlistLocked()
	}
	return nil
}

// commonestSpareLocked returns the oldest guest of the address with the most spare places, so that
// a flood from one address replaces its own connections.
func (g *Gate) commonestSpareLocked() (found *Place) {
	places := make(map[string]int, SpareConns)
	for e := g.spare.Back(); e != nil; e = e.Prev() {
		p := e.Value.(*Place)
		if places[p.ip]++; found == nil || places[p.ip] >= places[found.ip] {
			found = p
		}
	}
	return found
}

// replaceAndUnlock releases mu and closes p, which may be nil. It returns when the file descriptor
// of p is free.
func (g *Gate) replaceAndUnlock(p *Place) {
	if p == nil {
		g.mu.Unlock()
		return
	}
	t := p.trial
	if t.list == &g.silent {
		t.gone = make(chan struct{})
		t.list.Remove(t.element)
	} else {
		p.leaveLocked()
	}
	g.mu.Unlock()
	g.Replaced.Add(1)
	if t.cut(); t.gone != nil {
		<-t.gone
	}
}

// ExpectRequest makes an admitted connection silent until Activate. To replace it, the Gate calls
// cut and waits for Leave.
func (p *Place) ExpectRequest(cut func()) {
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	if p.counted && (p.trial == nil || p.trial.gone == nil) {
		p.unlistLocked()
		p.active.Store(false)
		p.listSilentLocked(cut)
	}
}

// listSilentLocked reuses the oldest trial if that is over, so that most connections allocate none.
func (p *Place) listSilentLocked(cut func()) {
	silent := &p.gate.silent
	if e := silent.Front(); e != nil && e.Value.(*Place).Active() {
		former := e.Value.(*Place)
		p.trial, former.trial = former.trial, nil
		p.trial.since, p.trial.cut = time.Now(), cut
		e.Value = p
		silent.MoveToBack(e)
	} else {
		p.listLocked(silent, cut)
	}
	p.gate.oldestSilentLocked() // keeps the list short
}

// EndGrace makes a silent connection the first to be replaced, even if it is new.
func (p *Place) EndGrace() {
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	if t := p.trial; t != nil {
		t.since = time.Time{}
		t.list.MoveToFront(t.element)
	}
}

// Activate notes that a silent connection has proved to be a client. It takes no lock.
func (p *Place) Activate() { p.active.Store(true) }

// Active reports whether the connection has been activated or promoted.
func (p *Place) Active() bool { return p.active.Load() }

// Leave frees the place, if the connection has one.
func (p *Place) Leave() {
	if p.gate == nil {
		return
	}
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	p.leaveLocked()
}

func (p *Place) leaveLocked() {
	if t := p.trial; t != nil && t.gone != nil {
		close(t.gone)
	}
	if p.unlistLocked(); p.counted {
		p.counted = false
		p.gate.conns.Add(-1)
		p.gate.connsByIP.add(p.ip, -1)
	}
}

func (p *Place) countLocked() {
	if !p.counted {
		p.counted = true
		p.gate.conns.Add(1)
		p.gate.connsByIP.add(p.ip, 1)
	}
}

func (p *Place) listLocked(l *list.List, cut func()) {
	p.trial = &trial{list: l, element: l.PushBack(p), since: time.Now(), cut: cut}
}

func (p *Place) unlistLocked() {
	if t := p.trial; t != nil {
		t.list.Remove(t.element)
		p.trial = nil
	}
}
