package server_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/watch"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// watchLine returns the next line of a watch that does not report progress.
func (c *conn) watchLine(t *testing.T) string {
	t.Helper()
	for {
		c.extend()
		line, err := readLine(c.in)
		if err != nil {
			t.Fatalf("the watch has ended with %q: %v", line, err)
		}
		if !strings.HasPrefix(line, "PROGRESS ") {
			return line
		}
	}
}

func (c *conn) expectWatch(t *testing.T, lines ...string) {
	t.Helper()
	for _, want := range lines {
		if got := c.watchLine(t); got != want {
			t.Fatalf("got %.100q, want %.100q", got, want)
		}
	}
}

func awaitStat(t testing.TB, c *conn, name string, holds func(int) bool) {
	t.Helper()
	testutil.Retry(t, func() error {
		if n := statOf(t, c, name); !holds(n) {
			return fmt.Errorf("%s is %d", name, n)
		}
		return nil
	})
}

// A watcher outlasts the idle timeout and its own half-close, and ends when it closes.
func TestWatchOutlastsIdleTimeoutAndHalfClose(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.IdleTimeout = 300 * time.Millisecond })
	var open, half *conn
	for _, c := range []**conn{&open, &half} {
		testutil.Retry(t, func() error { // a pause before the request is idle time
			*c = dial(t, db.WeensyAddr())
			io.WriteString(*c, "watch all\r\n")
			_, err := (*c).take(len("WATCHING 0\r\n"))
			return err
		})
	}
	half.Conn.(*net.TCPConn).CloseWrite()
	half.expect(t, "PROGRESS 0\r\n")
	dial(t, db.MemcacheAddr()).expectEOF(t)
	if err := db.Set(t.Context(), "k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []*conn{open, half} {
		c.expectWatch(t, "EVENT 1 1", "PUT k 0 0 1 1", "v")
	}
}

func TestWatchHoldsNothingWhenIdleOrClosed(t *testing.T) {
	t.Parallel()
	db := openWith(t, nil)
	c, value := dial(t, db.MemcacheAddr()), strings.Repeat("v", 100_000)
	watchers := make([]*conn, 40)
	for i := range watchers {
		watchers[i] = dial(t, db.MemcacheAddr())
		watchers[i].ask(t, "watch key k\r\n", "WATCHING 0\r\n")
	}
	if n := statOf(t, c, "watchers"); n != len(watchers) {
		t.Errorf("watchers is %d", n)
	}
	c.ask(t, "set k 0 0 100000\r\n"+value+"\r\n", "STORED\r\n")
	for _, w := range watchers {
		w.expectWatch(t, "EVENT 1 1", "PUT k 0 0 100000 1", value)
	}
	// Each event loop keeps 64 KiB of its own, and the watchers have had 32 KiB each.
	threads := statOf(t, c, "threads")
	awaitStat(t, c, "buffer_bytes", func(n int) bool { return n < (threads+2)*64<<10 })
	for _, w := range watchers {
		w.Close()
	}
	awaitStat(t, c, "watchers", func(n int) bool { return n == 0 })
}

func TestSlowWatcherIsDisconnectedWithItsPosition(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	const writes, size = 24, 500_000
	db := openWith(t, func(c *weensydb.Config) {
		c.Memory, c.WriteTimeout, c.Durability = 256<<20, time.Hour, weensydb.DurabilityNone
	})
	c, value, position := dial(t, db.MemcacheAddr()), strings.Repeat("v", size), 0
	// If the queue overflows before the watcher has stalled, it continues from the log instead.
	testutil.Eventually(t, "a watcher is disconnected", func() (stopped bool) {
		w := dial(t, db.MemcacheAddr())
		w.ask(t, "watch prefix k\r\n", fmt.Sprintf("WATCHING %d\r\n", position))
		for range writes { // none waits for the watcher, which reads nothing
			c.ask(t, fmt.Sprintf("set k 0 0 %d\r\n%s\r\n", size, value), "STORED\r\n")
		}
		time.Sleep(watch.MaxStall * 11 / 10)

		for last := position + writes; position < last; {
			line := w.watchLine(t)
			if line == fmt.Sprintf("STOPPED %d slow", position) {
				w.expectEOF(t)
				w, stopped = dial(t, db.MemcacheAddr()), true
				w.ask(t, fmt.Sprintf("watch prefix k after %d\r\n", position), fmt.Sprintf("WATCHING %d\r\n", position))
				continue
			}
			if position++; line != fmt.Sprintf("EVENT %d 1", position) {
				t.Fatalf("got %q, want event %d", line, position)
			}
			w.expectWatch(t, fmt.Sprintf("PUT k 0 0 %d %d", size, position), value)
		}
		w.Close()
		return stopped
	})
	expectPositive(t, c, "slow_watchers")
}

// Each way to stop tells a watcher its position, and does not wait for one that does not read.
func TestWatchEndsWithTheServer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, reason string
		stop         func(*term)
	}{
		{"Shutdown", "shutdown", func(m *term) { m.server.Shutdown(t.Context()) }},
		{"Resign", "leader", func(m *term) { m.server.Resign(t.Context()) }},
		{"Dismiss", "leader", func(m *term) { m.server.Dismiss() }},
		{"Abort", "unavailable", func(m *term) { m.server.Abort() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			defer watchdog(0)()
			testutil.Retry(t, func() error { // a pause of the process can use up the grace period
				m := newTerm(t)
				reading, stalled, writer := m.open(t), m.open(t), m.open(t)
				reading.ask(t, "watch key other\r\n", "WATCHING 0\r\n")
				stalled.ask(t, "watch all\r\n", "WATCHING 0\r\n")
				stalled.Conn.(*net.TCPConn).SetReadBuffer(4 << 10)
				writer.ask(t, setOf("k", 1_000_000)+"set other 0 0 1\r\nx\r\nquit\r\n", "STORED\r\nSTORED\r\n")
				stalled.expectWatch(t, "EVENT 1 1")
				reading.expectWatch(t, "EVENT 2 1", "PUT other 0 0 1 2", "x")
				c.stop(m)
				testutil.Eventually(t, "no watcher is left", func() bool { return m.server.Counters().Watchers == 0 })
				if rest, _ := io.ReadAll(reading.in); !strings.HasSuffix(string(rest), "STOPPED 2 "+c.reason+"\r\n") {
					return fmt.Errorf("the watch ends with %q", rest)
				}
				return nil
			})
		})
	}
}

func TestWatchEndsWhenRightsAreLost(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	a, reader, app := db.as(t, "a"), db.as(t, "reader"), db.as(t, "app")
	a.ask(t, "watch all\r\n", denied)
	for _, c := range []*conn{a, reader, app} {
		c.ask(t, "watch prefix shared:\r\n", "WATCHING 0\r\n")
	}
	db.reloadUsers(t, "root secret write", "a secret read,write a:", "reader secret read,write")
	db.as(t, "root").ask(t, "set shared:k 0 0 1\r\nx\r\n", "STORED\r\n")
	reader.expectWatch(t, "EVENT 1 1", "PUT shared:k 0 0 1 1", "x")
	for _, c := range []*conn{a, app} {
		c.expectWatch(t, "STOPPED 0 rights")
		c.expectEOF(t)
	}
}

func TestDisableDumpLeavesOnlyWatchesOfOneKey(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.DisableDump = true })
	dial(t, db.MemcacheAddr()).ask(t, "watch all\r\nwatch prefix k\r\nposition\r\nwatch key k\r\n",
		strings.Repeat(wire.ErrNoDump+"\r\n", 2)+"POSITION 0\r\nWATCHING 0\r\n")
}

func TestQuietWatchEndsAtTheCurrentPosition(t *testing.T) {
	t.Parallel()
	for reason, stop := range map[string]func(*term){
		"shutdown": func(m *term) { m.server.Shutdown(t.Context()) },
		"leader":   func(m *term) { m.server.Resign(t.Context()) },
	} {
		testutil.Retry(t, func() error { // a pause of the process can use up the grace period
			m := newTerm(t)
			quiet := m.open(t)
			quiet.ask(t, "watch key quiet\r\n", "WATCHING 0\r\n")
			m.open(t).ask(t, "set other 0 0 1\r\nx\r\nquit\r\n", "STORED\r\n")
			m.ReportProgress(t.Context())
			stop(m)
			if rest, _ := io.ReadAll(quiet.in); !strings.HasSuffix(string(rest), "PROGRESS 1\r\nSTOPPED 1 "+reason+"\r\n") {
				return fmt.Errorf("the watch ends with %q", rest)
			}
			return nil
		})
	}
}
