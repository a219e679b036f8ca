package throttle

import (
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/lockcheck"
	"weensydb/store"
)

const (
	// Clients count as giving up for hurriedPeriod after one has. The oldest waiter then gets every oldestTurn.
	hurriedPeriod = 2 * time.Second
	oldestTurn    = 8

	// While there are waiters, they are inspected at every tick. One that has been woken keeps its part of
	// the window for reservedTicks, and its keys for turnTicks.
	tick          = 50 * time.Millisecond
	reservedTicks = 2
	turnTicks     = 20

	// drainTime is how long the waiters keep their keys after the window was last full.
	drainTime = 4 * tick
)

// Config configures a Throttle. No function blocks.
type Config struct {
	// Stable and WhenStable are those of the log.
	Stable     func() uint64
	WhenStable func(barrier uint64, wake func())

	// Refuses reports whether the log fails all writes, which then need not wait.
	Refuses func() bool

	// Serves reports false for a request that belongs to another shard.
	Serves func(*store.Request) bool

	// Dropped counts the writes that were dropped.
	Dropped *atomic.Uint64
}

// A Throttle is the queue in front of one log. It is safe for concurrent use.
type Throttle struct {
	config   Config
	onStable func() // the method advance

	engaged    atomic.Bool  // a write may have to wait
	written    atomic.Int64 // an offset of the window
	nextSample atomic.Int64 // likewise

	mu           lockcheck.Mutex // guards the rest, and the waiters
	window       window
	queue        queue
	reserved     int64 // bytes for the waiters that have been woken
	turns        int
	hurriedUntil time.Time
	fullAt       time.Time // when a waiter last lacked room
	ticking      bool
	refusing     bool // see Config.Refuses
	closed       bool
	woken        []*backend.Ticket // for unlock to complete
}

// New returns a Throttle without waiters.
func New(c Config) *Throttle {
	th := &Throttle{config: c, window: newWindow()}
	th.onStable = th.advance
	return th
}

// Admit reports whether req, for which backend.Paces is true, may be executed now. The caller then calls Executed.
// Otherwise res has a status. If req waits, Admit completes t later, and the status then says whether to try again.
func (th *Throttle) Admit(req *store.Request, res *store.Result, t *backend.Ticket) (admitted, waits bool) {
	if !th.engaged.Load() || th.exempts(req, t) {
		return true, false
	}
	status, w := th.judge(req, res, t)
	if w != nil {
		t.NotExecuted = true
		t.Hold(func() { th.leave(w) })
	} else if status != store.OK {
		refuse(res, status)
	}
	return status == store.OK, w != nil
}

func (th *Throttle) exempts(req *store.Request, t *backend.Ticket) bool {
	waitedForKey := req.GiveUp != 0 // it was admitted before that
	return ofCoordinator(req, t) || waitedForKey || !th.config.Serves(req)
}

// judge returns store.OK for a request that is admitted, and a new waiter for one that has to wait.
func (th *Throttle) judge(req *store.Request, res *store.Result, t *backend.Ticket) (store.Status, *waiter) {
	th.mu.Lock()
	defer th.unlock()
	pipelined := t == nil || time.Since(backend.JourneyOf(t).LastTurn) < tick
	switch w := th.queue.waiters[t]; {
	case th.closed:
		return store.LogFailed, nil
	case w != nil && w.droppable(time.Now()):
		th.dropLocked(w)
		return backend.Dropped, nil
	case w != nil:
		w.idle = 0
		backend.JourneyOf(t).LastTurn = time.Now()
		return store.OK, nil
	case th.hasRoomLocked(pipelined) && !th.mustFollowLocked(req):
		return store.OK, nil
	case t == nil:
		return store.LogBusy, nil
	}
	refuse(res, store.LogBusy)
	return store.LogBusy, th.addLocked(req, res, t, false)
}

// mustFollowLocked reports whether req has to wait behind a waiter for one of its keys. Once the log has had room for a
// while, the remaining waiters lack only CPU time. A hot key's line would never end if new writes kept joining it.
func (th *Throttle) mustFollowLocked(req *store.Request) bool {
	overloaded := th.window.hurried || time.Since(th.fullAt) < drainTime
	return overloaded && th.queue.blocks(req)
}

func refuse(res *store.Result, status store.Status) {
	res.Outcome = store.Outcome{Status: status}
	res.Position = 0
}

// Executed takes the result of a request that Admit has admitted. One that has found no room in the log
// itself keeps its turn.
func (th *Throttle) Executed(req *store.Request, res *store.Result, t *backend.Ticket) {
	if res.Status == store.OK && !ofCoordinator(req, t) {
		size := recordSize(req, res)
		if end := th.written.Add(size); end >= th.nextSample.Load() {
			th.sample(res.Position, end, size)
		}
	}
	switch {
	case t == nil:
	case res.Status != store.LogBusy:
		t.Hold(nil) // see leave
	default:
		if w := th.keepTurn(req, res, t); w != nil {
			t.Hold(func() { th.leave(w) })
		}
	}
}

// keepTurn returns a new waiter that is already admitted, or nil if t has one.
func (th *Throttle) keepTurn(req *store.Request, res *store.Result, t *backend.Ticket) *waiter {
	th.mu.Lock()
	defer th.unlock()
	if th.queue.waiters[t] != nil {
		return nil
	}
	return th.addLocked(req, res, t, true)
}

func (th *Throttle) addLocked(req *store.Request, res *store.Result, t *backend.Ticket, admitted bool) *waiter {
	journey := backend.JourneyOf(t)
	w := &waiter{
		ticket: t, result: res, keys: keysOf(req), admitted: admitted,
		since: time.Now().Add(-journey.Waited), size: sizeOf(req) + int64(journey.Following),
	}
	th.queue.add(w)
	if !th.ticking {
		th.ticking = true
		time.AfterFunc(tick, th.inspect)
	}
	return w
}

// leave is called when w has been executed, or its caller will not execute it again.
func (th *Throttle) leave(w *waiter) {
	th.mu.Lock()
	defer th.unlock()
	switch {
	case th.queue.waiters[w.ticket] != w:
	case !w.ticket.Discarded():
		th.removeLocked(w)
	case w.admitted:
		th.dropLocked(w)
	default:
		th.dropLocked(w)
		th.woken = append(th.woken, w.ticket)
	}
}

func (th *Throttle) removeLocked(w *waiter) {
	th.unreserveLocked(w)
	th.queue.remove(w)
}

func (th *Throttle) unreserveLocked(w *waiter) {
	th.reserved -= w.reserved
	w.reserved = 0
}

func (th *Throttle) dropLocked(w *waiter) {
	th.removeLocked(w)
	th.config.Dropped.Add(1)
	th.hurryLocked()
}

func (w *waiter) droppable(now time.Time) bool {
	return backend.JourneyOf(w.ticket).Withdrawn() && now.Sub(w.since) >= backend.MinDropWait
}

// inspect drops the waiters whose clients have given up, and ends the turns that are not used.
func (th *Throttle) inspect() {
	refusing := th.config.Refuses()
	th.mu.Lock()
	defer th.unlock()
	now := time.Now()
	for t, w := range th.queue.waiters {
		if backend.JourneyOf(t).Withdrawn() {
			th.hurryLocked()
		}
		switch {
		case !w.admitted && w.droppable(now):
			th.dropLocked(w)
			refuse(w.result, backend.Dropped)
			th.woken = append(th.woken, t)
		case w.admitted && t.Done():
			th.ageTurnLocked(w)
		}
	}
	if now.After(th.hurriedUntil) {
		th.window.hurried = false
	}
	th.ticking = len(th.queue.waiters) > 0 || th.window.hurried
	th.refusing = refusing && th.ticking
	if th.ticking {
		time.AfterFunc(tick, th.inspect)
	}
}

// ageTurnLocked counts a tick in which w has not used its turn, for example because its client has stopped reading.
func (th *Throttle) ageTurnLocked(w *waiter) {
	w.idle++
	if w.idle >= reservedTicks {
		th.unreserveLocked(w)
	}
	if w.idle >= turnTicks {
		th.removeLocked(w)
	}
}

// hurryLocked notes that a client has given up. A tick is due.
func (th *Throttle) hurryLocked() {
	th.window.hurried = true
	th.hurriedUntil = time.Now().Add(hurriedPeriod)
}

// hasRoomLocked reports whether the window admits another write.
func (th *Throttle) hasRoomLocked(pipelined bool) bool {
	size := th.window.size()
	if pipelined {
		size += min(size, pipelineSlack)
	}
	used := th.window.unfinished(th.written.Load()) + th.reserved
	return th.refusing || used < size
}

// sample times a write of size bytes that ends at an offset.
func (th *Throttle) sample(barrier uint64, end, size int64) {
	if barrier <= th.config.Stable() { // the log does not sync before a reply, or the write has changed nothing
		return
	}
	th.mu.Lock()
	first := len(th.window.samples) == 0
	if first || end > th.window.samples[len(th.window.samples)-1].end {
		th.window.begin(barrier, end, size, time.Now())
	}
	th.unlock()
	if first {
		th.config.WhenStable(barrier, th.onStable)
	}
}

// advance is called when the oldest sample has finished.
func (th *Throttle) advance() {
	var next uint64
	th.mu.Lock()
	finished := th.window.finish(th.config.Stable(), th.written.Load(), time.Now())
	if finished && len(th.window.samples) > 0 {
		next = th.window.samples[0].barrier
	}
	th.unlock()
	if next != 0 {
		th.config.WhenStable(next, th.onStable)
	}
}

// unlock gives turns while there is room, releases mu, and wakes the waiters.
func (th *Throttle) unlock() {
	for th.queue.ready.Len() > 0 && th.hasRoomLocked(false) {
		th.turns++
		w := th.queue.take(th.window.hurried && th.turns%oldestTurn != 0)
		w.admitted = true
		w.reserved = w.size
		th.reserved += w.size
		th.woken = append(th.woken, w.ticket)
	}
	if th.queue.ready.Len() > 0 {
		th.fullAt = time.Now()
	}
	th.publishLocked()
	woken := th.woken
	th.woken = nil
	th.mu.Unlock()
	for _, t := range woken {
		t.Complete()
	}
}

// publishLocked updates what writes read without the lock.
func (th *Throttle) publishLocked() {
	var next int64
	if n := len(th.window.samples); n > 0 {
		next = th.window.samples[n-1].end + min(sampleBytes, th.window.size()/8)
	}
	th.nextSample.Store(next)
	th.engaged.Store(th.closed || len(th.queue.waiters) > 0 || !th.hasRoomLocked(false))
}

// Close wakes all waiters. Until Reset, writes fail with store.LogFailed, and so go to the next leader.
func (th *Throttle) Close() {
	th.mu.Lock()
	defer th.unlock()
	th.closed = true
	for t, w := range th.queue.waiters {
		if !w.admitted {
			th.woken = append(th.woken, t)
		}
	}
	th.queue = queue{}
	th.reserved = 0
}

// Reset is Close, after which the Throttle is as new.
func (th *Throttle) Reset() {
	th.Close()
	th.mu.Lock()
	defer th.unlock()
	th.closed = false
	th.window = newWindow()
}
