package server

import (
	"io"
	"net"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// An overloadedLog lets each request wait until its session abandons it.
type overloadedLog struct {
	*slowLog
	waits chan struct{}
}

func (l overloadedLog) Execute(_ *store.Request, res *store.Result, t *backend.Ticket) bool {
	t.Cancel = func() {
		t.Cancel = nil
		res.Status = store.NotFound
		t.Complete()
	}
	l.waits <- struct{}{}
	return false
}

func (overloadedLog) Abandon(t *backend.Ticket) {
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

// A pageHolder lets each query wait until its session abandons it.
type pageHolder struct {
	backend.Backend
	waits chan struct{}
}

func (l pageHolder) Query(_ *backend.Query, t *backend.Ticket) bool {
	t.Cancel = func() {
		t.Complete()
		l.waits <- struct{}{}
	}
	l.waits <- struct{}{}
	return false
}

// A page may take long to sort, which is wasted on a connection that was reset.
func TestClosedSessionAbandonsItsPage(t *testing.T) {
	OnBothDrivers(t, func(t *testing.T) {
		l := overloadedLog{newSlowLog(), make(chan struct{}, 1)}
		config := testConfig(l)
		config.Backend = pageHolder{config.Backend, l.waits}
		_, _, c := serveWith(t, config)
		io.WriteString(c, "list *\r\n")
		<-l.waits
		c.(*net.TCPConn).SetLinger(0)
		c.Close()
		testutil.Eventually(t, "the page is abandoned", func() bool { return len(l.waits) == 1 })
	})
}
