package kv

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// A countingConn counts round trips: the reads that follow a write.
type countingConn struct {
	net.Conn
	wrote atomic.Bool
	trips int
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.wrote.Store(true)
	return c.Conn.Write(b)
}

func (c *countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.wrote.Swap(false) { // a pipeline is written concurrently
		c.trips++
	}
	return n, err
}

// connectedSession returns a session that is connected to a new server.
func connectedSession(t *testing.T, in io.Reader, out io.Writer) (*session.Session, session.Target, *countingConn) {
	addr, _ := clitest.Open(t)
	s, target := session.New(in, out, out), session.Target{Server: addr, Timeout: testutil.Timeout}
	t.Cleanup(s.Close)
	conn, err := s.Connect(target)
	testutil.Must(t, err)
	counted := &countingConn{Conn: conn.Conn.Conn}
	conn.Conn.Conn = counted
	return s, target, counted
}

func TestCommandsShareRoundTrips(t *testing.T) {
	testutil.SoakOnly(t)
	script := strings.Repeat("set n 1 --ttl 1h\ncas n 1 2\n# a comment\nincr n\nget n x\n", 50) // both protocols
	for name, c := range map[string]struct {
		stdin, line string
		run         func(*session.Session, session.Target) error
	}{
		"txn": {script, `n "3"`, func(s *session.Session, to session.Target) error {
			return (&TxnCommand{Target: to, File: "-"}).Run(s)
		}},
		"cli": {"begin\n" + script + "commit", `n "3"`, func(s *session.Session, to session.Target) error {
			return (&PromptCommand{Target: to}).Run(s)
		}},
		"get": {"set n 4\nget" + strings.Repeat(" n", 50), `n "4"`, func(s *session.Session, to session.Target) error {
			return (&PromptCommand{Target: to}).Run(s)
		}},
	} {
		var out strings.Builder
		s, target, conn := connectedSession(t, strings.NewReader(c.stdin), &out)
		testutil.Must(t, c.run(s, target))
		if lines := strings.Count(out.String(), c.line); lines != 50 || conn.trips > 10 {
			t.Errorf("%s: %d results in %d round trips", name, lines, conn.trips)
		}
	}
}

func TestScriptPrintsWhatTypedLinesPrint(t *testing.T) {
	testutil.SoakOnly(t)
	large := "set large " + strings.Repeat("v", 2<<20)
	for _, middle := range []string{"ttl a", large, "sat a", "set a", "get -h", "delete --prefix a", "abort", "begin"} {
		lines := []string{"begin", "set a 1", "incr a", middle, "decr a", "get a b", "commit", "get a b"}
		var typed, scripted strings.Builder
		s, target, _ := connectedSession(t, nil, &typed)
		p := newPrompt(s, target)
		for _, line := range lines {
			p.do(line)
		}
		s, target, _ = connectedSession(t, nil, &scripted)
		err := newPrompt(s, target).readLines(strings.NewReader(strings.Join(lines, "\n")))
		if scripted.String() != typed.String() || exit.Code(err) != exit.Code(p.first) {
			t.Errorf("%.20s: exit code %d with\n%s\nwant\n%s", middle, exit.Code(err), &scripted, &typed)
		}
	}
}

func TestScriptMayWaitForEachResult(t *testing.T) {
	near, far := net.Pipe()
	s, target, _ := connectedSession(t, far, far)
	ended := make(chan error)
	go func() { ended <- (&PromptCommand{Target: target}).Run(s) }()
	results := bufio.NewScanner(near)
	for _, step := range [][2]string{{"begin\n", "OK"}, {"set a 1\n# a comment\nab", "QUEUED"}, {"ort\n", "OK"}} {
		io.WriteString(near, step[0])
		if !results.Scan() || results.Text() != step[1] {
			t.Errorf("%q: got %q", step[0], results.Text())
		}
	}
	near.Close()
	testutil.Must(t, <-ended)
}
