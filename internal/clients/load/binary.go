package load

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"

	"weensydb/internal/clients/handshake"
)

// The parts of memcached's binary protocol that a load needs.
const (
	headerSize   = 24
	requestMagic = 0x80
	replyMagic   = 0x81

	opGet  = 0x00
	opSet  = 0x01
	opSASL = 0x21

	statusNotFound = 0x01
	statusAuth     = 0x20
	statusUnknown  = 0x81
)

// appendHeader appends a request header, and extras that are all zero.
func appendHeader(b []byte, opcode byte, extras int, r *request) []byte {
	b = append(b, requestMagic, opcode)
	b = binary.BigEndian.AppendUint16(b, uint16(r.keySize))
	b = append(b, byte(extras), 0, 0, 0)
	body := extras + r.keySize
	if opcode != opGet {
		body += r.valueSize
	}
	b = binary.BigEndian.AppendUint32(b, uint32(body))
	b = binary.BigEndian.AppendUint32(b, uint32(r.key)) // the opaque, which the reply repeats
	return append(b, make([]byte, 8+extras)...)
}

// answerFrame handles the reply at the start of in, up to its value, and returns how many
// bytes it has used: 0 if more must arrive first.
func (w *worker) answerFrame(c *conn, in []byte) (int, error) {
	if in[0] != replyMagic {
		return 0, fmt.Errorf("%w: the binary protocol (it answered %.100q)", ErrUnsupported, in)
	}
	if len(in) < headerSize {
		return 0, nil
	}
	status, body := binary.BigEndian.Uint16(in[6:]), int64(binary.BigEndian.Uint32(in[8:]))
	before := int64(in[4]) + int64(binary.BigEndian.Uint16(in[2:])) // extras and key
	if c.idle() || binary.BigEndian.Uint32(in[12:]) != uint32(c.awaited[c.next].key) {
		return 0, fmt.Errorf("the server sent an unsolicited reply: % x", in[:headerSize])
	}
	a := &c.awaited[c.next]
	hit := status == 0 && a.reply == value
	used := body
	if hit {
		used = before
	}
	if before > body || used > maxLine || body-used > maxValueSize {
		return 0, fmt.Errorf("the server sent invalid lengths: % x", in[:headerSize])
	}
	if int64(len(in)) < headerSize+used {
		return 0, nil
	}
	switch {
	case hit:
		w.expectValue(c, int(body-before))
	case status == 0:
		w.got(c)
	case status == statusNotFound && a.reply == value:
		w.tally.misses++
		w.got(c)
	default:
		w.fail(c, fmt.Sprintf("status 0x%02x %q", status, in[headerSize+before:headerSize+body]))
		w.got(c)
	}
	return headerSize + int(used), nil
}

// logInSASL logs in with SASL PLAIN.
func logInSASL(conn net.Conn, user, password string) error {
	const mechanism = "PLAIN"
	token := "\x00" + user + "\x00" + password
	login := appendHeader(nil, opSASL, 0, &request{keySize: len(mechanism), valueSize: len(token)})
	conn.Write(append(login, mechanism+token...)) // a server that has already closed may have said why
	var header [headerSize]byte
	if _, err := io.ReadFull(conn, header[:]); err != nil {
		return handshake.Classify(err)
	}
	switch status := binary.BigEndian.Uint16(header[6:]); {
	case header[0] != replyMagic:
		return fmt.Errorf("%w: the binary protocol", ErrUnsupported)
	case status == statusAuth:
		return handshake.ErrRejected
	case status == statusUnknown:
		return handshake.ErrNoUsers
	case status != 0:
		return fmt.Errorf("the server answered the login with status 0x%02x", status)
	}
	_, err := io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(header[8:])))
	return err
}
