//go:build integration

package simulated

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"time"

	"weensydb/internal/testutil/packet"
)

// A diffProtocol encodes requests whose replies are equal in every run, because they show no CAS token.
type diffProtocol struct {
	name     string
	encode   func(verb, key, value string, quiet bool) string // of get, set, add, append, delete or incr
	readLine func(*bufio.Reader) (string, error)

	noop, noopReply string
}

var (
	diffText   = diffProtocol{"text", classicRequest, readTextLine, "mn\r\n", "MN"}
	diffMeta   = diffProtocol{"meta", metaRequest, readTextLine, "mn\r\n", "MN"}
	diffBinary = diffProtocol{
		"binary", packetRequest, readPacketLine, packet.Requests(packet.Packet{Op: packet.Noop}), "opcode 0xa status 0 ",
	}
	diffProtocols = []diffProtocol{diffText, diffMeta, diffBinary}
)

func classicRequest(verb, key, value string, quiet bool) string {
	option := choose(quiet, " noreply", "")
	switch verb {
	case "get":
		return "get " + key + "\r\n"
	case "delete":
		return "delete " + key + option + "\r\n"
	case "incr":
		return "incr " + key + " 1" + option + "\r\n"
	}
	return fmt.Sprintf("%s %s 0 0 %d%s\r\n%s\r\n", verb, key, len(value), option, value)
}

func metaRequest(verb, key, value string, quiet bool) string {
	option := choose(quiet, " q", "")
	switch verb {
	case "get":
		return "mg " + key + " v" + option + "\r\n"
	case "delete":
		return "md " + key + option + "\r\n"
	case "incr":
		return "ma " + key + option + "\r\n"
	}
	mode := map[string]string{"set": "S", "add": "E", "append": "A"}[verb]
	return fmt.Sprintf("ms %s %d M%s%s\r\n%s\r\n", key, len(value), mode, option, value)
}

func packetRequest(verb, key, value string, quiet bool) string {
	p := packet.Packet{Op: binaryOpcodes[verb][choose(quiet, 1, 0)], Key: key}
	switch verb {
	case "get":
		p.Op = choose[byte](quiet, packet.GetKQ, packet.Get)
	case "incr":
		p.Extras = string(incrementByOne)
	case "set", "add":
		p.Extras, p.Value = packet.Words(0, 0), value
	case "append":
		p.Value = value
	}
	return packet.Requests(p)
}

func readPacketLine(in *bufio.Reader) (string, error) {
	r, err := readBinaryReply(in)
	return fmt.Sprintf("opcode %#x status %d %s", r.opcode, r.status, r.value), err
}

// A diffConn is a connection in one protocol.
type diffConn struct {
	textConn
	diffProtocol
}

// write sends requests. A failure shows in the replies, or in the final state.
func (c diffConn) write(requests string) { io.WriteString(c.Conn, requests) }

// exchange sends requests and a no-op, and returns the replies.
func (c diffConn) exchange(requests string) ([]string, error) {
	c.write(requests + c.noop)
	return c.readReplies()
}

// readReplies returns the lines before the reply to a no-op. A checksum replaces a large value.
func (c diffConn) readReplies() (lines []string, _ error) {
	c.SetReadDeadline(time.Now().Add(longTimeout))
	for {
		line, err := c.readLine(c.replies)
		switch {
		case err != nil:
			return lines, err
		case line == c.noopReply:
			return lines, nil
		case len(line) > 10_000:
			line = fmt.Sprintf("%d bytes with the checksum %x", len(line), crc32.ChecksumIEEE([]byte(line)))
		}
		lines = append(lines, line)
	}
}

// A pacedReader reads so many bytes per second.
type pacedReader struct {
	conn net.Conn
	rate int
}

func (r pacedReader) Read(b []byte) (int, error) {
	n, err := r.conn.Read(b)
	time.Sleep(time.Duration(n) * time.Second / time.Duration(r.rate))
	return n, err
}
