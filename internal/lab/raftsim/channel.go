package raftsim

import (
	"math"
	"slices"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/route"
)

// channelKind is the kind of the messages that carry a connection between two nodes.
const channelKind = "CHANNEL"

// routing is the part of a process that runs package route. It is used only under Stress.
type routing struct {
	sender   *route.Sender
	leader   *route.Leader // of the latest Lead job
	resigned bool          // leader is closed
	channels uint64
	starved  time.Duration // until when leader does not run, and no channel is dialed
	mute     time.Duration // until when only channels work, and Raft does not
	dialing  *socket
	current  *socket // of the latest channel
	dialed   time.Duration
	lingers  []*socket         // closed, but the kernel may still retransmit
	crowded  []*backend.Ticket // that wait for the next round to open
	conns    [2]connection
}

// A socket is one end of a TCP connection, and a route.Link. Each packet says how many messages it has
// sent, so a later packet makes up for a lost one, and the order holds.
type socket struct {
	node    *node
	owner   *route.Sender // identifies the process; nil until an accepted socket has its first packet
	peer    *socket
	place   int // of its machine
	sent    [][]byte
	got     int
	closed  bool
	clogged time.Duration // until when nothing that it sends arrives

	hello   route.Hello
	line    *route.Line
	channel *route.Channel
}

func (s *socket) Send(head, body []byte) {
	if !s.closed {
		s.sent = append(s.sent, slices.Concat(head, body))
		s.transmit()
	}
}

func (s *socket) Urgent(message []byte) { s.Send(message, nil) }

// Backlog counts the bytes that the other end has not received.
func (s *socket) Backlog() (queued int) {
	for _, message := range s.sent[s.peer.got:] {
		queued += len(message)
	}
	return queued
}

func (s *socket) Close(last []byte) {
	if s.closed {
		return
	}
	if last != nil {
		s.sent = append(s.sent, last)
	}
	s.closed, s.node.lingers = true, append(s.node.lingers, s)
	s.transmit()
}

func (s *socket) transmit() {
	if n := s.node; n.now >= s.clogged { // the end of the connection may come later than its data
		n.post(s.peer.place, channelKind, packet{socket: s.peer, token: uint64(len(s.sent)), ok: !s.closed || n.chance(4)})
	}
}

func (n *node) startRouting() {
	n.sender = route.NewSender(route.SenderConfig{
		Now: func() time.Duration { return n.now }, Wake: func() { n.woken = true },
		Commit: func() uint64 { return n.status.Commit }, Term: func() uint64 { return n.status.Term },
		Entries: n.notedEntries,
	}, n.run.mix.leaderWait)
	n.after(routeTimer, 0)
}

func (n *node) notedEntries(from uint64) (noted []route.Entry) {
	first, _ := n.disk.FirstIndex()
	if from = max(from, first); from > n.status.Commit {
		return nil
	}
	entries, _ := n.disk.Entries(from, n.status.Commit+1, math.MaxUint64)
	for _, e := range entries {
		noted = append(noted, route.NewEntry(e))
	}
	return noted
}

func (n *node) notes(entry []byte, round uint64, room int) []byte {
	if n.leader == nil {
		return entry
	}
	if n.run.mix.largeAnswers {
		room = 0
	}
	for _, t := range n.crowded {
		t.Complete()
	}
	if n.crowded = nil; n.now >= n.starved { // other goroutines go on after a round is sealed
		n.leader.Advance()
	}
	return n.leader.Notes(entry, round, room)
}

func (n *node) startLeader(term uint64) {
	n.resigned, n.leader = false, route.NewLeader(route.LeaderConfig{
		Engine: engine{n}, Reader: engine{n}, Completed: n.log.Stable, Force: n.log.Force, Limit: math.MaxInt,
		NextID: func() route.ID { n.channels++; return route.ID{Term: term, Sequence: n.channels} },
		Now:    func() time.Duration { return n.now }, Wake: func() { n.woken = true },
	})
}

// tickRouting does what the goroutines of a route.Router do at intervals.
func (n *node) tickRouting() {
	if n.after(routeTimer, n.run.Timeout/4); n.run.mix.flakyChannels && !n.calm() && n.chance(12) {
		n.starved = n.now + 2*n.span()
	} else if n.run.mix.flakyChannels && !n.calm() && n.serving && n.chance(12) {
		n.mute = n.now + 2*n.span()
	}
	if n.leader != nil && n.now >= n.starved {
		n.leader.Tick()
	}
	n.lingers = slices.DeleteFunc(n.lingers, func(s *socket) bool {
		if n.chance(2) {
			s.transmit()
		}
		return s.peer.closed && s.peer.place == n.place || s.peer.place != n.place && n.chance(12) // a process loses nothing within itself
	})
}

// disturbChannel adds the faults that leave Raft alone, around the sending of a window.
func (n *node) disturbChannel(send func()) {
	s := n.current
	if s == nil || s.peer.place == n.place || !n.run.mix.flakyChannels || n.calm() || !n.chance(8) {
		send()
		return
	}
	s.clogged = n.now + n.span()>>n.random.IntN(4)
	if send(); n.chance(2) {
		s.line.Lose()
	}
}

// advanceRouting is part of each Advance.
func (n *node) advanceRouting() {
	if n.sender == nil {
		return
	}
	if n.leader != nil && n.now >= n.starved {
		n.resigned = n.leader.Advance()
	}
	n.sender.Advance()
	place, known := n.run.homes[n.status.Leader]
	if !known || n.now < n.starved || n.sender.Term() >= n.status.Term || n.dialing != nil && n.now < n.dialed+n.run.Timeout/4 {
		return
	}
	if n.dialing != nil {
		n.dialing.Close(nil)
	}
	n.dialing, n.dialed = &socket{node: n, owner: n.sender, place: n.place}, n.now
	n.dialing.peer = &socket{peer: n.dialing, place: place, hello: n.sender.Hello()}
	n.dialing.peer.hello.Node = n.disk.id
	n.dialing.transmit()
}

// receiveChannel takes a packet for the socket s.
func (n *node) receiveChannel(s *socket, sent int, open bool) {
	if s.owner == nil {
		n.accept(s)
	}
	for ; s.owner == n.sender && (!s.closed || s.channel != nil) && s.got < sent; s.got++ { // it may have been read before the close
		switch message := s.peer.sent[s.got]; {
		case s.channel != nil:
			s.channel.Receive(message)
		case s.line != nil:
			s.line.Receive(message)
		default:
			welcome, _ := route.ParseWelcome(message)
			n.dialing, n.current, s.line = nil, s, n.sender.Open(s, welcome)
		}
	}
	switch {
	case s.owner != n.sender && open: // a reset from a new process
		n.post(s.peer.place, channelKind, packet{socket: s.peer})
	case s.owner != n.sender || open:
	case s.channel != nil:
		s.channel.End()
	case s.line != nil:
		s.line.Lose()
	}
}

func (n *node) accept(s *socket) {
	lease := n.run.Timeout
	if s.node, s.owner = n, n.sender; s.peer.owner == n.sender {
		lease = 0
	}
	if n.leader == nil {
		s.Close(nil)
	} else {
		s.channel = n.leader.Open(s, s.hello, lease)
	}
}
