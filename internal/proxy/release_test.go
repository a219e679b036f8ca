package proxy

import (
	"bufio"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/clients/textconn"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// A server before 0.7.0 knows no leases, so a write could overtake a later one.
func TestOldServerGetsNoWrites(t *testing.T) {
	t.Parallel()
	replies := map[string]string{
		"mn": "MN", "version": "VERSION 1.6.45-weensydb-0.6.0", "identity": "IDENTITY 00000000000000ab", "protocol": wire.ErrFormat,
	}
	old := testutil.Serve(t, func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			word, _, _ := strings.Cut(lines.Text(), " ")
			if replies[word] == "" {
				t.Errorf("the server has got %q", lines.Text())
			}
			io.WriteString(conn, replies[word]+"\r\n")
		}
	})
	r := startWith(t, Config{Memory: 64 << 20, MaxConns: 10}, Target{Servers: old, Timeout: 200 * time.Millisecond})
	testutil.Eventually(t, "the reason", func() bool { return errors.Is(r.Ready(), textconn.ErrOldServer) })
	conn := testutil.Dial(t, r.addr)
	io.WriteString(conn, "delete k\r\n")
	wantClosed(t, conn, "")
}

// Memcached before 1.6 has no meta commands, and so never passes a check.
func TestMemcachedWithoutMetaCommandsIsServed(t *testing.T) {
	t.Parallel()
	memcached := testutil.Serve(t, func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			reply := wire.ErrUnknown
			if lines.Text() == "delete k" {
				reply = "DELETED"
			}
			io.WriteString(conn, reply+"\r\n")
		}
	})
	r := startWith(t, Config{Memory: 64 << 20, MaxConns: 10}, Target{Servers: memcached, Timeout: testutil.Timeout})
	testutil.Talk(t, testutil.Dial(t, r.addr), "delete k\r\n", "DELETED\r\n")
}
