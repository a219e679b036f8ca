package wire

import (
	"bytes"
	"encoding/binary"
	"math"
)

// A binary packet is a header, followed by extras, a key and a value. Numbers are big-endian.
//
//	0      1       2           4              5         6                 8            12      16   24
//	magic  opcode  key length  extras length  (unused)  status (replies)  body length  opaque  CAS
//
// The body length covers the extras, the key and the value.
const (
	headerLen     = 24
	requestMagic  = 0x80
	responseMagic = 0x81

	// maxBinaryBody is the longest body that is swallowed; a longer one closes the connection.
	maxBinaryBody = 1 << 30

	// noCreate is the expiry with which incr and decr leave a missing key missing.
	noCreate = math.MaxUint32
)

// The opcodes that need more than their entry in binaryCommands.
const (
	opNoop     = 0x0a
	opVersion  = 0x0b
	opStat     = 0x10
	opSASLList = 0x20
	opSASLAuth = 0x21
	opSASLStep = 0x22
	opPooled   = 0xe0 // "protocol pooled"; memcached does not have it
	opStamps   = 0xe1 // nor "protocol stamps"
	opIdentity = 0xe2 // nor "identity"
)

// errLengths is the error for a header whose extras and key are longer than its body. It has no
// text form: see Packet.failure.
const errLengths = "inconsistent lengths"

// A binaryCommand describes the requests with one opcode.
type binaryCommand struct {
	op     Op // Nothing for an unknown opcode
	extras uint8
	traits traits
}

type traits uint8

const (
	hasKey traits = 1 << iota
	hasValue
	optionalKey
	optionalExtras
	quiet     // no reply to a miss of a Get, or to the success of any other request
	echoesKey // the reply repeats the key
)

var binaryCommands = [256]binaryCommand{
	0x00: {Get, 0, hasKey},
	0x09: {Get, 0, hasKey | quiet},
	0x0c: {Get, 0, hasKey | echoesKey},
	0x0d: {Get, 0, hasKey | echoesKey | quiet},
	0x1d: {Get, 4, hasKey}, // gat
	0x1e: {Get, 4, hasKey | quiet},
	0x23: {Get, 4, hasKey | echoesKey},
	0x24: {Get, 4, hasKey | echoesKey | quiet},
	0x01: {Set, 8, hasKey | hasValue},
	0x11: {Set, 8, hasKey | hasValue | quiet},
	0x02: {Add, 8, hasKey | hasValue},
	0x12: {Add, 8, hasKey | hasValue | quiet},
	0x03: {Replace, 8, hasKey | hasValue},
	0x13: {Replace, 8, hasKey | hasValue | quiet},
	0x0e: {Append, 0, hasKey | hasValue},
	0x19: {Append, 0, hasKey | hasValue | quiet},
	0x0f: {Prepend, 0, hasKey | hasValue},
	0x1a: {Prepend, 0, hasKey | hasValue | quiet},
	0x04: {Delete, 0, hasKey},
	0x14: {Delete, 0, hasKey | quiet},
	0x05: {Incr, 20, hasKey},
	0x15: {Incr, 20, hasKey | quiet},
	0x06: {Decr, 20, hasKey},
	0x16: {Decr, 20, hasKey | quiet},
	0x1c: {Touch, 4, hasKey},
	0x08: {FlushAll, 4, optionalExtras},
	0x18: {FlushAll, 4, optionalExtras | quiet},
	0x07: {Quit, 0, 0},
	0x17: {Quit, 0, quiet},
	0x1b: {Verbosity, 4, 0},

	opNoop:     {MetaNoop, 0, 0},
	opVersion:  {Version, 0, 0},
	opStat:     {Stats, 0, optionalKey},
	opSASLList: {Mechanisms, 0, 0},
	opSASLAuth: {Auth, 0, hasKey | hasValue},
	opSASLStep: {Auth, 0, hasKey | hasValue},
	opPooled:   {Protocol, 4, 0},
	opStamps:   {Stamps, 0, 0},
	opIdentity: {Identity, 0, 0},
}

// accepts reports whether a request for c may have parts of these lengths.
func (c binaryCommand) accepts(extras, key, value uint32) bool {
	return (extras == uint32(c.extras) || extras == 0 && c.traits&optionalExtras != 0) &&
		((key > 0) == (c.traits&hasKey != 0) || c.traits&optionalKey != 0) &&
		(value == 0 || c.traits&hasValue != 0)
}

// nextPacket is Next for the binary protocol. The header, the extras and the key take the place
// of the line. All lengths are checked before anything beyond the header is awaited.
func (p *Parser) nextPacket(in []byte, r *Request) (n int, ok bool) {
	if in[0] != requestMagic {
		return p.hangup(r, len(in), "a binary request has a bad magic byte")
	}
	if len(in) < headerLen {
		return p.awaitHead(in, r, headerLen)
	}
	r.reset()
	p.Packet = Packet{opcode: in[1], opaque: binary.BigEndian.Uint32(in[12:])}
	c := binaryCommands[in[1]]
	key, extras, body := uint32(binary.BigEndian.Uint16(in[2:])), uint32(in[4]), binary.BigEndian.Uint32(in[8:])
	value := body - extras - key
	switch {
	case extras+key > body:
		return p.malformed(r, len(in), errLengths)
	case key > MaxKeyLen || body > maxBinaryBody:
		return p.malformed(r, len(in), ErrFormat)
	case c.op == Nothing:
		r.fail(ErrUnknown)
		p.scanned, p.shed, p.swallow = 0, false, uint64(body)
		return headerLen, true
	case !c.accepts(extras, key, value), c.op == Auth && value > MaxLine:
		return p.malformed(r, len(in), ErrFormat)
	}
	head := int(headerLen + extras + key)
	if len(in) < head {
		return p.awaitHead(in, r, head)
	}
	r.Op, r.Key = c.op, in[headerLen+extras:head]
	r.Compare = binary.BigEndian.Uint64(in[16:])
	r.parseExtras(in[headerLen : headerLen+extras])
	p.line = head
	p.announce(r, uint64(value))
	if n, ok = p.finish(in, r); ok && r.Op == Auth {
		r.parseSASL(in[1])
	}
	return n, ok
}

// awaitHead waits until in has need bytes, none of which belong to the value.
func (p *Parser) awaitHead(in []byte, r *Request, need int) (n int, ok bool) {
	if p.shed {
		return p.hangup(r, len(in), "no memory for a binary request")
	}
	p.scanned = need - 1
	return 0, false
}

// malformed answers a request after which the next one cannot be found, and ends the connection.
func (p *Parser) malformed(r *Request, n int, err string) (int, bool) {
	r.fail(err)
	p.doomed = true
	return n, true
}

// parseExtras completes r from extras, which have the length that its command requires.
func (r *Request) parseExtras(extras []byte) {
	switch r.Op {
	case Get, Touch, FlushAll:
		if len(extras) > 0 {
			r.Touch, r.Exptime = r.Op == Get, int64(binary.BigEndian.Uint32(extras))
		}
	case Set, Add, Replace:
		r.Flags, r.Exptime = binary.BigEndian.Uint32(extras), int64(binary.BigEndian.Uint32(extras[4:]))
		if r.Compare != 0 {
			r.Op = CAS
		}
	case Incr, Decr:
		r.Delta = binary.BigEndian.Uint64(extras)
		if exptime := binary.BigEndian.Uint32(extras[16:]); exptime != noCreate {
			m := &r.Meta
			m.used, m.Vivify, m.Initial, m.VivifyTTL = true, true, binary.BigEndian.Uint64(extras[8:]), int64(exptime)
		}
	case Protocol:
		r.Delta, r.Exptime = uint64(Binary), int64(binary.BigEndian.Uint32(extras))
	case Stats:
		r.Arg, r.Keys = nextToken(r.Key)
		r.Key = nil
	}
}

// parseSASL turns a mechanism (Key) and its message (Value) into a user and a password. A PLAIN
// message (RFC 4616) is an optional identity to act as, the user and the password, separated by
// NUL. Any other message, or another user's identity, yields empty credentials, which match no user,
// and Err says why.
func (r *Request) parseSASL(opcode byte) {
	mechanism, plain, message := r.Key, string(r.Key) == "PLAIN", r.Value
	r.Key, r.Value = nil, nil
	if plain && len(message) == 0 && opcode == opSASLAuth {
		r.Op = Mechanisms // the client waits for an empty challenge, and then sends a step
		return
	}
	identity, rest, _ := bytes.Cut(message, []byte{0})
	user, password, _ := bytes.Cut(rest, []byte{0})
	switch {
	case !plain:
		r.Err = "the SASL mechanism " + mechanismName(mechanism) + " is not supported: configure the client to use PLAIN"
	case len(user) == 0 || len(password) == 0:
		r.Err = "the SASL PLAIN message has no user or no password"
	case len(identity) > 0 && !bytes.Equal(identity, user):
		r.Err = "the SASL PLAIN message asks to act as another user"
	default:
		r.Key, r.Value = user, password
	}
}

// mechanismName returns name if it has the form of RFC 4422. Anything else may be a secret.
func mechanismName(name []byte) string {
	if len(name) > 20 || len(bytes.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_")) > 0 {
		return "(invalid name)"
	}
	return string(name)
}
