package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// after says text when a request has come, and closes.
func after(text string) talk { return afterLines(1, text) }

// afterLines is after for a request of n lines.
func afterLines(n int, text string) talk {
	return func(in *bufio.Reader, out io.Writer) error {
		for range n {
			if _, err := in.ReadString('\n'); err != nil {
				return err
			}
		}
		_, err := io.WriteString(out, text)
		return err
	}
}

func silence(in *bufio.Reader, _ io.Writer) error {
	_, err := io.Copy(io.Discard, in)
	return err
}

// openInTime opens a client that may soon give up, which on a busy machine may happen
// to its greeting, too.
func openInTime(t *testing.T, config Config) *Client {
	for deadline := time.Now().Add(longWait); ; {
		cl, err := Open(config)
		if err == nil {
			t.Cleanup(func() { cl.Close() })
			return cl
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// TestHostile: whatever a server says, an operation ends with an error, and one that
// may have changed something says so.
func TestHostile(t *testing.T) {
	t.Parallel()
	endless := func(piece string) talk {
		return func(in *bufio.Reader, out io.Writer) error {
			for {
				if _, err := io.WriteString(out, piece); err != nil {
					return err
				}
			}
		}
	}
	for _, c := range []struct {
		name  string
		speak talk
		want  error // of a Get; nil: any
	}{
		{"garbage", after("\x80\x00\xff\r\n"), wire.ErrReply},
		{"another protocol", after("HTTP/1.1 400 Bad Request\r\n\r\n"), wire.ErrReply},
		{"an empty line", after("\r\n"), wire.ErrReply},
		{"a reply to something else", after("DELETED\r\n"), wire.ErrReply},
		{"a value that ends elsewhere", after("VA 1 f0 c1 t-1\r\nabc\r\n"), wire.ErrReply},
		{"a value that is too long", after("VA 536870913 f0 c1 t-1\r\n"), wire.ErrReplyLength},
		{"a length beyond numbers", after("VA 99999999999999999999 f0\r\n"), wire.ErrReply},
		{"a list with a false key", after("key=%zz size=1\r\nEND\r\n"), wire.ErrReply},
		{"a list with a false size", after("key=a size=-1\r\nEND\r\n"), wire.ErrReply},
		{"the end at once", after(""), io.EOF},
		{"the end within a line", after("VA 5"), io.EOF},
		{"the end within a value", after("VA 5 f0 c1 t-1\r\nhel"), io.EOF},
		{"a line without an end", endless("x"), nil},
		{"replies without an end", endless("EN\r\n"), nil},
		{"silence", silence, context.DeadlineExceeded},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := Config{Addr: serveTalk(t, greeted(c.speak)), Conns: 2, Timeout: longWait}
			hurried := c.want == nil || c.want == context.DeadlineExceeded
			if hurried {
				config.Timeout = 200 * time.Millisecond
			}
			cl := openInTime(t, config)
			if item, err := cl.Get(t.Context(), "k"); err == nil || c.want != nil && !errors.Is(err, c.want) {
				t.Errorf("a Get: %+v, %v, want %v", item, err, c.want)
			}
			if err := cl.Set(t.Context(), "k", nil); err == nil || !hurried && !errors.Is(err, ErrUnknownOutcome) {
				t.Errorf("a Set: %v", err)
			}
			if g, err := cl.Mutex("k").TryLock(t.Context()); err == nil {
				t.Errorf("a TryLock: fence %d", g.Fence())
			}
			var errs []error
			for _, err := range cl.All(t.Context(), "") {
				errs = append(errs, err)
			}
			if len(errs) != 1 || errs[0] == nil {
				t.Errorf("All: %v, want one error", errs)
			}
		})
	}
}

// TestOpenRefused: Open says what is wrong with the server.
func TestOpenRefused(t *testing.T) {
	nobody := testutil.ReserveAddr(t)
	for _, c := range []struct{ name, addr, want string }{
		{"nobody", nobody, "refused"},
		{"no address", "11211", "neither host:port nor unix:/path"},
		{"no path", "unix:", "has no socket path"},
		{"the other dialect", serveTalk(t, eachLine(func(string) string { return "ERROR\r\n" })), "WeensyDB dialect"},
		{"too many", serveTalk(t, after(wire.ErrManyConns+"\r\n")), "Too many open connections"},
		{"a memcached before 1.6", serveTalk(t, after("VERSION 1.5.6\r\nERROR\r\n")), "meta protocol"},
		{"a web server", serveTalk(t, after("HTTP/1.1 400 Bad Request\r\n")), "not a reply"},
		{"control characters", serveTalk(t, after("SERVER_ERROR \x1b[2J\r\n")), `\x1b[2J`},
		{"an end", serveTalk(t, after("")), "EOF"},
	} {
		cl, err := Open(Config{Addr: c.addr, Timeout: longWait})
		if err == nil {
			cl.Close()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
	if err := (Config{Conns: -1, Timeout: -1}).Validate(); err == nil || strings.Count(err.Error(), "\n") != 2 {
		t.Errorf("three mistakes: %v", err)
	}
}

// TestReplyLimits checks that lists and greetings are rejected at their limits,
// without reading to their end.
func TestReplyLimits(t *testing.T) {
	prepared := func(cl *Client) error {
		_, err := cl.Prepared(t.Context())
		return err
	}
	all := func(cl *Client) error {
		for _, err := range cl.All(t.Context(), "") {
			return err
		}
		return nil
	}
	dump := func(cl *Client) error {
		_, err := cl.dumpKeys(t.Context(), &wire.Range{})
		return err
	}
	locks := func(cl *Client) error {
		_, err := cl.Locks(t.Context(), "")
		return err
	}
	const huge = "VA 500000000\r\n"
	for _, c := range []struct {
		call  func(*Client) error
		reply string
		want  error
	}{
		{prepared, strings.Repeat("HELD t 1 k\r\n", 2048) + "END\r\n", nil},
		{prepared, strings.Repeat("HELD t 1 k\r\n", 2049), errLongList},
		{prepared, strings.Repeat("HELD t 1 k\r\nHELD u 1 k\r\n", 512) + "END\r\n", nil},
		{prepared, strings.Repeat("HELD t 1\r\n", 1025), errLongList},
		{prepared, "OK\r\n", wire.ErrReply},
		{prepared, huge, wire.ErrReplyLength},
		{locks, "HOLDER a 1 5 0 0 -\r\nOK\r\n", wire.ErrReply},
		{locks, "HOLDER a 1 5 0 0 -\r\n" + wire.ErrDenied + "\r\n", ErrDenied},
		{all, "OK\r\n", wire.ErrReply},
		{all, "ITEM k 0 1 1 -1\r\n", wire.ErrReply},
		{all, "ITEM k 0 -1 1 -1 v\r\n", wire.ErrReply},
		{all, "ITEM " + strings.Repeat("k", 251) + " 0 0 1 -1 v\r\n\r\n", wire.ErrReply},
		{all, "ITEM k 0 2000000000 1 -1 v\r\n", wire.ErrReplyLength},
		{all, "ITEM k 0 0 1 -1 v p\r\n\r\nEND\r\n", nil},
		{all, "ITEM k 0 1 1 -1 v\r\nv\r\nITEM", io.ErrUnexpectedEOF},
		{locks, "MORE\r\n", wire.ErrReply},
		{dump, "OK\r\nOK\r\n", wire.ErrReply},
		{dump, "key=" + strings.Repeat("k", 1000) + " size=1\r\n", wire.ErrReply},
		{dump, "SCANNING\r\nSCANNING\r\nEND\r\n", nil},
		{dump, "KEY k -1\r\n", wire.ErrReply},
		{dump, "KEY " + strings.Repeat("k", 251) + " 1\r\n", wire.ErrReply},
		{dump, huge, wire.ErrReplyLength},
	} {
		cl := openInTime(t, Config{Timeout: longWait, Addr: serveTalk(t, greeted(after(c.reply))), Conns: 1})
		if err := c.call(cl); !errors.Is(err, c.want) {
			t.Errorf("%.40q: got %v, want %v", c.reply, err, c.want)
		}
	}
	if _, err := Open(Config{Timeout: longWait, Addr: serveTalk(t, after(huge))}); !errors.Is(err, wire.ErrReplyLength) {
		t.Errorf("a value in the greeting: %v", err)
	}
	trickle := func(_ *bufio.Reader, out io.Writer) (err error) {
		for ; err == nil; time.Sleep(10 * time.Millisecond) {
			_, err = io.WriteString(out, "x")
		}
		return err
	}
	if _, err := Open(Config{Addr: serveTalk(t, trickle), Timeout: 200 * time.Millisecond}); !isTrouble(err) {
		t.Errorf("a trickling greeting: %v, want a timeout", err)
	}
}

func TestPeekRefusesRepetition(t *testing.T) {
	cl := openTalk(t, greeted(eachLine(func(string) string { return "PEEKED box 0 #8 ready 0 0\r\n\r\n" })))
	var errs []error
	for _, err := range cl.Mailbox("box").Peek(t.Context()) {
		if errs = append(errs, err); len(errs) > 2 {
			break
		}
	}
	if len(errs) != 2 || errs[0] != nil || !errors.Is(errs[1], wire.ErrReply) {
		t.Errorf("got %v", errs)
	}
}
