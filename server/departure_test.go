package server

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/testutil"
	"weensydb/store"
)

// An overloadedLog lets each request wait until its session abandons it, and then drops it if it was withdrawn.
type overloadedLog struct {
	*slowLog
	waits chan struct{}
}

func (l overloadedLog) Execute(_ *store.Request, res *store.Result, t *Ticket) bool {
	t.Cancel = func() {
		t.Cancel = nil
		res.Status = store.NotFound
		if backend.JourneyOf(t).Withdrawn() {
			res.Status = backend.Dropped
		}
		t.Complete()
	}
	l.waits <- struct{}{}
	return false
}

func (overloadedLog) Abandon(t *Ticket) {
	if t.Cancel != nil {
		t.Cancel()
	}
}

func TestWritesOutlastReset(t *testing.T) {
	OnBothDrivers(t, func(t *testing.T) {
		const writes = 3
		l := overloadedLog{newSlowLog(), make(chan struct{}, writes)}
		_, _, c := serveOn(t, l)
		io.WriteString(c, strings.Repeat("delete k\r\n", writes))
		<-l.waits
		c.(*net.TCPConn).SetLinger(0)
		c.Close()
		testutil.Eventually(t, "the later writes reach the backend", func() bool { return len(l.waits) == writes-1 })
	})
}

func TestDriversWithdrawLastWrite(t *testing.T) {
	OnBothDrivers(t, func(t *testing.T) {
		for requests, want := range map[string]string{
			"delete k\r\n":       "SERVER_ERROR overloaded, write not executed\r\n",
			"delete k\r\nmn\r\n": "NOT_FOUND\r\nMN\r\n",
			"md k q\r\n":         "NF\r\n",
		} {
			l := overloadedLog{newSlowLog(), make(chan struct{}, 1)}
			_, replies, c := serveOn(t, l)
			io.WriteString(c, requests)
			<-l.waits
			time.Sleep(10 * minPatience) // a longer pause does no harm
			c.(interface{ CloseWrite() error }).CloseWrite()
			if got, err := io.ReadAll(replies); string(got) != want || err != nil {
				t.Errorf("%q: got %q and %v, want %q", requests, got, err, want)
			}
		}
	})
}
