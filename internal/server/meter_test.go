package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/counters"
	"weensydb/internal/wire"
)

// meteredSession returns a session of a Server whose slow log takes every request.
func meteredSession(e Executor) (*Session, *Server) {
	config := testConfig(e)
	config.SlowThreshold = time.Nanosecond
	server := New(config)
	s := newSession(wire.Memcache, &server.env, func() {})
	s.meter.polled = -time.Second // so that even a coarse clock sees time pass
	return s, server
}

func timed(s *Server, kind string) (n uint64) {
	for _, count := range s.Counters().Latency[kind].Counts {
		n += count
	}
	return n
}

func TestCommandsAreCountedOnce(t *testing.T) {
	l := newSlowLog()
	l.lying = true
	s, server := meteredSession(l)
	large := "set a 0 0 2000\r\n" + strings.Repeat("x", 2000) + "\r\n"
	drive(s, strings.Repeat("get a b\r\nget c\r\ndelete a\r\n", 200)+"what\r\n"+large+large+"version\r\n")
	c := server.Counters()
	if c.Commands["get"] != 400 || c.Commands["delete"] != 200 || c.Commands["invalid"] != 3 || c.Commands["version"] != 1 || c.TooLarge != 2 {
		t.Errorf("counted %v, and %d as too large", c.Commands, c.TooLarge)
	}
	if reads, writes, others := timed(server, "read"), timed(server, "write"), timed(server, "other"); reads != 400 || writes != 200 || others != 4 {
		t.Errorf("timed %d reads, %d writes and %d others", reads, writes, others)
	}
}

func TestLatencyIncludesTheFsync(t *testing.T) {
	l := newSlowLog()
	s, server := meteredSession(l)
	const sets = 3 * maxSpans
	for i := range sets {
		drive(s, fmt.Sprintf("set k%d 0 0 1\r\nx\r\n", i))
	}
	executed := time.Now()
	if n := timed(server, "write"); n != 0 || len(s.meter.pending) > maxSpans {
		t.Fatalf("before the fsync: %d writes timed, %d spans kept", n, len(s.meter.pending))
	}
	waited := time.Since(executed)
	l.sync(1)
	drive(s, "")
	e, _ := s.env.stats.Slow.UpTo(1)
	if n := timed(server, "write"); n != 1 || e.FsyncWait < waited || e.Key != "k0" {
		t.Fatalf("after the first fsync: %d timed; %q waited %v, want at least %v", n, e.Key, e.FsyncWait, waited)
	}
	l.sync(sets)
	drive(s, "")
	if n := timed(server, "write"); n != sets || len(s.meter.pending) > 0 {
		t.Errorf("%d of %d writes timed, %d spans left", n, sets, len(s.meter.pending))
	}
}

func TestNoReplyIsTimedWithoutTheFsync(t *testing.T) {
	s, server := meteredSession(newSlowLog())
	drive(s, "set a 0 0 1 noreply\r\nx\r\n")
	if n := timed(server, "write"); n != 1 || !s.atRest() || len(s.meter.pending) > 0 {
		t.Errorf("%d timed, %d spans left for the next connection", n, len(s.meter.pending))
	}
}

func TestWaitingRequestIsTimedOnItsOwn(t *testing.T) {
	l := newSlowLog()
	s, server := meteredSession(l)
	s.meter.polled = -time.Hour
	drive(s, "get a\r\ntouch lock 1\r\n")
	if reads, writes := timed(server, "read"), timed(server, "write"); reads != 1 || writes != 0 {
		t.Fatalf("%d reads and %d writes timed while the touch waits", reads, writes)
	}
	s.meter.polled = 0
	drive(s, "version") // later input does not restart its time
	l.grant()
	drive(s, "")
	if e, n := s.env.stats.Slow.UpTo(9); n != 2 || strings.Join(e.Commands(), ",") != "touch" || e.Key != "lock" || e.Duration < time.Hour {
		t.Errorf("entry %d: %s %q took %v", n, strings.Join(e.Commands(), ","), e.Key, e.Duration)
	}
}

func TestSlowLogThresholdAndLimit(t *testing.T) {
	s, _ := meteredSession(newSlowLog())
	s.env.stats.SlowThreshold = 1000 * time.Hour
	if drive(s, "get fast\r\n"); drive(s, "stats slowlog\r\n") != "END\r\n" {
		t.Error("a fast request is in the slow log")
	}
	s.meter.polled = -s.env.stats.SlowThreshold
	for i := range 2 * counters.SlowEntries {
		drive(s, fmt.Sprintf("get k%d\r\n", i+1))
	}
	s.meter.polled = 0
	out := drive(s, "stats slowlog\r\n")
	if strings.Count(out, ":key ") != counters.SlowEntries || !strings.HasPrefix(out, "STAT 256:time ") || !strings.HasSuffix(out, "STAT 129:key k129\r\nEND\r\n") {
		t.Errorf("got %d entries: %.60q ... %q", strings.Count(out, ":key "), out, out[len(out)-60:])
	}
}
