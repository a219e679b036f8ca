package client

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/wire"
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
	cl.spares = make(chan waitConn, 1) // so that the test can put one there
	lock := func(name string) error {
		r := &wire.Coordination{Op: wire.Lock, Names: []string{name}, TTL: 15000, Wait: forever, ID: "id"}
		_, err := cl.Coordinator().Coordinate(t.Context(), t.Context(), r)
		return err
	}
	first, err := cl.connect(t.Context(), waitRoom)
	must(t, err)
	cl.spares <- waitConn{conn: first, expires: time.Now().Add(time.Hour)}

	if err := lock("a b"); !errors.Is(err, ErrKey) {
		t.Errorf("an invalid name: %v", err)
	}
	must(t, lock("a"))
	testutil.Eventually(t, "the connection is a spare again", func() bool { return len(cl.spares) > 0 })
	if refusals.Load() != 0 {
		t.Error("the spare was not used")
	}

	first.Close()
	must(t, lock("a"))
	if refusals.Load() != 1 {
		t.Errorf("after a broken spare: %d refusals", refusals.Load())
	}
}

func TestSpareExpires(t *testing.T) {
	cl := openTalk(t, greeted(echo(func() {})))
	for _, left := range []time.Duration{0, time.Millisecond} {
		n, err := cl.connect(t.Context(), waitRoom)
		must(t, err)
		cl.offer(waitConn{conn: n, expires: time.Now().Add(left)})
		if _, err := io.WriteString(n, "mn\r\n"); err == nil {
			t.Errorf("a spare is still open after %v", left)
		}
	}
}

func TestSilentSpareTimesOut(t *testing.T) {
	cl := openTalk(t, greeted(eachLine(func(string) string { return "" })))
	n, err := cl.connect(t.Context(), waitRoom)
	must(t, err)
	n.timeout = time.Millisecond
	cl.spares = make(chan waitConn, 1)
	cl.spares <- waitConn{conn: n, expires: time.Now().Add(time.Hour)}

	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	r := &wire.Coordination{Op: wire.Lock, Names: []string{"a"}, TTL: 15000, Wait: forever, ID: "id"}
	spare, _ := cl.takeSpare(ctx, r)
	if _, err := (network{cl}).waitOn(ctx, ctx, spare, r); !errors.Is(err, errSilent) {
		t.Errorf("the request ends with %v", err)
	}
}
