package client_test

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil"
)

// A meddler sees each line, of either direction, on the connection of that number, counted
// from 0. It may take its time, and says what becomes of the line.
type meddler func(conn int, line string) fate

type fate int

const (
	passed  fate = iota
	dropped      // silently
	severed      // the connection ends instead
)

// openMeddled opens a client with one shared connection, all of whose lines go through meddle.
func openMeddled(t *testing.T, db *weensydb.DB, meddle meddler) *client.Client {
	return openWith(t, client.Config{Addr: meddle.serve(t, db), Conns: 1})
}

func (meddle meddler) serve(t *testing.T, db *weensydb.DB) (addr string) {
	var accepted atomic.Int32
	return testutil.Serve(t, func(near net.Conn) {
		n := int(accepted.Add(1)) - 1
		far, err := net.Dial("tcp", db.MemcacheAddr())
		if err != nil {
			return
		}
		var replies sync.WaitGroup
		replies.Go(func() { meddle.carry(n, far, near) })
		meddle.carry(n, near, far)
		replies.Wait()
	})
}

func (meddle meddler) carry(n int, from, to net.Conn) {
	defer from.Close()
	defer to.Close()
	for in := bufio.NewReader(from); ; {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		switch meddle(n, line) {
		case passed:
			io.WriteString(to, line)
		case severed:
			return
		}
	}
}

// atFirst lets f decide about the first line with that prefix.
func atFirst(prefix string, f func(line string) fate) meddler {
	var seen atomic.Bool
	return func(_ int, line string) fate {
		if strings.HasPrefix(testutil.Unstamped(line), prefix) && !seen.Swap(true) {
			return f(line)
		}
		return passed
	}
}

// tell sends a request over a new connection, and returns the first line of the reply.
func tell(t *testing.T, db *weensydb.DB, request string) string {
	return tellAt(t, db.MemcacheAddr(), request)
}

func tellAt(t *testing.T, addr, request string) string {
	c, err := handshake.Dial(t.Context(), addr)
	if err != nil {
		t.Error(err)
		return ""
	}
	defer c.Close()
	io.WriteString(c, request)
	line, _ := bufio.NewReader(c).ReadString('\n')
	return strings.TrimSpace(line)
}
