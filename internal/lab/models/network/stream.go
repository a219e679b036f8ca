package network

import (
	"slices"

	"weensydb/machine"
)

const (
	duplicateAcks = 3 // that signal a loss
	maxDoublings  = 2 // of the timeout
)

// stream is one end of a connection. Positions are offsets from the initial sequence number:
// the SYN is at 0, the data begins at 1, and the FIN follows the data.
//
//	0         acked           next       highest          end()
//	| acknowledged | in flight | to resend | not yet sent | FIN
type stream struct {
	port  uint16
	peer  Endpoint
	timer string
	reset bool

	// Sending.
	sendBase             uint32
	written              string
	closing, closedFirst bool
	acked, next, highest int
	timeouts             int  // since the last progress
	timerRuns            bool // for the segment at acked
	retransmissions      int

	// Congestion control. The window shrinks at most once for the data before recovered.
	congestion congestion
	duplicates int
	recovered  int
	recovery   recovery

	// Receiving.
	receiveBase uint32
	expected    int       // 0 until the peer's SYN arrives
	early       []segment // that follow a gap, by offset
	peerClosed  bool
}

// recovery is the reason for the last decrease of the window.
type recovery int

const (
	afterTimeout recovery = iota
	afterLoss
	afterMark
)

type segment struct {
	offset int
	data   string // empty: a FIN
}

func (s *stream) end() int       { return 1 + len(s.written) }
func (s *stream) finAcked() bool { return s.acked > s.end() }
func (s *stream) closed() bool   { return s.finAcked() && s.peerClosed }

// offset converts a sequence number, which wraps around.
func offset(number, base uint32) int { return int(int32(number - base)) }

// flush sends what the handshake and the congestion window allow, and keeps the timer running
// while anything is unacknowledged.
func (s *stream) flush(h *Host, out *machine.Effects) {
	for !s.reset && s.maySend(h.SegmentSize) {
		s.next += s.transmit(h, s.next, out)
	}
	switch {
	case s.reset || s.acked == s.highest:
		out.Timers = append(out.Timers, machine.Timer{Name: s.timer, After: -1})
	case !s.timerRuns:
		s.timerRuns = true
		out.Timers = append(out.Timers, machine.Timer{Name: s.timer, After: h.Timeout << min(s.timeouts, maxDoublings)})
	}
}

func (s *stream) maySend(size int) bool {
	switch {
	case s.acked == 0:
		return s.next == 0
	case s.next < s.end():
		return min(s.next+size, s.end())-s.acked <= min(s.congestion.segments()*size, Window)
	}
	return s.closing && s.next == s.end()
}

// transmit sends the segment at an offset, and returns its length in sequence numbers.
func (s *stream) transmit(h *Host, at int, out *machine.Effects) int {
	p := s.packet(KindFin, at)
	switch {
	case at == 0 && s.expected == 0:
		p.Kind = KindSyn
	case at == 0:
		p.Kind = KindSynAck
	case at < s.end():
		p.Kind, p.Data = KindData, s.written[at-1:min(at-1+h.SegmentSize, len(s.written))]
	}
	h.send(p, out)
	if at < s.highest {
		s.retransmissions++
	}
	length := max(1, len(p.Data))
	s.highest = max(s.highest, at+length)
	return length
}

func (s *stream) packet(kind string, at int) Packet {
	return Packet{Kind: kind, From: Endpoint{Port: s.port}, To: s.peer, Seq: s.sendBase + uint32(at), Ack: s.receiveBase + uint32(s.expected)}
}

// expire handles a timeout: everything unacknowledged is sent again, in slow start.
func (s *stream) expire() {
	if s.timeouts == 0 && s.acked > 0 {
		s.congestion.restart()
	}
	s.timeouts++
	s.next, s.timerRuns, s.recovered, s.recovery = s.acked, false, s.highest, afterTimeout
}

// synchronize takes the peer's initial sequence number from its SYN or SYN-ACK.
func (s *stream) synchronize(p Packet) { s.receiveBase, s.expected = p.Seq, 1 }

func (s *stream) receive(h *Host, p Packet, out *machine.Effects) {
	ack := offset(p.Ack, s.sendBase)
	if s.expected == 0 && p.Kind == KindSynAck && ack == 1 {
		s.synchronize(p)
	}
	at, wasClosed := offset(p.Seq, s.receiveBase), s.closed()
	switch {
	case s.reset || s.expected == 0 || p.Kind == KindSyn:
		return
	case p.Kind == KindReset:
		if s.reset = at == s.expected && !wasClosed; s.reset {
			notify(out, "connection reset by peer")
		}
		return
	case ack < 1 || ack > s.highest: // it belongs to another connection
		return
	}
	s.acknowledge(h, ack, p, out)
	if p.Kind == KindData || p.Kind == KindFin {
		s.reassemble(segment{at, p.Data}, out)
	}
	if p.Kind != KindAck {
		reply := s.packet(KindAck, s.highest)
		reply.Echo = p.Marked
		h.send(reply, out)
	}
	if s.closed() && !wasClosed {
		notify(out, Closed{})
	}
}

// acknowledge handles a cumulative acknowledgement, as NewReno does (RFC 6582).
func (s *stream) acknowledge(h *Host, ack int, p Packet, out *machine.Effects) {
	if ack == s.acked && ack < s.highest && p.Kind == KindAck {
		if s.duplicates++; s.duplicates == duplicateAcks && ack >= s.recovered {
			notify(out, "three duplicate ACKs: fast retransmit")
			s.slowDown(afterLoss)
			s.transmit(h, ack, out)
		}
	}
	if ack <= s.acked {
		return
	}
	switch {
	case s.acked == 0 || s.acked == s.end(): // of the SYN or the FIN
	case ack > s.recovered && p.Echo:
		s.slowDown(afterMark)
	case ack > s.recovered || s.recovery == afterTimeout:
		s.congestion.increase()
	case ack < s.recovered && s.recovery == afterLoss: // another segment of that window is missing
		s.transmit(h, ack, out)
	}
	s.acked, s.next = ack, max(s.next, ack)
	s.duplicates, s.timeouts, s.timerRuns = 0, 0, false
}

func (s *stream) slowDown(reason recovery) {
	s.congestion.decrease()
	s.recovered, s.recovery = s.highest, reason
}

// reassemble delivers the bytes that are next in order, and keeps later ones. Segments can overlap.
func (s *stream) reassemble(arrived segment, out *machine.Effects) {
	if arrived.offset < s.expected+Window && !slices.Contains(s.early, arrived) {
		byOffset := func(e segment, offset int) int { return e.offset - offset }
		i, _ := slices.BinarySearchFunc(s.early, arrived.offset, byOffset)
		s.early = slices.Insert(s.early, i, arrived)
	}
	for len(s.early) > 0 && s.early[0].offset <= s.expected {
		first := s.early[0]
		s.early = s.early[1:]
		switch known := s.expected - first.offset; {
		case s.peerClosed:
		case known < len(first.data):
			s.expected += len(first.data) - known
			notify(out, Received{s.peer, first.data[known:]})
		case known == 0 && first.data == "":
			s.expected++
			s.peerClosed = true
			notify(out, EndOfStream{s.peer})
		}
	}
}

// state returns the name that RFC 9293 gives the state. TIME-WAIT lasts until the run ends.
func (s *stream) state() string {
	finSent := s.highest > s.end()
	switch {
	case s.reset || s.closed() && !s.closedFirst:
		return "CLOSED"
	case s.closed():
		return "TIME-WAIT"
	case s.expected == 0:
		return "SYN-SENT"
	case s.acked == 0:
		return "SYN-RECEIVED"
	case !finSent && s.peerClosed:
		return "CLOSE-WAIT"
	case !finSent:
		return "ESTABLISHED"
	case s.finAcked():
		return "FIN-WAIT-2"
	case !s.peerClosed:
		return "FIN-WAIT-1"
	case s.closedFirst:
		return "CLOSING"
	}
	return "LAST-ACK"
}
