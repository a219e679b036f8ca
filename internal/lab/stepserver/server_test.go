package stepserver

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func start(t *testing.T, step int) *Server {
	t.Helper()
	s, err := Start(step, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func dial(t *testing.T, s *Server) *net.TCPConn { return testutil.Dial(t, s.Addr()).(*net.TCPConn) }

// converse sends requests on a new connection, half-closes it, and checks all replies.
func converse(t *testing.T, s *Server, requests, want string) {
	t.Helper()
	c := dial(t, s)
	io.WriteString(c, requests) // a failure shows in the replies
	c.CloseWrite()
	if got, err := io.ReadAll(c); err != nil || string(got) != want {
		t.Errorf("%.80q: got %.200q (%v), want %.200q", requests, got, err, want)
	}
}

func TestDialect(t *testing.T) {
	tooLarge := fmt.Sprintf("set big %d\n%s", maxItemSize, strings.Repeat("q", maxItemSize))
	for step := 1; step <= Steps; step++ {
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			s := start(t, step)
			for _, c := range [][2]string{
				{"get hello\r\nset hello 3\r\nHi\r\nGET hello extra\r\n", "END\r\nSTORED #1\r\nVALUE hello 3 #1\r\nHi\r\r\nEND\r\n"},
				{"delete hello\ndelete hello\nset hello 0\nset hello 2\nab", "DELETED #1\r\nNOT_FOUND\r\nSTORED #2\r\nSTORED #2\r\n"},
				{"cas hello 2 1\nabccas hello 2 1\nabdcas no 1 1\nabget hello\n", "STORED #2\r\nEXISTS\r\nNOT_FOUND\r\nVALUE hello 1 #2\r\nc\r\nEND\r\n"},
				{"set h1 1\n1set h2 1\n2delete h1\nget h1\nget h2\nget hello\n", // the middle of a bucket
					"STORED #3\r\nSTORED #4\r\nDELETED #3\r\nEND\r\nVALUE h2 1 #4\r\n2\r\nEND\r\nVALUE hello 1 #2\r\nc\r\nEND\r\n"},
				{"set 世 1\nxset \xff 1\ny", "STORED #5\r\nSTORED #6\r\n"},
				{"set partial 5\nab", ""},
				{" \t\nget partial\nquit\n", "END\r\n"},
				{"bogus\nget\nset k -1\n get k\nbegin\nsend box 5\nquit\nget k\n", strings.Repeat("ERROR\r\n", 6) + "END\r\n"},
				{tooLarge + "get big\n", wire.ErrTooLarge + "\r\nEND\r\n"},
				{"set huge 9223372036854775807\nquit\n", wire.ErrTooLarge + "\r\n"},
				{strings.Repeat("x", wire.MaxLine+1), "ERROR\r\n"},
				{"POST / HTTP/1.1\r\nset web 0\r\n", ""},
			} {
				converse(t, s, c[0], c[1])
			}
			want := "EXCHANGED #2 #5\r\nNOT_FOUND\r\nVALUE hello 1 #2\r\nx\r\nEND\r\nVALUE 世 1 #5\r\nc\r\nEND\r\n"
			if step < 6 {
				want = "ERROR\r\nERROR\r\nVALUE hello 1 #2\r\nc\r\nEND\r\nVALUE 世 1 #5\r\nx\r\nEND\r\n"
			}
			converse(t, s, "exch hello 世\nexch hello no\nget hello\nget 世\n", want)
			if step > 6 {
				converse(t, s, "exch hello hello\n", "EXCHANGED #2 #2\r\n")
			}
		})
	}
}

func TestMemoryLimit(t *testing.T) {
	s := start(t, Steps)
	s.table.used.Store(maxMemory - itemOverhead - 3)
	full := wire.ErrNoMemory + "\r\n"
	converse(t, s, "set a 2\n12set b 0\nset a 3\n123set a 1\n1delete a\nset b 2\n12",
		"STORED #1\r\n"+full+full+"STORED #1\r\nDELETED #1\r\nSTORED #2\r\n")
}

func TestConnectionLimit(t *testing.T) {
	s := start(t, Steps)
	var last net.Conn
	for range MaxConns {
		last = dial(t, s)
		testutil.Talk(t, last, "get k\n", "END\r\n")
	}
	testutil.Talk(t, dial(t, s), "", wire.ErrManyConns+"\r\n")
	last.Close()
	testutil.Eventually(t, "a free connection", func() bool { return s.openConns() < MaxConns })
	converse(t, s, "get k\n", "END\r\n")
}

// Both tests of waits end with a blocked server, which Close must be able to stop.
func TestWaitForClient(t *testing.T) {
	s := start(t, 4)
	holder, waiter := dial(t, s), dial(t, s)
	io.WriteString(holder, "set a 2\n1")
	testutil.Eventually(t, "the read of the value", func() (reading bool) {
		s.graph.update(func() {
			c := s.table.buckets['a'].mutex.holder
			reading = c != nil && c.wantsClient != ""
		})
		return reading
	})
	io.WriteString(waiter, "get apple\n")
	testutil.Eventually(t, "a wait", func() bool { return len(s.Waits()) == 1 })
	want := Wait{Chain: fmt.Sprintf("%s waits for bucket 97, held by %s, which waits for its client to send a value", waiter.LocalAddr(), holder.LocalAddr())}
	if got, _ := s.WaitOf(waiter.LocalAddr().String()); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestDeadlock(t *testing.T) {
	s := start(t, 6)
	c := dial(t, s)
	io.WriteString(c, "exch apple avocado\n")
	testutil.Eventually(t, "a wait", func() bool { return len(s.Waits()) == 1 })
	want := Wait{Chain: fmt.Sprintf("%s waits for bucket 97, held by %[1]s: deadlock", c.LocalAddr()), Deadlock: true}
	if got := s.Waits()[0]; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSlowHolderIsNotAWait(t *testing.T) {
	m := mutex{holder: &conn{}}
	if w, ok := (&conn{wantsLock: &m}).waitLocked(); ok {
		t.Errorf("the holder is running, but got %+v", w)
	}
}

func TestParseLoopback(t *testing.T) {
	for addr, want := range map[string]string{
		"127.0.0.1:1": "127.0.0.1:1", "127.8.9.1:0": "127.8.9.1:0", "[::1]:80": "[::1]:80", "localhost:7": "127.0.0.1:7",
		"": "", ":1": "", "0.0.0.0:1": "", "[::]:1": "", "192.0.2.1:1": "", "[::ffff:192.0.2.1]:1": "", "example.com:1": "",
		"localhost.example.com:1": "", "127.0.0.1": "", "localhost:65536": "", "unix:/tmp/socket": "",
	} {
		got, err := ParseLoopback(addr)
		if (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("%q: got %v (%v), want %q", addr, got, err, want)
		}
	}
}
