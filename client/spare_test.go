package client

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestSpareConnection(t *testing.T) {
	var refusals atomic.Int32
	cl := openTalk(t, greeted(eachLine(func(line string) string { // it grants a lock only to a waiter
		if strings.HasPrefix(line, "mn") {
			return "MN\r\n"
		}
		if strings.Fields(line)[3] == "0" {
			refusals.Add(1)
			return "BUSY\r\n"
		}
		return "LOCKED 7 15000 0\r\n"
	})))
	lock := func(name string) error {
		r := &wire.Coordination{Op: wire.Lock, Names: []string{name}, TTL: 15000, Wait: forever, ID: "id"}
		_, err := cl.Coordinator().Coordinate(t.Context(), t.Context(), r)
		return err
	}
	first, err := cl.connect(t.Context(), waitRoom)
	must(t, err)
	cl.spares.put(cl.life, waitConn{conn: first, contended: time.Now().Add(time.Hour)})

	if err := lock("a b"); !errors.Is(err, ErrKey) {
		t.Errorf("an invalid name: %v", err)
	}
	must(t, lock("a"))
	if cl.Spares() != 1 {
		t.Error("the connection is not a spare again")
	}
	if refusals.Load() != 0 {
		t.Error("the spare was not used")
	}

	first.Close()
	must(t, lock("a"))
	if refusals.Load() != 1 {
		t.Errorf("after a broken spare: %d refusals", refusals.Load())
	}
}

// TestSpareExpires checks that a surplus of spares is closed while one is in use, and the rest with the Client.
func TestSpareExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		life, end := context.WithCancel(t.Context())
		defer end()
		var p spares
		var conns []net.Conn
		for range 3 {
			near, far := net.Pipe()
			conns = append(conns, far)
			p.put(life, waitConn{conn: &conn{Conn: &textconn.Conn{Conn: near, Link: handshake.Link{Node: &handshake.Node{Replaced: t.Context()}}}}})
		}
		wantOpen := func(want int) {
			t.Helper()
			synctest.Wait()
			open := 0
			for _, far := range conns {
				if far.SetDeadline(time.Time{}) == nil {
					open++
				}
			}
			if open != want || len(p.idle) != want {
				t.Errorf("%d connections are open and %d are spares, want %d", open, len(p.idle), want)
			}
		}
		wantOpen(3)
		for range 10 {
			time.Sleep(spareFor / 4)
			n, _ := p.take(false)
			p.put(life, n)
		}
		wantOpen(1)
		if _, ok := p.take(true); ok {
			t.Error("a lock request gets a spare without contention")
		}
		end()
		wantOpen(0)
	})
}

func TestSilentSpareTimesOut(t *testing.T) {
	cl := openTalk(t, greeted(eachLine(func(string) string { return "" })))
	n, err := cl.connect(t.Context(), waitRoom)
	must(t, err)
	n.Timeout = time.Millisecond
	cl.spares.put(cl.life, waitConn{conn: n, contended: time.Now().Add(time.Hour)})

	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	r := &wire.Coordination{Op: wire.Lock, Names: []string{"a"}, TTL: 15000, Wait: forever, ID: "id"}
	spare, _ := cl.takeContended(ctx, r)
	if _, err := (network{cl}).waitOn(ctx, ctx, spare, r); !errors.Is(err, textconn.ErrSilent) {
		t.Errorf("the request ends with %v", err)
	}
}
