package server

import (
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A onceBusyLog has no room for the first write, until its ticket is completed. Every result is stable.
type onceBusyLog struct {
	*slowLog
	first atomic.Pointer[backend.Ticket]
}

func (l *onceBusyLog) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	if l.first.Load() == nil {
		res.Status, t.NotExecuted = store.LogBusy, true
		l.first.Store(t)
		return false
	}
	done := l.slowLog.Execute(req, res, t)
	res.Position = 0
	return done
}

// The writers leave in each possible way while they wait.
func TestDriversKeepWritesInOrder(t *testing.T) {
	OnBothDrivers(t, func(t *testing.T) {
		l := &onceBusyLog{slowLog: newSlowLog()}
		s, replies, c := serveOn(t, l)
		enter := func(c net.Conn, marker, request string) {
			fmt.Fprintf(c, "%sdelete %s\r\n", request, marker)
			testutil.Eventually(t, "the write enters", func() bool { return s.env.Gate.Order.Has(marker) })
		}
		enter(c, "first", "set k 0 0 1\r\n-\r\n")
		for i := range 6 {
			conn, err := net.Dial("tcp", c.RemoteAddr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			option := []string{"", " noreply"}[i%2]
			enter(conn, fmt.Sprint(i), fmt.Sprintf("mn\r\nappend k 0 0 1%s\r\n%d\r\n", option, i))
			if i >= 4 {
				conn.(*net.TCPConn).SetLinger(0)
			}
			if i >= 2 {
				conn.Close()
			}
		}
		l.first.Load().Complete()
		testutil.Eventually(t, "all writes are executed", s.env.Gate.Order.Empty)
		io.WriteString(c, "get k\r\nquit\r\n")
		const want = "STORED\r\nNOT_FOUND\r\nVALUE k 0 7\r\n-012345\r\nEND\r\n"
		if got, err := io.ReadAll(replies); string(got) != want {
			t.Errorf("got %q and %v", got, err)
		}
	})
}
