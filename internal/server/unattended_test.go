package server

import (
	"io"
	"net"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/testutil"
)

// An endlessScan is a backend whose pages never end.
type endlessScan struct{ backend.Backend }

func (endlessScan) Query(_ *backend.Query, t *backend.Ticket) bool {
	time.AfterFunc(time.Millisecond, t.Complete)
	return false
}

// A halfClosed connection sends a request, and then the end of its input.
type halfClosed struct {
	net.Conn
	request string
}

func (c *halfClosed) Read(b []byte) (int, error) {
	if c.request == "" {
		return 0, io.EOF
	}
	n := copy(b, c.request)
	c.request = c.request[n:]
	return n, nil
}

func TestFewDeletionsOfClosedConnectionsContinue(t *testing.T) {
	t.Parallel()
	const extra = 3
	config := testConfig(nil)
	config.Backend = endlessScan{executorBackend{newSlowLog()}}
	s := New(config)
	replies := make(chan string, maxUnattended+extra)
	for range cap(replies) {
		here, there := net.Pipe()
		s.Accept(&halfClosed{there, "delete_prefix a\r\n"})
		go func() {
			reply, _ := io.ReadAll(here)
			replies <- string(reply)
		}()
	}
	for range extra {
		if got := testutil.Receive(t, "a deletion ends", replies); got != errUnattended+"\r\n" {
			t.Errorf("got %q", got)
		}
	}
	s.Shutdown(t.Context())
	for range maxUnattended {
		if got := testutil.Receive(t, "a deletion ends", replies); got != "SERVER_ERROR shutting down\r\n" {
			t.Errorf("one that has continued got %q", got)
		}
	}
}
