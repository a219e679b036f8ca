package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/wire"
)

// A forgetful server carries out requests about locks and mailboxes, but breaks the
// connection before it answers the first time.
type forgetful struct {
	mu    sync.Mutex // guards asked
	asked []string   // the requests, without the bodies of messages
}

func (f *forgetful) speak(in *bufio.Reader, out io.Writer) error {
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return err
		}
		f.mu.Lock()
		f.asked = append(f.asked, strings.TrimSpace(line))
		first := len(f.asked) == 1
		f.mu.Unlock()
		if first {
			return io.EOF
		}
		reply := "LOST\r\n" // what was done already
		switch word, _, _ := strings.Cut(line, " "); word {
		case "lock":
			reply = "LOCKED 7 15000 0\r\n"
		case "send":
			in.ReadString('\n')
			reply = "SENT #8\r\n"
		case "reserve":
			reply = "MESSAGE box 2 #8 9 1 0 1\r\nHi\r\n"
		}
		if _, err := io.WriteString(out, reply); err != nil {
			return err
		}
	}
}

// TestAnswerLost: RELIABILITY, a retried acquire is idempotent. What the server can know
// again is asked again, word for word, and happens once.
func TestAnswerLost(t *testing.T) {
	grant := &Grant{}
	for _, c := range []struct {
		name string
		call func(cl *Client) error
	}{
		{"lock", func(cl *Client) (err error) { grant, err = cl.Mutex("a").Lock(t.Context()); return err }},
		{"send", func(cl *Client) error { return cl.Mailbox("box").Send(t.Context(), []byte("Hi")) }},
		{"reserve", func(cl *Client) error { _, err := cl.Mailbox("box").Take(t.Context()); return err }},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := &forgetful{}
			cl := openTalk(t, greeted(server.speak))
			must(t, c.call(cl))
			server.mu.Lock()
			defer server.mu.Unlock()
			const times = 2
			marks := map[string]string{"reserve": " retry"}
			if len(server.asked) != times || server.asked[0]+marks[c.name] != server.asked[times-1] || !strings.HasPrefix(server.asked[0], c.name) {
				t.Errorf("the server was asked %q, want %d times the same", server.asked, times)
			}
		})
	}
	if grant.Fence() != 7 {
		t.Errorf("fence %d, want that of the answer", grant.Fence())
	}
}

// TestUnlockRepeated: an Unlock whose answer was lost is repeated, and that the server then
// knows the grant no more is no failure.
func TestUnlockRepeated(t *testing.T) {
	server := &forgetful{asked: []string{"something before"}}
	cl := openTalk(t, greeted(server.speak))
	g, err := cl.Mutex("a").Lock(t.Context())
	must(t, err)
	server.mu.Lock()
	server.asked = nil
	server.mu.Unlock()
	must(t, g.Unlock(t.Context()))
	server.mu.Lock()
	defer server.mu.Unlock()
	if got := fmt.Sprint(server.asked); got != "[unlock a 7 unlock a 7]" {
		t.Error(got)
	}
}

// TestAnswerLostForGood: the server dies when it has got a request, at once or after a BUSY
// over the connection of its own, and does not come back before the caller's context ends.
// Nobody knows whether it was carried out, though it was not sent again.
func TestAnswerLostForGood(t *testing.T) {
	for name, r := range map[string]wire.Coordination{
		"send": {Op: wire.Send, Names: []string{"a"}, ID: "i"},
		"lock": {Op: wire.Lock, Names: []string{"a"}, ID: "i", TTL: 1, Wait: forever},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		dead := make(chan struct{})
		alive := greeted(func(in *bufio.Reader, out io.Writer) error {
			line, err := in.ReadString('\n')
			switch {
			case err != nil:
			case line == "lock a 1 0 i\r\n":
				io.WriteString(out, "BUSY\r\n")
				<-dead
			default:
				close(dead)
			}
			return err
		})
		cl := openTalk(t, func(in *bufio.Reader, out io.Writer) error {
			select {
			case <-dead:
				cancel()
				return silence(in, out)
			default:
				return alive(in, out)
			}
		})
		if _, err := (network{cl}).Coordinate(ctx, t.Context(), &r); !errors.Is(err, ErrUnknownOutcome) || !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", name, err)
		}
		must(t, cl.Close())
	}
}

// TestAckRepeated: an Ack whose answer was lost is repeated. That the message is not lent any
// more is then its own doing, if the lease cannot be over; otherwise nobody knows.
func TestAckRepeated(t *testing.T) {
	for ends, want := range map[time.Time]error{time.Now().Add(time.Hour): nil, {}: ErrUnknownOutcome} {
		cl := openTalk(t, greeted(new(forgetful).speak))
		m := &Message{box: cl.Mailbox("box"), number: 8, token: 9, ends: ends}
		if err := m.Ack(t.Context()); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}

// TestStorageFails: the disk of the server fails while it removes a message. That may be gone.
func TestStorageFails(t *testing.T) {
	cl := openTalk(t, greeted(eachLine(func(line string) string {
		if strings.HasPrefix(line, "reserve") {
			return "MESSAGE box 2 #8 9 1 0 1\r\nHi\r\n"
		}
		return wire.ErrOutcome + "\r\n"
	})))
	if _, err := cl.Mailbox("box").Receive(t.Context()); !errors.Is(err, ErrUnknownOutcome) || !errors.Is(err, ErrFailed) {
		t.Error(err)
	}
}

// TestLeaveBeforeSent: who has no patience left when the connection for the wait is made has
// not asked for a message, and so has lost none.
func TestLeaveBeforeSent(t *testing.T) {
	cl := openTalk(t, greeted(eachLine(func(string) string { return "EMPTY\r\n" })))
	patience, cancel := context.WithCancel(t.Context())
	cancel()
	for range 200 {
		r := wire.Coordination{Op: wire.Receive, Names: []string{"box"}, Wait: forever}
		if _, err := (network{cl}).Coordinate(t.Context(), patience, &r); err == nil || errors.Is(err, ErrUnknownOutcome) {
			t.Fatal(err)
		}
	}
}

// TestServerReplaced: the server has got a message, and when the client comes back with it a
// memcached is there instead.
func TestServerReplaced(t *testing.T) {
	var conns atomic.Int32
	cl := openTalk(t, func(in *bufio.Reader, out io.Writer) error {
		if conns.Add(1) == 1 {
			return greeted(after(""))(in, out)
		}
		io.WriteString(out, "VERSION 1.6.18\r\nMN\r\n")
		return silence(in, out)
	})
	if err := cl.Mailbox("box").Send(t.Context(), nil); !errors.Is(err, errNoTransactions) || !errors.Is(err, ErrUnknownOutcome) {
		t.Error(err)
	}
}
