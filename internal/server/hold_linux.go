package server

import (
	"syscall"
	"time"
)

// Parking in the runtime's poller costs three more system calls and a pass of the scheduler than
// blocking in epoll_wait, which is a quarter of the work for a lone request. But a loop that blocks
// holds its processor, in the runtime's sense, and no other goroutine can use it meanwhile.
//
// So a loop blocks only during a hold, which begins when requests arrive often and lasts until a
// timer ends it. None begins while clients need other goroutines; see loop.mayHold.
//
// A hold is exclusive if it leaves no processor free. It is never extended, because the loop must park
// before the runtime polls for anyone else. And the runtime's monitor then takes the processor from a
// call that blocks for more than about 70 µs, which costs more than parking. So it needs shorter gaps.
type hold struct {
	exclusive bool // all other loops were holding when it began
	waits     int
	longWaits int           // beyond exclusiveGap
	until     time.Duration // by the loop's clock

	penalty    time.Duration // the pause after the latest hold, if that did not pay
	notBefore  time.Duration // by the loop's clock
	dispatched uint64        // Gate.Dispatched, as last seen
}

const (
	holdTime    = 4 * time.Millisecond // below the 10 ms after which the runtime preempts a goroutine
	holdBackoff = 100 * time.Millisecond

	holdGap      = 500 * time.Microsecond // the longest mean time between requests that is worth a hold
	exclusiveGap = 50 * time.Microsecond
	maxLongWaits = 8 // so many longer gaps end an exclusive hold
)

// park waits in the runtime's poller, and then begins a hold if that is likely to pay.
func (l *loop) park() []syscall.EpollEvent {
	events := l.poller.wait()
	if l.poller.parked != 0 && len(events) > 0 {
		l.considerHold(l.now() - l.poller.parked)
	}
	return events
}

// considerHold is called when the loop has been idle for gap.
func (l *loop) considerHold(gap time.Duration) {
	if gap > holdGap || !l.mayHold() {
		return
	}
	all := &l.server.loops
	l.hold.exclusive = int(all.holding.Add(1)) >= len(all.all)
	if l.hold.exclusive && gap > exclusiveGap {
		all.holding.Add(-1)
		return
	}
	l.poller.blocks.Store(true)
	if !l.hold.exclusive {
		l.poller.unregister() // or each event would also wake an idle thread
	}
	l.extendHold()
}

func (l *loop) extendHold() {
	l.hold.waits, l.hold.longWaits, l.hold.until = 0, 0, l.now()+holdTime
	l.poller.ringAfter(holdTime)
	if !l.hold.exclusive {
		l.yield() // this wakes another thread, which then polls for the runtime
	}
}

// block waits during a hold. It returns with the timer at the latest, so a deadline can be missed by holdTime.
func (l *loop) block() []syscall.EpollEvent {
	if !l.hold.exclusive {
		l.hold.waits++
		return l.poller.block()
	}
	began := time.Since(l.began)
	events := l.poller.block()
	if l.now()-began > exclusiveGap {
		l.hold.longWaits++
		if l.hold.longWaits == maxLongWaits {
			l.abandonHold()
		}
	}
	return events
}

// timerExpired extends or ends the hold, if there is one.
func (l *loop) timerExpired() {
	switch h := &l.hold; {
	case !l.poller.blocks.Load():
	case l.now() < h.until: // an interrupt
		l.poller.ringAfter(h.until - l.now())
	case h.exclusive:
		h.penalty = 0
		l.endHold()
	case h.waits < int(holdTime/holdGap) || !l.mayHold():
		l.abandonHold()
	default:
		h.penalty = 0
		l.extendHold()
	}
}

// abandonHold ends a hold that does not pay. The pause before the next doubles each time.
func (l *loop) abandonHold() {
	l.hold.penalty = min(max(2*l.hold.penalty, time.Millisecond), holdBackoff)
	l.backOff(l.hold.penalty)
}

// mayHold reports whether a hold is allowed. Connections and requests that goroutines serve postpone it.
func (l *loop) mayHold() bool {
	if n := l.server.env.Gate.Dispatched.Load(); n != l.hold.dispatched {
		l.hold.dispatched, l.hold.notBefore = n, l.now()+holdBackoff
	}
	return l.now() >= l.hold.notBefore
}

// backOff ends the hold, if there is one, and prevents another for d.
func (l *loop) backOff(d time.Duration) {
	l.hold.notBefore = max(l.hold.notBefore, l.now()+d)
	l.endHold()
}

func (l *loop) endHold() {
	p := l.poller
	if !p.blocks.Load() {
		return
	}
	if !l.hold.exclusive {
		if err := p.register(); err != nil { // most likely for lack of a descriptor
			l.extendHold()
			return
		}
	}
	p.blocks.Store(false)
	l.server.loops.holding.Add(-1)
}
