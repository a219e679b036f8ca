package wire

import (
	"encoding/binary"
	"strings"
)

// A Packet identifies a request of the binary protocol, and encodes the replies to it. The
// methods append nothing where a quiet request suppresses the reply.
type Packet struct {
	opcode byte
	opaque uint32
}

// PacketOf returns the request that reply answers. The reply must have a complete header.
func PacketOf(reply []byte) Packet {
	return Packet{opcode: reply[1], opaque: binary.BigEndian.Uint32(reply[12:])}
}

// The statuses of binary replies.
const (
	statusOK         = 0x00
	statusNotFound   = 0x01
	statusExists     = 0x02
	statusTooLarge   = 0x03
	statusInvalid    = 0x04
	statusNotStored  = 0x05
	statusNonNumeric = 0x06
	statusAuthError  = 0x20
	statusContinue   = 0x21
	statusUnknown    = 0x81
	statusNoMemory   = 0x82
	statusInternal   = 0x84
	statusTemporary  = 0x86
)

func (p Packet) is(t traits) bool { return binaryCommands[p.opcode].traits&t != 0 }

// QuietWrite reports whether the request is a write that has no reply if it succeeds.
func (p Packet) QuietWrite() bool {
	op := binaryCommands[p.opcode].op
	return p.is(quiet) && op != Get && op != Quit
}

// Numbered reports whether the client has set the request's opaque field.
func (p Packet) Numbered() bool { return p.opaque != 0 }

// appendHeader appends the header of a reply whose parts have the given lengths.
func (p Packet) appendHeader(dst []byte, status uint16, extras, key, value int, cas uint64) []byte {
	dst = binary.BigEndian.AppendUint64(dst, responseMagic<<56|uint64(p.opcode)<<48|uint64(key)<<32|uint64(extras)<<24|uint64(status))
	dst = binary.BigEndian.AppendUint64(dst, uint64(extras+key+value)<<32|uint64(p.opaque))
	return binary.BigEndian.AppendUint64(dst, cas)
}

func (p Packet) appendText(dst []byte, status uint16, text string) []byte {
	return append(p.appendHeader(dst, status, 0, 0, len(text), 0), text...)
}

// AppendOK appends a successful reply without a body.
func (p Packet) AppendOK(dst []byte, cas uint64) []byte {
	if p.is(quiet) {
		return dst
	}
	return p.appendHeader(dst, statusOK, 0, 0, 0, cas)
}

// AppendCounter appends the reply of incr and decr.
func (p Packet) AppendCounter(dst []byte, n, cas uint64) []byte {
	if p.is(quiet) {
		return dst
	}
	return binary.BigEndian.AppendUint64(p.appendHeader(dst, statusOK, 0, 0, 8, cas), n)
}

// AppendHit appends the reply of a get or a touch that found its key, up to the value of length bytes.
func (p Packet) AppendHit(dst, key []byte, flags uint32, cas uint64, length int) []byte {
	if !p.is(echoesKey) {
		key = nil
	}
	dst = p.appendHeader(dst, statusOK, 4, len(key), length, cas)
	return append(binary.BigEndian.AppendUint32(dst, flags), key...)
}

// AppendMiss appends the reply of a get that did not find its key.
func (p Packet) AppendMiss(dst, key []byte) []byte {
	switch {
	case p.is(quiet):
		return dst
	case p.is(echoesKey):
		return append(p.appendHeader(dst, statusNotFound, 0, len(key), 0, 0), key...)
	}
	return p.AppendLine(dst, "NOT_FOUND")
}

// AppendStat appends one statistic. An empty name would end the list.
func (p Packet) AppendStat(dst []byte, name, value string) []byte {
	return append(append(p.appendHeader(dst, statusOK, 0, len(name), len(value), 0), name...), value...)
}

// AppendLine appends the equivalent of a one-line reply of the text protocol. END ends a list
// of statistics.
func (p Packet) AppendLine(dst []byte, line string) []byte {
	if status, message := p.failure(line); status != statusOK {
		return p.appendText(dst, status, message)
	}
	switch {
	case p.opcode == opVersion:
		return p.appendText(dst, statusOK, strings.TrimPrefix(line, "VERSION "))
	case p.opcode == opSASLList, p.opcode == opStamps, p.opcode == opIdentity:
		return p.appendText(dst, statusOK, line)
	case p.opcode == opSASLAuth && line == "PLAIN":
		return p.appendText(dst, statusContinue, "")
	case p.opcode == opSASLAuth, p.opcode == opSASLStep:
		return p.appendText(dst, statusOK, "Authenticated")
	}
	return p.AppendOK(dst, 0)
}

// failure returns the status and the message for a line of the text protocol, or statusOK if it
// reports success. Where memcached has the same failure, the message is memcached's.
func (p Packet) failure(line string) (status uint16, message string) {
	switch op := binaryCommands[p.opcode].op; {
	case line == "NOT_STORED" && op == Add:
		line = "EXISTS"
	case line == "NOT_STORED" && op == Replace, line == ErrUnknown && op == Stats:
		line = "NOT_FOUND"
	}
	switch line {
	case "NOT_FOUND":
		return statusNotFound, "Not found"
	case "EXISTS":
		return statusExists, "Data exists for key."
	case "NOT_STORED":
		return statusNotStored, "Not stored."
	case ErrTooLarge:
		return statusTooLarge, "Too large."
	case ErrFormat:
		return statusInvalid, "Invalid arguments"
	case ErrNonNumeric:
		return statusNonNumeric, "Non-numeric server-side value for incr or decr"
	case ErrUnauthenticated, ErrAuthFailure, ErrNoFlush:
		return statusAuthError, "Auth failure."
	case ErrUnknown, ErrNoAuth, errLengths:
		return statusUnknown, "Unknown command"
	}
	kind, message, _ := strings.Cut(line, " ")
	switch {
	case line == ErrDenied, line == ErrNoDump:
		return statusAuthError, message
	case line == ErrNoMemory, line == ErrNoMemoryGet:
		return statusNoMemory, message
	case line == ErrHeld, line == ErrNoDisk, line == ErrManyLogins, line == ErrShard, line == ErrNoLeader, line == ErrNotLeader:
		return statusTemporary, message
	case line == ErrManyUserConns, line == ErrShardBusy, line == ErrOverloaded:
		return statusTemporary, message
	case kind == "CLIENT_ERROR":
		return statusInvalid, message
	case strings.Contains(kind, "ERROR"):
		return statusInternal, message
	}
	return statusOK, ""
}
