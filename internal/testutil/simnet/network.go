// Package simnet is a TCP network in memory, for use in a testing/synctest bubble. Every wait is on
// a channel or a timer, so virtual time advances during it.
//
// Importing the package replaces network.Default. A client that dials a simulated address then
// reaches it from the host Network.Clients, and any other address as before.
package simnet

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A Network connects Hosts. It must be created in the bubble that uses it, and is safe for concurrent use.
type Network struct {
	// Clients is the host of everything that dials through network.Default.
	Clients *Host

	clients *Process
	subnet  string // the start of every IP address
	domain  string // the end of every name

	mu        sync.Mutex // guards the rest, and all hosts, processes, listeners and connections
	rng       *rand.Rand
	latency   time.Duration
	distance  time.Duration
	window    int
	dials     int
	hosts     map[netip.Addr]*Host
	names     map[string][]string
	cuts      map[link]bool
	listeners map[netip.AddrPort]*listener
	conns     []*conn // both ends, until both are closed
}

// A link is one direction between two hosts.
type link struct{ from, to *Host }

// A Host is a machine with one IP address.
type Host struct {
	IP netip.Addr

	net       *Network
	off       bool
	bandwidth int       // bytes per second; 0: no limit
	busyUntil time.Time // when its send queue is empty
	dials     int

	sending, receiving   throttle
	maxSent, maxReceived int           // bytes of a packet; 0: no limit
	period               time.Duration // see Starve
	remoteness           time.Duration
	starvedSince         time.Time
	resumesAt            time.Time // see Pause
	sendsAt, receivesAt  time.Time // see HoldPackets
}

// defaultWindow is about what the socket buffers of Linux hold.
const defaultWindow = 4 << 20

// New returns a Network whose delays follow from seed. It must be closed.
func New(seed uint64) *Network {
	n := &Network{
		rng: rand.New(rand.NewPCG(seed, 0)), latency: 100 * time.Microsecond, window: defaultWindow,
		hosts: map[netip.Addr]*Host{}, names: map[string][]string{}, cuts: map[link]bool{}, listeners: map[netip.AddrPort]*listener{},
	}
	register(n)
	n.Clients = n.NewHost()
	n.clients = n.Clients.Start()
	return n
}

// KillClients closes the connections of the clients, and refuses new ones.
func (n *Network) KillClients() { n.clients.Kill() }

// Close frees the Network's addresses for another bubble. Nothing may dial them any more.
func (n *Network) Close() { unregister(n) }

// NewHost adds a Host.
func (n *Network) NewHost() *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := &Host{net: n, IP: netip.MustParseAddr(fmt.Sprint(n.subnet, len(n.hosts)+1))}
	h.sending.net, h.receiving.net = n, n
	n.hosts[h.IP] = h
	return h
}

// SetName makes a DNS name that begins with label resolve to hosts, and returns the name.
func (n *Network) SetName(label string, hosts ...*Host) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	name := label + n.domain
	n.names[name] = nil
	for _, h := range hosts {
		n.names[name] = append(n.names[name], h.IP.String())
	}
	return name
}

// SetLatency sets the minimum delay of a packet. The maximum is twice that.
func (n *Network) SetLatency(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.latency = d
}

// SetDistance adds a fixed delay to each packet between two hosts, other than Clients.
func (n *Network) SetDistance(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.distance = d
}

// SetRemoteness adds to the distance between h and the other hosts.
func (h *Host) SetRemoteness(d time.Duration) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.remoteness = d
}

// SetWindow sets how many unread bytes a new connection holds before a write blocks. Connections of
// clients keep the default: their libraries hold a mutex during a write, and a wait for it stops virtual time.
func (n *Network) SetWindow(bytes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.window = bytes
}

// Cut silently drops all packets in one direction. No connection ends, and its data arrives after Heal.
func (n *Network) Cut(from, to *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[link{from, to}] = from != to
	n.rerouteLocked()
}

// Isolate cuts both directions between h and every other host but Clients.
func (n *Network) Isolate(h *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, other := range n.hosts {
		if other != h && other != n.Clients {
			n.cuts[link{h, other}] = true
			n.cuts[link{other, h}] = true
		}
	}
	n.rerouteLocked()
}

// Heal ends all cuts.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cuts)
	n.rerouteLocked()
}

func (n *Network) passesLocked(from, to *Host) bool {
	return !n.cuts[link{from, to}] && !from.off && !to.off
}

func (n *Network) delayLocked() time.Duration {
	return n.latency + time.Duration(n.rng.Int64N(int64(n.latency)+1))
}

// maxRetransmission is how long after the end of a cut TCP may send again.
const maxRetransmission = time.Second

// rerouteLocked holds back the packets that cannot pass, and retransmits those that can again.
func (n *Network) rerouteLocked() {
	n.conns = slices.DeleteFunc(n.conns, func(c *conn) bool { return c.closed && c.peer.closed })
	for _, c := range n.conns {
		passes := n.passesLocked(c.peer.owner.host, c.owner.host)
		retransmission := time.Now().Add(time.Duration(n.rng.Int64N(int64(maxRetransmission))))
		for _, p := range c.packets() {
			switch {
			case p.arrived(), p.unsent > 0:
			case !passes, !n.fitsLocked(c.peer.owner.host, c.owner.host, len(p.data)):
				p.arrival = time.Time{}
			case p.arrival.IsZero():
				p.arrival = retransmission
			}
		}
		c.changed.notify()
	}
}

// SetBandwidth limits what h sends on all its connections together, in bytes per second. 0 ends the limit,
// also for the packets that are already queued.
func (h *Host) SetBandwidth(bytes int) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.bandwidth = bytes
	if bytes == 0 && time.Now().Before(h.busyUntil) {
		h.sendQueueLocked()
	}
}

// sendQueueLocked makes the packets of h arrive within the network's maximum delay.
func (h *Host) sendQueueLocked() {
	h.busyUntil = time.Time{}
	latest := time.Now().Add(h.net.distance + 2*h.net.latency)
	for _, c := range h.net.conns {
		if c.peer.owner.host != h {
			continue
		}
		for _, p := range c.packets() {
			if p.arrival.After(latest) {
				p.arrival = latest
			}
		}
		c.changed.notify()
	}
}

// transmitLocked returns when a packet that h sends now arrives, or zero if it cannot pass.
func (h *Host) transmitLocked(to *Host, size int) time.Time {
	if !h.net.passesLocked(h, to) || !h.net.fitsLocked(h, to, size) {
		return time.Time{}
	}
	sent := h.runsAtLocked(time.Now())
	if h.bandwidth > 0 && h != to {
		queued := max(0, time.Until(h.busyUntil))
		sent = sent.Add(queued + time.Duration(size)*time.Second/time.Duration(h.bandwidth))
		h.busyUntil = sent
	}
	if h.net.betweenServers(h, to) {
		sent = slices.MaxFunc([]time.Time{sent, h.sendsAt, to.receivesAt}, time.Time.Compare)
		sent = sent.Add(h.net.distance + h.remoteness + to.remoteness)
	}
	return to.runsAtLocked(sent.Add(h.net.delayLocked()))
}

func (n *Network) betweenServers(from, to *Host) bool {
	return from != to && from != n.Clients && to != n.Clients
}

// Reset breaks each connection of h with a probability, as a firewall might. Data in flight is lost.
func (h *Host) Reset(probability float64) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		if c.owner.host == h && n.rng.Float64() < probability {
			c.breakLocked()
			c.peer.breakLocked()
		}
	}
}

// Sever breaks the connections between two hosts at the first of them, as a relay in between might. The data that a Cut
// holds back from the second arrives after a delay, and a reset a second later.
func (n *Network) Sever(from, to *Host, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	arrival := time.Now().Add(delay)
	for _, c := range n.conns {
		if c.owner.host != from || c.peer.owner.host != to || c.reset.arrived() {
			continue
		}
		c.breakLocked()
		for _, p := range c.peer.in {
			if p.arrival.IsZero() {
				p.arrival = arrival
			}
		}
		c.peer.reset = &packet{arrival: arrival.Add(time.Second)}
		c.peer.changed.notify()
	}
}

// A signal wakes the goroutines that wait for a change under Network.mu.
type signal struct{ waiters chan struct{} }

func (s *signal) notify() {
	if s.waiters != nil {
		close(s.waiters)
		s.waiters = nil
	}
}

// waitLocked releases the lock until s is notified, or until the first of some times. It ignores those that are zero.
func (n *Network) waitLocked(s *signal, times ...time.Time) {
	if s.waiters == nil {
		s.waiters = make(chan struct{})
	}
	notified := s.waiters
	n.mu.Unlock()
	defer n.mu.Lock()
	times = slices.DeleteFunc(times, time.Time.IsZero)
	if len(times) == 0 {
		<-notified
		return
	}
	timer := time.NewTimer(time.Until(slices.MinFunc(times, time.Time.Compare)))
	defer timer.Stop()
	select {
	case <-notified:
	case <-timer.C:
	}
}

func hasPassed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

// Dials returns how many connections have been attempted.
func (n *Network) Dials() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.dials
}
