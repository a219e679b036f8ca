package server_test

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

func TestSendQueuesAreBounded(t *testing.T) { overTCPAndTLS(t, time.Hour, checkSendQueues) }

func checkSendQueues(t *testing.T, c *conn, connect func() *conn) {
	const clients, limit = 30, 512 << 10 // of 1.8 MB of replies each
	var port int
	for range clients {
		stalled := connect()
		stalled.send(t, strings.Repeat("get medium\r\n", 90)) // in one TLS record
		port = stalled.RemoteAddr().(*net.TCPAddr).Port
	}
	before := 0
	testutil.Retry(t, func() error {
		now := statOf(t, c, "get_hits")
		if now < clients || now != before {
			before = now
			return fmt.Errorf("still executing, after %d gets", now)
		}
		if queued := longestSendQueue(t, port); queued == 0 || queued > limit { // bytes in flight count until they are acknowledged
			return fmt.Errorf("the longest send queue holds %d bytes, want 1 to %d", queued, limit)
		}
		return nil
	})
}

// longestSendQueue returns the most unacknowledged bytes of any socket with this local port.
func longestSendQueue(t *testing.T, port int) (longest int) {
	sockets, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(sockets)) {
		if fields, queued := strings.Fields(line), 0; strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", port)) {
			if _, err := fmt.Sscanf(fields[4], "%x:", &queued); err != nil {
				t.Fatal(err)
			}
			longest = max(longest, queued)
		}
	}
	return longest
}

// A client may send a long pipeline before it reads the first reply.
func TestWriteAllThenRead(t *testing.T) {
	testutil.SoakOnly(t)
	request := strings.Repeat(setOf("k", 15_000)+"get k\r\n", 100) + strings.Repeat(setOf("pad", 100_000), 100)
	reply := strings.Repeat("STORED\r\n"+valueOf("k", 15_000), 100) + strings.Repeat("STORED\r\n", 100)
	overTCPAndTLS(t, time.Hour, func(t *testing.T, _ *conn, connect func() *conn) {
		for range 2 { // these never read, and use up the allowance
			go connect().Write([]byte(strings.Repeat("get medium\r\n", 20_000)))
		}
		clients := map[string]func(*testing.T){}
		for i := range 6 {
			c := connect()
			clients[fmt.Sprint(i)] = func(t *testing.T) { c.ask(t, request, reply) }
		}
		concurrently(t, clients)
	})
}

func TestStalledPipelinesAreReset(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	overTCPAndTLS(t, time.Hour, func(t *testing.T, control *conn, connect func() *conn) {
		clients := 4*runtime.GOMAXPROCS(0) + 4 // more than there are shares
		ended := make(chan error, clients)
		request := []byte(strings.Repeat("get medium\r\n", 1000))
		for range clients {
			c := connect()
			go func() {
				var err error
				for err == nil {
					_, err = c.Write(request)
				}
				ended <- err
			}()
		}
		if err := <-ended; isTimeout(err) {
			t.Fatal("no connection was reset")
		}
		expectPositive(t, control, "reclaimed_replies")
	})
}

// Replies that are still queued at quit are delivered, or discarded after the write timeout.
func TestQuitWithQueuedReplies(t *testing.T) {
	t.Parallel()
	request := strings.Repeat("get medium\r\n", 60) + setOf("pad", bigSize) + "quit\r\n"
	t.Run("read", func(t *testing.T) {
		overTCPAndTLS(t, time.Hour, func(t *testing.T, _ *conn, connect func() *conn) {
			c := connect()
			c.ask(t, request, strings.Repeat(valueOf("medium", 20_000), 60)+"STORED\r\n")
			c.expectEOF(t)
		})
	})
	t.Run("unread", func(t *testing.T) {
		overTCPAndTLS(t, time.Second, func(t *testing.T, control *conn, connect func() *conn) {
			c := connect()
			c.Write([]byte(request))                 // on a slow machine, the timeout may end it
			expectPositive(t, control, "idle_kicks") // first, since it is much cheaper to poll
			testutil.Retry(t, func() error {
				if queued := longestSendQueue(t, c.RemoteAddr().(*net.TCPAddr).Port); queued > 100_000 {
					return fmt.Errorf("%d bytes are queued", queued)
				}
				return nil
			})
		})
	})
}

// overTCPAndTLS runs a test on both drivers. Its connect function returns a client with small socket buffers.
func overTCPAndTLS(t *testing.T, writeTimeout time.Duration, test func(t *testing.T, control *conn, connect func() *conn)) {
	open := func(t *testing.T) (*weensydb.DB, *conn) {
		db := openWith(t, func(c *weensydb.Config) { c.Cache, c.Dir, c.WriteTimeout = true, "", writeTimeout })
		control := dial(t, db.MemcacheAddr())
		control.ask(t, setOf("medium", 20_000), "STORED\r\n")
		return db, control
	}
	small := func(t *testing.T, addr string) *conn {
		c := dial(t, addr)
		c.Conn.(*net.TCPConn).SetReadBuffer(128 << 10)
		c.Conn.(*net.TCPConn).SetWriteBuffer(64 << 10)
		return c
	}
	concurrently(t, map[string]func(*testing.T){
		"tcp": func(t *testing.T) {
			db, control := open(t)
			test(t, control, func() *conn { return small(t, db.MemcacheAddr()) })
		},
		"tls": func(t *testing.T) {
			db, control := open(t)
			donor := httptest.NewTLSServer(nil) // only for its certificate
			donor.Close()
			roots := x509.NewCertPool()
			roots.AddCert(donor.Certificate())
			l, err := tls.Listen("tcp", "127.0.0.1:0", donor.TLS)
			if err != nil {
				t.Fatal(err)
			}
			go db.Serve(l)
			test(t, control, func() *conn {
				c := tls.Client(small(t, l.Addr().String()).Conn, &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"})
				return &conn{c, bufio.NewReader(c)}
			})
		},
	})
}
