package httpapi

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"unsafe"

	"google.golang.org/protobuf/proto"

	"weensydb/internal/testutil"
)

// From RFC 9113, sections 3.4, 4.1 and 6.
const (
	preface         = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	frameHeaderSize = 9

	dataFrame, headersFrame, settingsFrame = 0x0, 0x1, 0x4
	goAwayFrame                            = 0x7
	endStreamFlag                          = 0x1
)

type frameHeader struct {
	length      int
	kind, flags byte
}

func parseFrameHeader(b []byte) frameHeader {
	return frameHeader{int(binary.BigEndian.Uint32(b) >> 8), b[3], b[4]}
}

func frame(kind, flags byte, stream int, payload string) string {
	b := append(binary.BigEndian.AppendUint32(nil, uint32(len(payload)))[1:], kind, flags)
	return string(binary.BigEndian.AppendUint32(b, uint32(stream))) + payload
}

// hello begins an HTTP/2 connection whose streams have a flow-control window of this size.
func hello(window uint32) string {
	return preface + frame(settingsFrame, 0, 0, "\x00\x04"+string(binary.BigEndian.AppendUint32(nil, window))) + frame(settingsFrame, 1, 0, "")
}

// headers opens a stream. fields alternates names and values.
func headers(stream int, flags byte, method, path string, fields ...string) string {
	block, all := "", append([]string{":method", method, ":scheme", "http", ":authority", "localhost", ":path", path}, fields...)
	for i, s := range all {
		block += "\x00"[i%2:] + string(byte(len(s))) + s // a literal field begins with a zero
	}
	return frame(headersFrame, flags|0x4, stream, block)
}

// login is the Authorization header of the user "user".
var login = "Basic " + base64.StdEncoding.EncodeToString([]byte("user:secret"))

func callHeaders(stream int, procedure string) string {
	return headers(stream, 0, "POST", procedure, "content-type", "application/grpc", "authorization", login)
}

func envelope(size int) string { return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(size))) }

func callBody(stream int, m proto.Message) string {
	return frame(dataFrame, endStreamFlag, stream, envelope(proto.Size(m))+string(must(proto.Marshal(m))))
}

// streams joins the frames of n streams.
func streams(n int, f func(stream int) string) string {
	var all strings.Builder
	for i := range n {
		all.WriteString(f(2*i + 1))
	}
	return all.String()
}

// jsonHeader begins an HTTP/1 call.
func jsonHeader(procedure string, size int) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: localhost\r\nAuthorization: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", procedure, login, size)
}

// send opens a connection, and writes input in the background since the server may not read it all.
func send(t *testing.T, addr, input string) net.Conn {
	c := testutil.Dial(t, addr)
	go c.Write(unsafe.Slice(unsafe.StringData(input), len(input))) // a copy would count as memory of the server
	return c
}

// awaitFrame reads until a frame matches, and returns its payload.
func awaitFrame(t *testing.T, c net.Conn, match func(frameHeader) bool) string {
	t.Helper()
	for b := make([]byte, frameHeaderSize); ; {
		if _, err := io.ReadFull(c, b); err != nil {
			t.Fatalf("the frame did not arrive: %v", err)
		}
		h := parseFrameHeader(b)
		payload := make([]byte, h.length)
		if io.ReadFull(c, payload); match(h) {
			return string(payload)
		}
	}
}

func ofKind(kind byte) func(frameHeader) bool {
	return func(h frameHeader) bool { return h.kind == kind }
}

func endsStream(h frameHeader) bool { return h.kind <= headersFrame && h.flags&endStreamFlag != 0 }
