package proxy

import "encoding/binary"

// The parts of the binary protocol that a relay needs. Package wire draws the header.
const (
	headerSize   = 24
	requestMagic = 0x80

	opNoop     = 0x0a
	opStat     = 0x10
	opSASLAuth = 0x21
	opPooled   = 0xe0
	opStamps   = 0xe1
	opIdentity = 0xe2

	statusNotFound    = 0x01
	statusAuthError   = 0x20
	statusUnknown     = 0x81
	statusNoMemory    = 0x82
	statusServerError = 0x84 // and above
)

// keyedGets are the opcodes of the gets that libmemcached sends.
var keyedGets = []byte{0x0c, 0x23}

// loudOpcode returns the opcode with the same effect that always has a reply, and whether that is another.
func loudOpcode(opcode byte) (loud byte, quiet bool) {
	switch {
	case opcode == 0x09: // getq
		return 0x00, true
	case opcode == 0x0d, opcode == 0x1e, opcode == 0x24: // getkq, gatq, gatkq
		return opcode - 1, true
	case opcode >= 0x11 && opcode <= 0x18: // setq to flushq
		return opcode - 0x10, true
	case opcode == 0x19, opcode == 0x1a: // appendq, prependq
		return opcode - 0x0b, true
	}
	return opcode, false
}

// newPacket returns a binary request.
func newPacket(opcode byte, extras []byte, key, value string) []byte {
	p := make([]byte, headerSize)
	p[0], p[1], p[4] = requestMagic, opcode, byte(len(extras))
	binary.BigEndian.PutUint16(p[2:], uint16(len(key)))
	binary.BigEndian.PutUint32(p[8:], uint32(len(extras)+len(key)+len(value)))
	p = append(p, extras...)
	p = append(p, key...)
	return append(p, value...)
}
