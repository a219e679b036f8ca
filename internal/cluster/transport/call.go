package transport

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"weensydb/internal/cluster/group"
)

// maxCall bounds a request and its answer, in bytes.
const maxCall = 1 << 20

// nextCallTimeout is how long a node waits for a further request on a connection.
const nextCallTimeout = 30 * time.Second

// Call sends one request to the node at addr and returns its answer. It needs only the key, so it
// serves administrators and joining nodes. With a cluster other than 0, a node of another
// cluster refuses it.
func (d Dialer) Call(ctx context.Context, addr string, cluster uint64, request []byte) ([]byte, error) {
	s := Session{Dialer: d, Addr: addr, Cluster: cluster}
	defer s.Close()
	return s.Call(ctx, request, nil)
}

// A Session makes calls one after another, and keeps its connection between them.
type Session struct {
	Dialer  Dialer
	Addr    string
	Cluster uint64

	conn     *conn // or nil
	answered time.Time
}

// Call is Dialer.Call for a request in two parts, of which the second may be large.
func (s *Session) Call(ctx context.Context, head, body []byte) (answer []byte, err error) {
	if size := len(head) + len(body); size > maxCall {
		return nil, fmt.Errorf("a request of %d bytes exceeds the limit of %d", size, maxCall)
	}
	if err := s.connect(ctx); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, s.conn.close)
	if err = s.conn.writeParts(head, body); err == nil {
		answer, err = readFrame(s.conn, maxCall)
	}
	if !stop() || err != nil {
		s.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("no answer from %s: %w", s.Addr, cmp.Or(ctx.Err(), err))
	}
	s.answered = time.Now()
	return answer, nil
}

// connect opens a connection, unless there is one that the node will keep for long enough.
func (s *Session) connect(ctx context.Context) error {
	if s.conn != nil && time.Since(s.answered) < nextCallTimeout/3 {
		return nil
	}
	s.Close()
	own := &hello{Identity: group.Identity{Cluster: s.Cluster}, Protocol: protocol, Kind: kindCall}
	c, _, err := s.Dialer.dial(ctx, s.Addr, own)
	if err == nil {
		s.conn = c
	}
	return err
}

// Close closes the connection. A later Call opens another.
func (s *Session) Close() {
	if s.conn != nil {
		s.conn.close()
		s.conn = nil
	}
}

// answerCalls serves a Session. It sends an answer even if the request makes the node stop.
func (t *Transport) answerCalls(c *conn) {
	ctx, cancel := context.WithCancel(withCaller(t.ctx, c))
	defer cancel()
	requests := make(chan []byte)
	t.tasks.Go(func() {
		defer cancel() // so that a call ends when its caller leaves
		readRequests(ctx, c, requests)
	})
	for timeout := handshakeTimeout; ctx.Err() == nil; timeout = nextCallTimeout {
		select {
		case request := <-requests:
			answer := t.Handler.Call(ctx, request)
			c.SetWriteDeadline(time.Now().Add(t.silence()))
			if c.writeFrame(answer) != nil {
				return
			}
		case <-time.After(timeout):
			return
		case <-ctx.Done():
		}
	}
}

// readRequests returns when either side closes the connection.
func readRequests(ctx context.Context, c *conn, requests chan<- []byte) {
	for {
		request, err := readFrame(c, maxCall)
		if err != nil {
			return
		}
		select {
		case requests <- request:
		case <-ctx.Done():
			return
		}
	}
}
