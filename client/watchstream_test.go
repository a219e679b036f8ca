package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/wire"
)

// scriptedWatch returns a client of a server that answers requests[n] with replies[n]. It needs a synctest bubble.
func scriptedWatch(t *testing.T, requests, replies []string) *Client {
	addr := simulateTalk(t, greeted(func(in *bufio.Reader, out io.Writer) error {
		line, err := in.ReadString('\n')
		if i := slices.Index(requests, strings.TrimSpace(line)); i >= 0 {
			io.WriteString(out, replies[i])
		} else if err == nil {
			t.Errorf("unexpected request %q", line)
		}
		_, err = io.Copy(io.Discard, in)
		return err
	}))
	cl := newClient(Config{Addr: addr, Timeout: longWait}.withDefaults())
	t.Cleanup(func() { cl.Close() })
	return cl
}

func TestWatchResumesAfterSilenceOrALastLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := scriptedWatch(t,
			[]string{"watch all after 1", "watch all after 3", "watch all after 4"},
			[]string{
				"WATCHING 1\r\nPROGRESS 3\r\nEVENT 4 2\r\nFLUSH\r\n",
				"WATCHING 3\r\nEVENT 4 2\r\nFLUSH\r\nDELETE k\r\nSTOPPED 4 slow\r\n",
				wire.ErrCompacted + "\r\n",
			})
		var got []string
		for event, err := range cl.Watch(t.Context(), "", After(1)) {
			got = append(got, fmt.Sprint(event.Position, len(event.Changes), errors.Is(err, ErrCompacted)))
		}
		if want := []string{"1 0 false", "3 0 false", "4 2 false", "0 0 true"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

var invalidWatches = map[string]string{
	"another start":   "WATCHING 4\r\n",
	"duplicate":       "WATCHING 5\r\nEVENT 5 1\r\nFLUSH\r\n",
	"going back":      "WATCHING 5\r\nPROGRESS 4\r\n",
	"no change":       "WATCHING 5\r\nEVENT 6 0\r\n",
	"many changes":    "WATCHING 5\r\nEVENT 6 18446744073709551615\r\n",
	"too few changes": "WATCHING 5\r\nEVENT 6 2\r\nFLUSH\r\nPROGRESS 7\r\n",
	"huge value":      "WATCHING 5\r\nEVENT 6 1\r\nPUT k 0 0 9999999999 1\r\n",
	"stray value":     "WATCHING 5\r\nPUT k 0 0 1000 1\r\n",
}

func TestWatchRefusesInvalidReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, reply := range invalidWatches {
			for event, err := range scriptedWatch(t, []string{"watch all after 5"}, []string{reply}).Watch(t.Context(), "", After(5)) {
				if len(event.Changes) > 0 || err != nil && !errors.Is(err, wire.ErrReply) && !errors.Is(err, wire.ErrReplyLength) {
					t.Errorf("%s: %+v, %v", name, event, err)
				}
			}
		}
	})
}

func TestWatchFailsToStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unreachable := newClient(Config{Addr: "unix:" + t.TempDir() + "/none", Timeout: 20 * time.Millisecond}.withDefaults())
		defer unreachable.Close()
		for want, cl := range map[string]*Client{
			context.DeadlineExceeded.Error(): unreachable,
			"does not support watch":         scriptedWatch(t, []string{"watch all"}, []string{"ERROR\r\n"}),
		} {
			for _, err := range cl.Watch(t.Context(), "") {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want %q", err, want)
				}
			}
		}
	})
}

// A replay is a connection that delivers fixed input.
type replay struct {
	net.Conn
	in io.Reader
}

func (r replay) Read(b []byte) (int, error)      { return r.in.Read(b) }
func (r replay) SetReadDeadline(time.Time) error { return nil }

// FuzzWatchStream checks that events never go back, and that a stream which is cut anywhere
// yields only events of the whole stream.
func FuzzWatchStream(f *testing.F) {
	for _, reply := range invalidWatches {
		f.Add(strings.TrimPrefix(reply, "WATCHING 5\r\n"), uint(12))
	}
	const valid = "EVENT 6 3\r\nPUT YSBi 1 2 3 4 b\r\n\r\nx\r\nDELETE k\r\nFLUSH\r\nPROGRESS 9\r\nSTOPPED 9 slow\r\n"
	for cut := range uint(len(valid)) {
		f.Add(valid, cut)
	}
	f.Fuzz(func(t *testing.T, stream string, cut uint) {
		read := func(stream string) (events []string) {
			n := connOver(replay{in: strings.NewReader(stream)}, 0, 16)
			for after := uint64(5); ; {
				event, err := n.nextEvent(after)
				if err != nil {
					return events
				}
				if event.Position < after || event.Position == after && len(event.Changes) > 0 {
					t.Fatalf("%+v follows %d", event, after)
				}
				events, after = append(events, fmt.Sprint(event)), event.Position
			}
		}
		whole, part := read(stream), read(stream[:cut%uint(len(stream)+1)])
		if len(part) > len(whole) || !slices.Equal(part, whole[:len(part)]) {
			t.Fatalf("whole: %q; cut: %q", whole, part)
		}
	})
}
