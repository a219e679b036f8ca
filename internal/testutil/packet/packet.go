// Package packet encodes and decodes packets of memcached's binary protocol for tests. It shares
// no code with the server's implementation, and can produce malformed requests.
package packet

import (
	"encoding/binary"
	"fmt"
	"io"
)

// The opcodes. Q marks a quiet form.
const (
	Get, Set, Add, Replace, Delete, Incr, Decr, Quit, Flush = 0x00, 0x01, 0x02, 0x03, 0x04, 0x05, 0x06, 0x07, 0x08
	GetQ, Noop, Version, GetK, GetKQ, Append, Prepend, Stat = 0x09, 0x0a, 0x0b, 0x0c, 0x0d, 0x0e, 0x0f, 0x10
	SetQ, AddQ, ReplaceQ, DeleteQ, IncrQ, DecrQ, QuitQ      = 0x11, 0x12, 0x13, 0x14, 0x15, 0x16, 0x17
	FlushQ, AppendQ, PrependQ, Verbosity, Touch, Gat, GatQ  = 0x18, 0x19, 0x1a, 0x1b, 0x1c, 0x1d, 0x1e
	SASLList, SASLAuth, SASLStep, GatK, GatKQ               = 0x20, 0x21, 0x22, 0x23, 0x24

	Pooled = 0xe0 // only WeensyDB has it
)

// A Packet is a request or a reply.
type Packet struct {
	Op                 byte
	Status             uint16
	Opaque             uint32
	CAS                uint64
	Extras, Key, Value string
}

// Words returns extras that consist of 32-bit numbers.
func Words(words ...uint32) string {
	b, _ := binary.Append(nil, binary.BigEndian, words)
	return string(b)
}

// Counter returns the extras of incr and decr.
func Counter(delta, initial uint64, expiry uint32) string {
	b, _ := binary.Append(nil, binary.BigEndian, []uint64{delta, initial})
	return string(b) + Words(expiry)
}

// Header returns a request header with arbitrary lengths.
func Header(op byte, extras, key, body uint32) string {
	return Words(0x80<<24|uint32(op)<<16|key, extras<<24, body, 0, 0, 0)
}

// Requests returns the encoding of the packets as requests.
func Requests(packets ...Packet) string { return encode(0x80, packets) }

// Replies returns the encoding of the packets as replies.
func Replies(packets ...Packet) string { return encode(0x81, packets) }

func encode(magic uint32, packets []Packet) string {
	var b []byte
	for _, p := range packets {
		body := p.Extras + p.Key + p.Value
		b = append(b, Words(magic<<24|uint32(p.Op)<<16|uint32(len(p.Key)), uint32(len(p.Extras))<<24|uint32(p.Status),
			uint32(len(body)), p.Opaque, uint32(p.CAS>>32), uint32(p.CAS))...)
		b = append(b, body...)
	}
	return string(b)
}

// ReadReply reads one reply. It returns io.EOF if r ends before its first byte.
func ReadReply(r io.Reader) (Packet, error) {
	var h struct {
		Magic, Op    byte
		Key          uint16
		Extras, Type byte
		Status       uint16
		Body, Opaque uint32
		CAS          uint64
	}
	if err := binary.Read(r, binary.BigEndian, &h); err != nil {
		return Packet{}, err
	}
	value := uint32(h.Extras) + uint32(h.Key)
	if h.Magic != 0x81 || h.Type != 0 || value > h.Body || h.Body > 64<<20 {
		return Packet{}, fmt.Errorf("invalid reply header %+v", h)
	}
	body := make([]byte, h.Body)
	if _, err := io.ReadFull(r, body); err != nil {
		return Packet{}, fmt.Errorf("incomplete reply %+v: %v", h, err)
	}
	return Packet{h.Op, h.Status, h.Opaque, h.CAS, string(body[:h.Extras]), string(body[h.Extras:value]), string(body[value:])}, nil
}

// ReadReplies reads replies until r ends.
func ReadReplies(r io.Reader) (all []Packet, err error) {
	for {
		p, err := ReadReply(r)
		if err == io.EOF {
			return all, nil
		} else if err != nil {
			return all, err
		}
		all = append(all, p)
	}
}

// String describes p, with a long key or value shortened.
func (p Packet) String() string {
	return fmt.Sprintf("{op %#x status %#x opaque %d cas %d extras %x key %.40q value %.60q (%d bytes)}",
		p.Op, p.Status, p.Opaque, p.CAS, p.Extras, p.Key, p.Value, len(p.Value))
}
