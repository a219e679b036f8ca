package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/base/version"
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
	memcached := func(in *bufio.Reader, out io.Writer) error {
		io.WriteString(out, "VERSION 1.6.18\r\nMN\r\n")
		return silence(in, out)
	}
	if _, err := Open(Config{Timeout: longWait, ExactlyOnce: true, Addr: serveTalk(t, memcached)}); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v", err)
	}
}

// TestNoRoomForStamps uses a server that refuses all stamps.
func TestNoRoomForStamps(t *testing.T) {
	replies := map[string]string{
		"version": "VERSION " + version.Protocol(), "nowait": "OK", "protocol": "IDENTITY 00000000000000ab 1",
		"identity": "IDENTITY 00000000000000ab", "delete": "DELETED",
	}
	addr := serveTalk(t, eachLine(func(line string) string {
		return cmp.Or(replies[strings.Fields(line)[0]], wire.ErrManyStamps) + "\r\n"
	}))
	for _, insists := range []bool{false, true} {
		cl, err := Open(Config{Addr: addr, Conns: 1, Timeout: longWait, ExactlyOnce: insists})
		must(t, err)
		defer cl.Close()
		ctx, cancel := context.WithCancel(t.Context())
		if insists {
			time.AfterFunc(100*time.Millisecond, cancel)
		}
		if err := cl.DeleteMulti(ctx, "a", "b"); (err != nil) != insists {
			t.Errorf("with ExactlyOnce %v: %v", insists, err)
		}
		cancel()
	}
}
