package httpapi

import (
	"encoding/binary"
	"io"
	"net/http"
	"strings"
)

// The ends of a stream whose leader was lost, in the protocols that send them as a last message.
// They have no api.Failure, so the outcome counts as unknown.
const (
	lostMessage = "outcome unknown: the connection to the leader was lost"
	lostConnect = `{"error":{"code":"unavailable","message":"` + lostMessage + `"}}`
	lostWeb     = "grpc-status: 14\r\ngrpc-message: " + lostMessage + "\r\n"

	connectEndFlag, webEndFlag = 0x02, 0x80
)

// endCleanly makes a forwarded stream end with the code unavailable, which clients retry, if the
// leader is lost between two messages. The proxy alone would reset the stream.
func endCleanly(r *http.Response) error {
	if kind := r.Header.Get("Content-Type"); strings.HasPrefix(kind, "application/grpc") || strings.HasPrefix(kind, "application/connect+") {
		r.Body = &messageStream{ReadCloser: r.Body, response: r}
	}
	return nil
}

// A messageStream follows the messages of a body. Each has a flag byte and a length of 4 bytes.
type messageStream struct {
	io.ReadCloser
	response *http.Response

	prefix []byte // of the next message, as far as it has arrived
	left   int64  // bytes of the current message
	ended  bool   // the last message has begun
	end    io.Reader
}

func (s *messageStream) Read(p []byte) (int, error) {
	if s.end != nil {
		return s.end.Read(p)
	}
	n, err := s.ReadCloser.Read(p)
	for rest := p[:n]; len(rest) > 0; {
		if s.left > 0 {
			skip := min(s.left, int64(len(rest)))
			s.left, rest = s.left-skip, rest[skip:]
			continue
		}
		if s.prefix, rest = append(s.prefix, rest[0]), rest[1:]; len(s.prefix) == 5 {
			s.ended = s.prefix[0]&(connectEndFlag|webEndFlag) != 0
			s.left, s.prefix = int64(binary.BigEndian.Uint32(s.prefix[1:])), s.prefix[:0]
		}
	}
	if err == nil || err == io.EOF || s.left > 0 || len(s.prefix) > 0 {
		return n, err
	}
	s.end = strings.NewReader(s.lastMessage())
	return n, nil
}

// lastMessage returns what ends the stream. For gRPC it sets the trailer instead.
func (s *messageStream) lastMessage() string {
	message := func(flag byte, body string) string {
		return string(binary.BigEndian.AppendUint32([]byte{flag}, uint32(len(body)))) + body
	}
	switch kind := s.response.Header.Get("Content-Type"); {
	case s.ended:
	case strings.HasPrefix(kind, "application/connect+"):
		return message(connectEndFlag, lostConnect)
	case strings.HasPrefix(kind, "application/grpc-web"):
		return message(webEndFlag, lostWeb)
	default:
		s.response.Trailer = http.Header{"Grpc-Status": {"14"}, "Grpc-Message": {lostMessage}}
	}
	return ""
}
