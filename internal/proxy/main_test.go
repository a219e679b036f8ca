package proxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weensydb"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	goleak.VerifyTestMain(m)
}

// A rig is a Listener in a test.
type rig struct {
	*Listener
	t    *testing.T
	addr string
}

func startProxy(t *testing.T, server string, changes ...func(*Proxy)) *rig {
	return startWith(t, Config{Memory: 64 << 20, MaxConns: 10_000}, Target{Servers: server}, changes...)
}

// startWith also checks at the end of the test that all memory and connections were returned.
func startWith(t *testing.T, config Config, target Target, changes ...func(*Proxy)) *rig {
	config.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	if target.Timeout == 0 {
		target.Timeout = testutil.Timeout
	}
	p := New(config)
	p.minWait = time.Hour // a pause of the test would look like a client that gives up
	for _, change := range changes {
		change(p)
	}
	socket := testutil.Listen(t)
	r := &rig{p.Serve(socket, target), t, socket.Addr().String()}
	t.Cleanup(func() {
		r.stop(0)
		pooled, waiters := r.Pools()
		if u := p.Usage(); u.Buffered != 0 || u.Conns != 0 || u.Pinned != 0 || pooled != 0 || waiters != 0 {
			t.Errorf("after Close: %+v, %d pooled connections, %d waiters", u, pooled, waiters)
		}
		if o := &r.order; o.linked.Load()+o.suspects.Load() != 0 || len(o.chains)+len(o.overdue) != 0 || p.replies.Load() != 0 {
			t.Errorf("%d batches are still in the order, and replies take %d bytes", o.linked.Load(), p.replies.Load())
		}
	})
	return r
}

func (r *rig) stop(drain time.Duration) {
	select {
	case <-r.stopping:
	default:
		ctx, cancel := context.WithTimeout(context.Background(), drain)
		defer cancel()
		r.Close(ctx)
	}
}

func (r *rig) dial() net.Conn { return testutil.Dial(r.t, r.addr) }

// send opens a connection and writes to it.
func (r *rig) send(requests string) net.Conn {
	conn := r.dial()
	_, err := io.WriteString(conn, requests)
	testutil.Must(r.t, err)
	return conn
}

func (r *rig) awaitReady() {
	r.t.Helper()
	testutil.Retry(r.t, r.Ready)
}

func openServer(t *testing.T, c weensydb.Config) *weensydb.DB {
	c.Logger = slog.New(slog.DiscardHandler)
	if c.Memory == 0 {
		c.Memory = 64 << 20
	}
	return dbtest.OpenUnsynced(t, c)
}

func set(key, value, more string) string {
	return fmt.Sprintf("set %s 0 0 %d%s\r\n%s\r\n", key, len(value), more, value)
}

func hit(key, value string) string {
	return fmt.Sprintf("VALUE %s 0 %d\r\n%s\r\n", key, len(value), value)
}

// try is like testutil.Talk, but returns an error.
func try(conn net.Conn, send, want string) error {
	io.WriteString(conn, send)
	got := make([]byte, len(want))
	if n, err := io.ReadFull(conn, got); string(got[:n]) != want {
		return fmt.Errorf("%.500q is answered with %.500q (%v), want %.500q", send, got[:n], err, want)
	}
	return nil
}

// wantClosed checks that conn ends after the text want.
func wantClosed(t *testing.T, conn net.Conn, want string) {
	t.Helper()
	conn.SetDeadline(time.Now().Add(testutil.Timeout))
	got, err := io.ReadAll(conn)
	if timeout, ok := err.(net.Error); string(got) != want || ok && timeout.Timeout() {
		t.Errorf("got %q and %v, want %q and the end", got, err, want)
	}
}

// A fake is a node that answers the proxy's own requests, and leaves the others to the test. Each must be one line.
type fake struct {
	t     *testing.T
	addr  string
	calls chan call
}

// A call is a request that a fake has received. Its connection reads on after answer.
type call struct {
	line string
	conn net.Conn
	done chan struct{}
}

func (c call) answer(reply string) {
	io.WriteString(c.conn, reply)
	close(c.done)
}

func (c call) hangUp(last string) {
	io.WriteString(c.conn, last)
	netconn.CloseWrite(c.conn)
	close(c.done)
}

func startFake(t *testing.T) *fake {
	f := &fake{t: t, calls: make(chan call, 1000)}
	own := map[string]string{"mn": "MN", "version": "VERSION 1.6", "identity": "ERROR", "protocol": "OK"}
	f.addr = testutil.Serve(t, func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			line := strings.TrimSpace(lines.Text())
			word, _, _ := strings.Cut(line, " ")
			if reply := own[word]; reply != "" {
				io.WriteString(conn, reply+"\r\n")
				continue
			}
			c := call{line, conn, make(chan struct{})}
			f.calls <- c
			select {
			case <-c.done:
			case <-t.Context().Done():
				return
			}
		}
	})
	return f
}

// next returns the next request, which must be want.
func (f *fake) next(want string) call {
	f.t.Helper()
	c := testutil.Receive(f.t, want, f.calls)
	if c.line != want {
		f.t.Fatalf("the node got %q, want %q", c.line, want)
	}
	return c
}

func secured(t *testing.T, files weensydb.SecurityFiles) weensydb.Config {
	security, err := weensydb.LoadSecurity(files)
	testutil.Must(t, err)
	return weensydb.Config{Security: security}
}
