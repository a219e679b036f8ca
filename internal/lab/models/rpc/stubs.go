package rpc

import (
	"encoding/binary"
	"encoding/json"
	"strconv"
	"strings"

	"weensydb/machine"
)

// The nodes of a call through stubs. The first two are on one machine, and the others on another.
//
//	caller --CALL--> client-stub --REQUEST--> server-stub --CALL--> callee
//	       <-RETURN-             <---REPLY---             <-RETURN-
const (
	CallerNode     machine.NodeID = "caller"
	ClientStubNode machine.NodeID = "client-stub"
	ServerStubNode machine.NodeID = "server-stub"
	CalleeNode     machine.NodeID = "callee"
)

// ByteOrder is the order in which a machine stores the two bytes of a 16-bit number.
type ByteOrder string

// The byte orders. The canonical form is big-endian, as in the Internet protocols.
const (
	LittleEndian ByteOrder = "little-endian"
	BigEndian    ByteOrder = "big-endian"
	Canonical              = BigEndian
)

// marshal turns numbers into bytes.
func marshal(numbers []uint16, order ByteOrder) (packet []byte) {
	for _, n := range numbers {
		high, low := byte(n>>8), byte(n)
		if order == BigEndian {
			packet = append(packet, high, low)
		} else {
			packet = append(packet, low, high)
		}
	}
	return packet
}

// unmarshal turns bytes into numbers. It needs the order that marshal used.
func unmarshal(packet []byte, order ByteOrder) (numbers []uint16) {
	for ; len(packet) >= 2; packet = packet[2:] {
		if order == BigEndian {
			numbers = append(numbers, binary.BigEndian.Uint16(packet))
		} else {
			numbers = append(numbers, binary.LittleEndian.Uint16(packet))
		}
	}
	return numbers
}

// Stub stands in for the callee on the client's machine, or for the caller on the server's.
type Stub struct {
	Order ByteOrder `json:"byte order"` // of its machine
	Wire  ByteOrder `json:"-"`          // of its packets: Canonical, or by mistake Order

	Values []uint16 `json:"values,omitempty"` // the latest arguments or result
	Memory string   `json:"memory,omitempty"` // how this machine stores them
	Packet string   `json:"packet,omitempty"` // how they cross the network
}

// Step converts between local calls, which pass values, and packets, which carry bytes.
func (s *Stub) Step(e machine.Event) (out machine.Effects) {
	if e.Msg == nil {
		return out
	}
	switch e.Msg.Kind {
	case "CALL": // the client stub marshals the arguments
		s.Values = valuesOf(e.Msg)
		sendPacket(&out, ServerStubNode, "REQUEST", marshal(s.Values, s.Wire))
	case "REQUEST": // the server stub unmarshals them
		s.Values = unmarshal(e.Msg.Body, s.Wire)
		pass(&out, CalleeNode, "CALL", s.Values...)
	case "RETURN": // the server stub marshals the result
		s.Values = valuesOf(e.Msg)
		sendPacket(&out, ClientStubNode, "REPLY", marshal(s.Values, s.Wire))
	case "REPLY": // the client stub unmarshals it
		s.Values = unmarshal(e.Msg.Body, s.Wire)
		pass(&out, CallerNode, "RETURN", s.Values...)
	}
	s.Memory, s.Packet = hex(marshal(s.Values, s.Order)), hex(marshal(s.Values, s.Wire))
	return out
}

// State implements machine.Machine.
func (s *Stub) State() any { return *s }

// Clone implements machine.Machine. Values is replaced, but never modified.
func (s *Stub) Clone() machine.Machine { return new(*s) }

func sendPacket(out *machine.Effects, to machine.NodeID, kind string, packet []byte) {
	out.Send = append(out.Send, machine.Msg{To: to, Kind: kind, Body: packet})
}

// pass hands values to another procedure on the same machine.
func pass(out *machine.Effects, to machine.NodeID, kind string, values ...uint16) {
	encoded, _ := json.Marshal(values) // numbers cannot fail
	sendPacket(out, to, kind, encoded)
}

func valuesOf(m *machine.Msg) (values []uint16) {
	json.Unmarshal(m.Body, &values) // written by pass
	return values
}

// hex writes the two bytes of each number, as in "00 07 | 01 02".
func hex(packet []byte) string {
	digits := func(b byte) string { return strconv.FormatUint(0x100|uint64(b), 16)[1:] }
	var pairs []string
	for ; len(packet) >= 2; packet = packet[2:] {
		pairs = append(pairs, digits(packet[0])+" "+digits(packet[1]))
	}
	return strings.Join(pairs, " | ")
}

// DescribeStubMessage returns what a trace shows of a body: the values of a local call, or the bytes of a packet.
func DescribeStubMessage(body []byte) string {
	var values []uint16
	if json.Unmarshal(body, &values) != nil {
		return hex(body)
	}
	return list(values)
}

func list(values []uint16) string {
	words := make([]string, len(values))
	for i, v := range values {
		words[i] = strconv.Itoa(int(v))
	}
	return "(" + strings.Join(words, ", ") + ")"
}
