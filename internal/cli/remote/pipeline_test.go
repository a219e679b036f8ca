package remote

import (
	"bufio"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/wire"
)

func TestDeferredRequestsFollowTheLeader(t *testing.T) {
	t.Parallel()
	for _, fault := range []testutil.Fault{testutil.Resign, testutil.Crash} {
		c, cluster := dialFake(t, true)
		testutil.Must(t, c.Begin())
		cluster.FailAt("decr", fault)
		for i := range 600 {
			change := c.Incr
			if i == 400 {
				change = c.Decr
			}
			c.Defer(func() error { _, err := change("n", 1); return err })
		}
		if results := c.Flush(); !slices.Equal(results, slices.Repeat([]error{ErrQueued}, 600)) {
			t.Fatalf("fault %d: %v", fault, slices.Compact(results))
		}
		_, err := c.Finish("", func([]byte) error { return nil })
		testutil.Must(t, err)
		if value, err := c.Get("n"); string(value) != "598" || !cluster.Failed() {
			t.Errorf("fault %d: got %q, %v", fault, value, err)
		}
	}
}

func TestLookupKeepsRepliesInStep(t *testing.T) {
	t.Parallel()
	_, addr := clitest.Open(t)
	clitest.Ask(t, addr, "set a 0 0 1\r\n1", "set c 0 0 1\r\n3", "begin", "set b 0 0 1\r\n2", "prepare t")
	c, err := (Security{}).Dial(addr, testutil.Timeout)
	testutil.Must(t, err)
	defer c.Close()
	keys, full := []string{"a", "b", "c"}, errors.New("the output is full")
	if err := c.Lookup(keys, func([]byte, bool) error { return full }); err != full {
		t.Errorf("got %v", err)
	}
	var got string
	show := func(value []byte, _ bool) error { got += string(value); return nil }
	if shown, err := c.lookupAhead(keys, show); shown != 1 || Reason(err) != wire.ErrHeld {
		t.Errorf("before a held key: %d values, %v", shown, err)
	}
	clitest.Ask(t, addr, "commit t")
	if err := c.Lookup(keys, show); got != "1123" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestLookupReadsAllKeysAfterAReconnection(t *testing.T) {
	t.Parallel()
	c, _ := dialFake(t, true)
	c.Conn.Close()
	c.Broken = true
	var got string
	err := c.Lookup([]string{"n", "n", "n"}, func(value []byte, _ bool) error { got += string(value); return nil })
	if got != "000" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestLookupReportsTheRefusalBeforeALoss(t *testing.T) {
	t.Parallel()
	addr := testutil.Serve(t, func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			switch word, _, _ := strings.Cut(lines.Text(), " "); word {
			case "version":
				io.WriteString(conn, "VERSION 1.6.18\r\n")
			case "gets":
				lines.Scan() // the second request; unread input would reset the connection
				io.WriteString(conn, "SERVER_ERROR out of memory\r\n")
				conn.Close()
			default:
				io.WriteString(conn, "ERROR\r\n")
			}
		}
	})
	c, err := (Security{}).Dial(addr, testutil.Timeout)
	testutil.Must(t, err)
	defer c.Close()
	err = c.Lookup([]string{"a", "b"}, func([]byte, bool) error { return nil })
	if Reason(err) != "SERVER_ERROR out of memory" {
		t.Errorf("got %v", err)
	}
}
