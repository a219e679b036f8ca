package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// A meteredConn counts its writes, and may break within one.
type meteredConn struct {
	net.Conn
	writes int
	limit  int // bytes that it takes before it breaks; 0: all
}

func (c *meteredConn) Write(b []byte) (int, error) {
	c.writes++
	if c.limit > 0 && len(b) > c.limit {
		n, _ := c.Conn.Write(b[:c.limit])
		return n, errors.New("broken on purpose")
	}
	return c.Conn.Write(b)
}

// pipelineTo connects a metered pipeline to a server.
func pipelineTo(t *testing.T, cl *Client) (*pipeline, *meteredConn) {
	n, err := cl.connect(t.Context(), inputRoom)
	must(t, err)
	metered := &meteredConn{Conn: n.Conn.Conn}
	n.Conn.Conn = metered
	return newPipeline(n), metered
}

// queueCalls starts an operation for each of n, and returns when all wait in this order
// for a connection.
func queueCalls(t *testing.T, cl *Client, n int, do func(i int) error) []chan error {
	ends := make([]chan error, n)
	for i := range ends {
		ends[i] = make(chan error, 1)
		go func() { ends[i] <- do(i) }()
		testutil.Eventually(t, "the call is queued", func() bool { return len(cl.calls) > i })
	}
	return ends
}

// TestOneWrite: what many goroutines ask at the same time goes out together.
func TestOneWrite(t *testing.T) {
	cl := newClient(Config{Timeout: longWait, Addr: serveTalk(t, greeted(echo(func() {})))}.withDefaults())
	ends := queueCalls(t, cl, 100, func(i int) error {
		item, err := cl.Get(t.Context(), fmt.Sprint(i))
		if err == nil && string(item.Value) != fmt.Sprint(i) {
			err = fmt.Errorf("%d got %s", i, item.Value)
		}
		return err
	})
	p, metered := pipelineTo(t, cl)
	cl.lanes.Go(func() { p.serve(cl.calls, cl.life) })
	for _, end := range ends {
		must(t, <-end)
	}
	must(t, cl.Close())
	if metered.writes != 1 {
		t.Errorf("%d writes for 100 requests, want 1", metered.writes)
	}
}

// acknowledge answers every ms without a value.
func acknowledge(in *bufio.Reader, out io.Writer) error {
	for {
		for range 2 {
			if _, err := in.ReadString('\n'); err != nil {
				return err
			}
		}
		if _, err := io.WriteString(out, "HD\r\n"); err != nil {
			return err
		}
	}
}

// TestBrokenWrite: when a connection breaks within a write, a request of which nothing
// was sent goes over the next one; of any other the outcome is unknown.
func TestBrokenWrite(t *testing.T) {
	t.Parallel()
	cl := newClient(Config{Timeout: longWait, Addr: serveTalk(t, greeted(acknowledge))}.withDefaults())
	const request = len("ms 0 0\r\n\r\n")
	ends := queueCalls(t, cl, 4, func(i int) error { return cl.Set(t.Context(), fmt.Sprint(i), nil) })
	broken, metered := pipelineTo(t, cl)
	metered.limit = 2*request + 1
	if err := broken.serve(cl.calls, cl.life); err == nil {
		t.Error("the pipeline does not say why it ended")
	}
	sound, _ := pipelineTo(t, cl)
	cl.lanes.Go(func() { sound.serve(cl.calls, cl.life) })
	for i, end := range ends {
		err := <-end
		switch {
		case i < 2 && err == nil: // the reply was faster than the end
		case i <= 2 && !errors.Is(err, ErrUnknownOutcome):
			t.Errorf("request %d, which was sent: %v", i, err)
		case i > 2 && err != nil:
			t.Errorf("request %d, which was not sent: %v", i, err)
		}
	}
	must(t, cl.Close())
}

// TestNotSent: what never leaves the client has certainly not happened.
func TestNotSent(t *testing.T) {
	cl := newClient(Config{Timeout: longWait}) // without a connection
	ctx, cancel := context.WithCancel(t.Context())
	ends := queueCalls(t, cl, 2, func(i int) error {
		if i == 0 {
			return cl.Set(ctx, "left", nil)
		}
		return cl.Set(t.Context(), "refused", nil)
	})
	cancel()
	if err := <-ends[0]; !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("its context has ended: %v", err)
	}
	must(t, cl.Close())
	if err := <-ends[1]; !errors.Is(err, ErrClosed) || errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("the client was closed: %v", err)
	}
}

// TestLate: who has waited too long learns why there was no connection.
func TestLate(t *testing.T) {
	cl := newClient(Config{Timeout: time.Millisecond})
	trouble := errors.New("nobody is there")
	cl.trouble.Store(&trouble)
	if err := cl.Set(t.Context(), "k", nil); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, trouble) || errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("%v", err)
	}
	must(t, cl.Close())
}
