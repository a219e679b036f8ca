package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestCloseLetsAPageFinish(t *testing.T) {
	t.Parallel()
	server := openServer(t, weensydb.Config{}).MemcacheAddr()
	dbtest.InTime(t, closeTime, func() error {
		r := startProxy(t, server)
		page, pinned := r.dial(), r.dial()
		testutil.Talk(t, pinned, "begin\r\n", "OK\r\n")
		testutil.Talk(t, page, "get other\r\n", "END\r\n")
		closed := make(chan struct{})
		go func() {
			r.stop(testutil.Timeout)
			close(closed)
		}()
		defer testutil.Receive(t, "the end of Close", closed)
		<-r.stopping
		err := errors.Join(try(page, set("session", "v", ""), "STORED\r\n"), try(pinned, "abort\r\n", "OK\r\n"))
		if err == nil {
			wantClosed(t, page, "")
			wantClosed(t, pinned, "")
		}
		return err
	})
}

// handOver passes the clients of r to a new proxy.
func (r *rig) handOver(server string) *rig {
	next := startProxy(r.t, server)
	ctx, cancel := context.WithTimeout(r.t.Context(), testutil.Timeout)
	defer cancel()
	kept := make(chan Client, 10)
	r.HandOver(ctx, func(c Client) bool {
		file, err := c.Conn.(*net.TCPConn).File()
		if err == nil {
			defer file.Close()
			c.Conn, err = net.FileConn(file)
		}
		if err != nil {
			r.t.Error(err)
			return false
		}
		kept <- c
		return true
	})
	close(kept)
	for conn := range kept {
		next.Adopt(conn)
	}
	return next
}

func TestStalledReaderDoesNotDelayAStop(t *testing.T) {
	t.Parallel()
	server := openServer(t, weensydb.Config{}).MemcacheAddr()
	r := startProxy(t, server)
	testutil.Talk(t, r.dial(), set("large", strings.Repeat("v", 500<<10), ""), "STORED\r\n")
	testutil.Talk(t, r.send(strings.Repeat("get large\r\n", 100)+set("k", "v", " noreply")), "", "VALUE")
	r.stop(transferTimeout / 2)
	testutil.Talk(t, testutil.Dial(t, server), "get k\r\n", hit("k", "v")+"END\r\n")
}

func TestHandOverLosesNoRequest(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no descriptor store of systemd")
	}
	t.Parallel()
	server := smallItems(t, false).MemcacheAddr()
	r := startProxy(t, server)
	idle, busy, refused := r.dial(), r.dial(), r.dial()
	testutil.Talk(t, idle, set("n", "0", ""), "STORED\r\n")
	testutil.Talk(t, busy, "mn\r\n", "MN\r\n")
	testutil.Talk(t, refused, set("cart", tooLarge, " noreply")+"get other\r\n", "END\r\n")
	const rounds, writes = 4, 3000
	for range rounds {
		requests := strings.Repeat("incr n 1 noreply\r\n"+set("k", "value", " noreply"), writes)
		io.WriteString(busy, requests+"mn\r\n") // the proxy takes much longer to read it
		r = r.handOver(server)
		testutil.Talk(t, busy, "", "MN\r\n")
	}
	testutil.Talk(t, idle, "get n\r\n", hit("n", fmt.Sprint(rounds*writes))+"END\r\n")
	r = r.handOver(server)
	r.eachSession(func(s *session) {
		if !s.in.pastLogin {
			t.Error("the next set of an adopted client could be taken for a login")
		}
	})
	wantClosed(t, refused, "") // The next proxy would confirm the refused write.
}
