package client

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/wire"
)

// TestMultiWriteIsOneRoundTrip uses a server that replies only when it has all requests.
func TestMultiWriteIsOneRoundTrip(t *testing.T) {
	const n = 5000
	cl := openTalk(t, greeted(afterLines(n, strings.Repeat("DELETED\r\n", n))))
	must(t, cl.DeleteMulti(t.Context(), strings.Fields(strings.Repeat("k ", n))...))
}

// TestMultiWriteResumes ends the connection after the first reply. Only declined requests are repeated.
func TestMultiWriteResumes(t *testing.T) {
	for last, want := range map[string]error{wire.ErrNotLeader + "\r\n": nil, wire.ErrOutcome + "\r\n": ErrUnknownOutcome, "": ErrUnknownOutcome} {
		var second atomic.Bool
		cl := openTalk(t, greeted(func(in *bufio.Reader, out io.Writer) error {
			line, err := in.ReadString('\n')
			if err == nil && second.Swap(true) && (!strings.HasPrefix(line, "delete b") || want != nil) {
				t.Errorf("after %q, the client sends %q", last, line)
			}
			io.WriteString(out, "DELETED\r\n"+last)
			return err
		}))
		if err := cl.DeleteMulti(t.Context(), "a", "b"); !errors.Is(err, want) {
			t.Errorf("after %q: got %v, want %v", last, err, want)
		}
		cl.Close()
	}
}

func TestExactlyOnceNeedsSupport(t *testing.T) {
	_, err := Open(Config{ExactlyOnce: true, Addr: serveTalk(t, greeted(after("ERROR\r\n")))})
	if !errors.Is(err, errNoRequestIDs) {
		t.Errorf("got %v", err)
	}
}
