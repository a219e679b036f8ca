package simnet

import "time"

// segmentSize is how many bytes a connection sends in its turn, at least.
const segmentSize = 1400

// A throttle is one direction of a thin link. Its connections take turns, as TCP flows share a bottleneck, so
// a heartbeat does not wait for the backlog of another connection.
type throttle struct {
	net   *Network
	rate  int     // bytes per second; 0: no limit
	turns []*conn // with a backlog; the first one is sending
}

// Throttle limits what h sends to other hosts than Clients, and what it receives from those without such a limit,
// in bytes per second. 0 ends a limit. Unlike with SetBandwidth, the connections share the link fairly.
func (h *Host) Throttle(send, receive int) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.sending.rate = send
	h.receiving.rate = receive
}

// throttleTo returns the throttle that a packet from h must pass, or nil.
func (h *Host) throttleTo(to *Host) *throttle {
	switch {
	case !h.net.betweenServers(h, to):
		return nil
	case h.sending.rate > 0:
		return &h.sending
	case to.receiving.rate > 0:
		return &to.receiving
	}
	return nil
}

// addLocked makes a packet of c wait for its turn.
func (t *throttle) addLocked(c *conn, p *packet) {
	p.unsent = max(1, len(p.data))
	c.backlog = append(c.backlog, p)
	if len(c.backlog) > 1 {
		return
	}
	t.turns = append(t.turns, c)
	if len(t.turns) == 1 {
		t.startTurnLocked()
	}
}

func (t *throttle) startTurnLocked() {
	size, limit := 0, max(segmentSize, t.rate/1000)
	for _, p := range t.turns[0].backlog {
		if size += p.unsent; size >= limit {
			break
		}
	}
	var duration time.Duration
	if t.rate > 0 {
		size = min(size, limit)
		duration = time.Duration(size) * time.Second / time.Duration(t.rate)
	}
	time.AfterFunc(duration, func() { t.endTurn(size) })
}

func (t *throttle) endTurn(sent int) {
	t.net.mu.Lock()
	defer t.net.mu.Unlock()
	c := t.turns[0]
	t.turns = t.turns[1:]
	for sent > 0 {
		p := c.backlog[0]
		part := min(sent, p.unsent)
		sent -= part
		p.unsent -= part
		if p.unsent == 0 {
			c.backlog = c.backlog[1:]
			p.arrival = c.owner.host.transmitLocked(c.peer.owner.host, len(p.data))
			c.peer.changed.notify()
		}
	}
	if c.peer.closed { // it has answered with a reset
		c.backlog = nil
	}
	if len(c.backlog) > 0 {
		t.turns = append(t.turns, c)
	}
	if len(t.turns) > 0 {
		t.startTurnLocked()
	}
}

// LosePacketsAbove silently drops the larger packets that h sends to, and receives from, other hosts than Clients,
// as a wrong MTU does. Such a packet holds up its connection. 0 ends a limit.
func (h *Host) LosePacketsAbove(send, receive int) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.maxSent = send
	h.maxReceived = receive
	h.net.rerouteLocked()
}

func (n *Network) fitsLocked(from, to *Host, size int) bool {
	exceeds := func(limit int) bool { return limit > 0 && size > limit }
	return !n.betweenServers(from, to) || !exceeds(from.maxSent) && !exceeds(to.maxReceived)
}

// HoldPackets delays what h sends to, and receives from, other hosts than Clients, until these times have passed.
// Unlike after a Cut, the packets then arrive at once.
func (h *Host) HoldPackets(send, receive time.Duration) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.sendsAt = time.Now().Add(send)
	h.receivesAt = time.Now().Add(receive)
}

// Starve makes h run only once in each period, as a process does that gets little CPU time. Its packets then
// leave and arrive at those moments. 0 ends that.
func (h *Host) Starve(period time.Duration) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.period = period
	h.starvedSince = time.Now()
}

// Pause stops h for a time, as SIGSTOP does. Its packets leave and arrive afterwards.
func (h *Host) Pause(d time.Duration) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.resumesAt = time.Now().Add(d)
}

// timeSlice is how long a starved host runs in each period. It is shorter than any round trip.
const timeSlice = 100 * time.Microsecond

// runsAtLocked returns the first time from t on at which h runs.
func (h *Host) runsAtLocked(t time.Time) time.Time {
	if t.Before(h.resumesAt) {
		t = h.resumesAt
	}
	if h.period == 0 {
		return t
	}
	phase := t.Sub(h.starvedSince) % h.period
	if phase < timeSlice {
		return t
	}
	return t.Add(h.period - phase)
}

// AwaitCPU returns when h runs.
func (h *Host) AwaitCPU() {
	h.net.mu.Lock()
	wait := time.Until(h.runsAtLocked(time.Now()))
	h.net.mu.Unlock()
	time.Sleep(wait)
}
