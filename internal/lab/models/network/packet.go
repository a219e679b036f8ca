package network

import (
	"strconv"
	"strings"

	"weensydb/machine"
)

// The kinds of packets. KindDatagram is UDP, and the others are TCP.
const (
	KindDatagram = "DATAGRAM"
	KindSyn      = "SYN"
	KindSynAck   = "SYN-ACK"
	KindAck      = "ACK"
	KindData     = "DATA"
	KindFin      = "FIN"
	KindReset    = "RST"
)

// Packet is an Ethernet frame that contains an IPv4 packet with a UDP datagram or a TCP segment.
// In a message, its header fields are written as text, so that a trace is readable.
type Packet struct {
	FromMAC, ToMAC MAC

	From, To Endpoint
	TTL      byte
	Marked   bool // by a congested link: ECN's "congestion experienced"

	Kind     string
	Seq, Ack uint32
	Echo     bool // acknowledges a marked packet: ECN-Echo
	Checksum uint16
	Data     string
}

// sendTo adds the packet to the messages of a step.
func (p Packet) sendTo(node machine.NodeID, out *machine.Effects) {
	out.Send = append(out.Send, machine.Msg{To: node, Kind: p.Kind, Body: p.body()})
}

func (p Packet) body() []byte {
	b := make([]byte, 0, 128)
	if p.Kind != KindDatagram {
		b = strconv.AppendUint(append(b, "seq "...), uint64(p.Seq), 10)
		b = append(strconv.AppendUint(append(b, " ack "...), uint64(p.Ack), 10), ' ')
	}
	if p.Data != "" {
		b = append(strconv.AppendQuoteToASCII(append(b, "data "...), p.Data), ' ')
	}
	if p.Marked {
		b = append(b, "ecn marked "...)
	}
	if p.Echo {
		b = append(b, "ecn echo "...)
	}
	b = p.From.appendTo(append(b, "from "...))
	b = p.To.appendTo(append(b, " to "...))
	b = strconv.AppendUint(append(b, " ttl "...), uint64(p.TTL), 10)
	b = strconv.AppendUint(append(b, " sum "...), uint64(p.Checksum), 16)
	return append(b, " mac "+p.FromMAC.String()+">"+p.ToMAC.String()...)
}

// Parse returns the packet in a message of this kind, if there is one.
func Parse(kind, body string) (p Packet, ok bool) {
	p.Kind, ok = kind, kind == KindDatagram || tcpFlags(kind) != 0
	number := func(text string, base, bits int) uint64 {
		n, err := strconv.ParseUint(text, base, bits)
		ok = ok && err == nil
		return n
	}
	for ok && body != "" {
		name, rest, _ := strings.Cut(body, " ")
		value, _, _ := strings.Cut(rest, " ")
		switch name {
		case "seq":
			p.Seq = uint32(number(value, 10, 32))
		case "ack":
			p.Ack = uint32(number(value, 10, 32))
		case "data":
			var err error
			value, _ = strconv.QuotedPrefix(rest)
			p.Data, err = strconv.Unquote(value)
			ok = err == nil
		case "ecn":
			p.Marked, p.Echo = p.Marked || value == "marked", p.Echo || value == "echo"
		case "from":
			p.From, ok = parseEndpoint(value)
		case "to":
			p.To, ok = parseEndpoint(value)
		case "ttl":
			p.TTL = byte(number(value, 10, 8))
		case "sum":
			p.Checksum = uint16(number(value, 16, 16))
		case "mac": // the last field
			from, to, _ := strings.Cut(rest, ">")
			p.FromMAC, p.ToMAC = MAC(number(from, 16, 8)), MAC(number(to, 16, 8))
			return p, ok
		default:
			ok = false
		}
		body = strings.TrimPrefix(rest[len(value):], " ")
	}
	return p, false
}

// arrived returns the packet of an event, if it has one.
func arrived(e machine.Event) (Packet, bool) {
	if e.Msg == nil {
		return Packet{}, false
	}
	return Parse(e.Msg.Kind, string(e.Msg.Body))
}

// Dropped is the notice that a node has discarded a packet, with the reason.
type Dropped string

// String returns the label in a trace.
func (d Dropped) String() string { return "drops a packet: " + string(d) }

func notify(out *machine.Effects, what any) { out.Notify = append(out.Notify, what) }
