package network

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"weensydb/machine"
)

// The commands of a Host.
type (
	// Datagram sends one UDP datagram.
	Datagram struct {
		To       Endpoint
		Data     string
		FromPort uint16 // 0: a dynamic port
		TTL      byte   // 0: the default
	}
	// Connect opens a stream.
	Connect struct{ To Endpoint }
	// Write appends data to the stream to a peer.
	Write struct {
		To   Endpoint
		Data string
	}
	// Close ends the stream to a peer after the data that was written.
	Close struct{ To Endpoint }
)

// The notices of a Host, besides Dropped.
type (
	// Received delivers a datagram, or the next bytes of a stream.
	Received struct {
		From Endpoint
		Data string
	}
	// EndOfStream follows the last bytes from a peer.
	EndOfStream struct{ From Endpoint }
	// Closed says that both directions of a stream are complete and acknowledged.
	Closed struct{}
	// Ignored says that a frame for another host has arrived.
	Ignored struct{ To MAC }
)

// String returns the label in a trace.
func (d Datagram) String() string { return "send " + quote(d.Data) + " to " + d.To.String() }

// String returns the label in a trace.
func (c Connect) String() string { return "connect to " + c.To.String() }

// String returns the label in a trace.
func (w Write) String() string { return "write " + quote(w.Data) }

// String returns the label in a trace.
func (Close) String() string { return "close" }

// String returns the label in a trace.
func (r Received) String() string { return "delivers " + quote(r.Data) }

// String returns the label in a trace.
func (EndOfStream) String() string { return "end of stream" }

// String returns the label in a trace.
func (Closed) String() string { return "connection closed" }

// String returns the label in a trace.
func (i Ignored) String() string { return "ignores a frame for MAC " + i.To.String() }

func quote(data string) string {
	const maxShown = 80
	if len(data) > maxShown {
		return strconv.Itoa(len(data)) + " bytes"
	}
	return strconv.QuoteToASCII(data)
}

func (d Datagram) packet() Packet {
	return Packet{Kind: KindDatagram, From: Endpoint{Port: cmp.Or(d.FromPort, clientPort)}, To: d.To, TTL: d.TTL, Data: d.Data}
}

// Host is an end system with datagrams and streams.
type Host struct {
	Interface
	Listen      uint16        // the port on which it accepts streams; 0: none
	SegmentSize int           // the maximum data in a segment, in bytes
	Timeout     time.Duration // before the first retransmission

	SkipChecksums    bool // a bug: it does not verify checksums
	AdditiveDecrease bool // a bug: see congestion.decrease

	streams []stream
}

// Step implements machine.Machine.
func (h *Host) Step(e machine.Event) (out machine.Effects) {
	var s *stream
	switch c := e.Cmd.(type) {
	case Datagram:
		h.send(c.packet(), &out)
	case Connect:
		s = h.open(clientPort, c.To, e.Rand)
	case Write:
		if s = h.find(c.To); s != nil && !s.closing {
			s.written += c.Data
		}
	case Close:
		if s = h.find(c.To); s != nil && !s.closing {
			s.closing, s.closedFirst = true, !s.peerClosed
		}
	}
	for i := range h.streams {
		if e.Timer == h.streams[i].timer {
			s = &h.streams[i]
			s.expire()
		}
	}
	if p, ok := arrived(e); ok {
		s = h.receive(p, e.Rand, &out)
	}
	if s != nil {
		s.flush(h, &out)
	}
	return out
}

// receive passes a packet up the layers, and returns its stream, if it has one.
func (h *Host) receive(p Packet, random uint64, out *machine.Effects) *stream {
	s := h.find(p.From)
	switch {
	case p.ToMAC != h.Addr.MAC():
		notify(out, Ignored{p.ToMAC})
	case p.To.Addr != h.Addr:
		notify(out, Dropped("it is for "+p.To.Addr.String()))
	case !h.SkipChecksums && !p.intact():
		notify(out, Dropped("wrong checksum"))
	case p.Kind == KindDatagram:
		notify(out, Received{p.From, p.Data})
	case s != nil:
		s.receive(h, p, out)
		return s
	case p.Kind == KindSyn && p.To.Port == h.Listen:
		s = h.open(h.Listen, p.From, random)
		s.synchronize(p)
		return s
	case p.Flags()&FlagAck != 0: // of a stream that a restart has erased
		h.send(Packet{Kind: KindReset, From: p.To, To: p.From, Seq: p.Ack}, out)
	}
	return nil
}

// Established reports whether the host has a stream that is open in both directions.
func (h *Host) Established() bool {
	return slices.ContainsFunc(h.streams, func(s stream) bool { return s.state() == "ESTABLISHED" })
}

func (h *Host) find(peer Endpoint) *stream {
	if i := slices.IndexFunc(h.streams, func(s stream) bool { return s.peer == peer }); i >= 0 {
		return &h.streams[i]
	}
	return nil
}

func (h *Host) open(port uint16, peer Endpoint, random uint64) *stream {
	h.streams = append(h.streams, stream{
		port: port, peer: peer, timer: "retransmit to " + peer.String(),
		sendBase:   uint32(1+random%99) * 10000, // round, so that offsets are easy to read
		congestion: congestion{window: oneSegment, additive: h.AdditiveDecrease},
	})
	return &h.streams[len(h.streams)-1]
}

// State implements machine.Machine. A client shows its stream in full, and a server has a line for each.
func (h *Host) State() any {
	if h.Listen == 0 && len(h.streams) == 1 {
		s := &h.streams[0]
		return struct {
			Address         string  `json:"address"`
			State           string  `json:"state"`
			Window          float64 `json:"cwnd"`
			Threshold       float64 `json:"ssthresh,omitempty"`
			Unacknowledged  int     `json:"unacknowledged"`
			Retransmissions int     `json:"retransmissions"`
		}{h.Addr.String(), s.state(), float64(s.congestion.window) / oneSegment, float64(s.congestion.threshold) / oneSegment, s.highest - s.acked, s.retransmissions}
	}
	state := map[string]string{"address": h.Addr.String()}
	for i := range h.streams {
		s := &h.streams[i]
		line := s.state()
		if len(s.early) > 0 {
			line += ", " + strconv.Itoa(len(s.early)) + " out of order"
		}
		state["peer "+s.peer.String()] = line
	}
	return state
}

// Clone implements machine.Machine.
func (h *Host) Clone() machine.Machine {
	clone := *h
	clone.streams = slices.Clone(h.streams)
	for i := range clone.streams {
		clone.streams[i].early = slices.Clone(h.streams[i].early)
	}
	return &clone
}
