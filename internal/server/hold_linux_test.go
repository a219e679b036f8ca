package server

import (
	"context"
	"io"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

func dedicatedCache(threads int) Config {
	c := testConfig(newSlowLog())
	c.Dedicated, c.Cache, c.Threads = true, true, threads
	return c
}

// idleLoops returns loops that do not run. Their clocks stand still unless a test sets them.
func idleLoops(t *testing.T, c Config) []*loop {
	s := New(c)
	s.portable = false
	s.loops.open(s)
	for _, l := range s.loops.all {
		l.clock = time.Second
		t.Cleanup(func() { l.poller.close(); l.round.closeRing() })
	}
	return s.loops.all
}

func wantHold(t *testing.T, l *loop, want bool, when string) {
	t.Helper()
	if got := l.poller.blocks.Load(); got != want {
		t.Fatalf("%s: holding is %v", when, got)
	}
	if registered := l.poller.file.Load() != nil; registered != (!want || l.hold.exclusive) {
		t.Fatalf("%s: registered with the runtime is %v", when, registered)
	}
}

// expireHold lets a hold reach its end after so many waits.
func expireHold(l *loop, waits int) {
	l.clock, l.hold.waits = l.hold.until, waits
	l.timerExpired()
}

func TestOnlyDedicatedCachesHold(t *testing.T) {
	for _, dedicated := range []bool{false, true} {
		for _, cache := range []bool{false, true} {
			c := dedicatedCache(1)
			c.Dedicated, c.Cache = dedicated, cache
			if holds := idleLoops(t, c)[0].poller.canBlock(); holds != (dedicated && cache) {
				t.Errorf("dedicated %v, cache %v: holds %v", dedicated, cache, holds)
			}
		}
	}
}

func TestHoldFollowsTheLoad(t *testing.T) {
	l := idleLoops(t, dedicatedCache(2))[0]
	l.considerHold(holdGap + 1)
	wantHold(t, l, false, "after a long gap")
	l.considerHold(holdGap)
	wantHold(t, l, true, "after a short gap")
	l.timerExpired()
	wantHold(t, l, true, "after an interrupt")
	expireHold(l, 100)
	wantHold(t, l, true, "with many requests")
	for pause := time.Millisecond; pause < 4*holdBackoff; pause *= 2 {
		expireHold(l, 1)
		wantHold(t, l, false, "with few requests")
		l.clock += min(pause, holdBackoff) - 1
		l.considerHold(1)
		wantHold(t, l, false, "during the pause")
		l.clock++
		l.considerHold(1)
		wantHold(t, l, true, "after the pause")
	}
}

func TestLastProcessorIsReleased(t *testing.T) {
	all := idleLoops(t, dedicatedCache(2))
	first, last := all[0], all[1]
	first.considerHold(1)
	last.considerHold(exclusiveGap + 1)
	wantHold(t, last, false, "after a gap in which the runtime would take the processor")
	last.considerHold(exclusiveGap)
	wantHold(t, last, true, "after a short gap")
	expireHold(last, 100)
	wantHold(t, last, false, "at the end of the hold")

	last.considerHold(1)
	last.clock += time.Hour // every wait seems long
	for range maxLongWaits {
		wantHold(t, last, true, "before too many long gaps")
		last.poller.interrupt()
		last.block()
	}
	wantHold(t, last, false, "after too many long gaps")
	if n := first.server.loops.holding.Load(); n != 1 {
		t.Errorf("%d loops are counted as holding", n)
	}
}

func TestHoldYieldsToCalls(t *testing.T) {
	l := idleLoops(t, dedicatedCache(2))[0]
	l.considerHold(1)
	l.server.env.Gate.Dispatched.Add(1)
	expireHold(l, 100)
	wantHold(t, l, false, "after a call")
	l.clock += holdBackoff - 1
	l.considerHold(1)
	wantHold(t, l, false, "soon after a call")
	l.clock++
	l.considerHold(1)
	wantHold(t, l, true, "long after a call")
}

func TestHoldYieldsToWaiters(t *testing.T) {
	r := newRoundRig(t, 1)
	if err := r.loop.poller.openTimer(); err != nil {
		t.Fatal(err)
	}
	serve := func() { // ignores the timer, which expires if the test is delayed
		isTimer := func(e syscall.EpollEvent) bool { return e.Fd == timerEvent }
		r.loop.serve(slices.DeleteFunc(r.loop.poller.poll(), isTimer))
	}
	r.loop.considerHold(1)
	r.send(0, "get a\r\n")
	serve()
	wantHold(t, r.loop, true, "after a request that did not wait")
	r.send(0, "touch lock 0\r\n")
	serve()
	wantHold(t, r.loop, false, "while a request waits")
}

func TestHoldLastsWithoutDescriptors(t *testing.T) {
	l := idleLoops(t, dedicatedCache(2))[0]
	l.considerHold(1)
	fd := l.poller.fd
	l.poller.fd = -1 // it cannot be duplicated
	expireHold(l, 0)
	l.poller.fd = fd
	wantHold(t, l, true, "while the loop cannot park")
	expireHold(l, 0)
	wantHold(t, l, false, "once it can")
}

// TestWakeEndsBlock hangs if the wake-up is lost.
func TestWakeEndsBlock(t *testing.T) {
	l := idleLoops(t, dedicatedCache(2))[0]
	l.considerHold(1)
	for range 200 {
		l.poller.ringAfter(time.Hour)
		c := &sock{loop: l}
		go c.wake()
		for woken := []*sock(nil); len(woken) == 0; woken, _ = l.takeWoken() {
			l.wait()
		}
	}
}

// TestIdleTimeoutAfterHold checks that a loop returns to its deadlines when the requests stop.
func TestIdleTimeoutAfterHold(t *testing.T) {
	config := dedicatedCache(2)
	config.IdleTimeout = 300 * time.Millisecond
	s := New(config)
	s.portable = false
	defer s.Shutdown(context.Background())
	addr := serveOwned(t, s)
	var c net.Conn
	testutil.Eventually(t, "a hold", func() bool {
		if c != nil {
			c.Close()
		}
		c = testutil.Dial(t, addr)
		for i := 0; i < 200 && noop(c) == "MN\r\n"; i++ {
			if s.loops.holding.Load() > 0 {
				return true
			}
		}
		return false
	})
	if _, err := c.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("an idle connection: %v", err)
	}
	testutil.Eventually(t, "the end of the hold", func() bool { return s.loops.holding.Load() == 0 })
}
