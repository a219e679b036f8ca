package admission

import (
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
)

const (
	// StreamCost estimates the memory of an HTTP/2 stream: a goroutine, a header and two buffers.
	StreamCost = 24 << 10

	// freeLoad is what a connection may hold without the allowance: the number of connections bounds it.
	freeLoad = 3*StreamCost - 1

	// loadStep is the unit in which a connection takes from the allowance.
	loadStep = 4 * StreamCost

	// turnReserve covers a stream and its flow-control window.
	turnReserve = 2 * loadStep
)

// A Meter bounds the memory that a multiplexed connection holds outside its calls: streams that wait
// for the client, and input that nothing has read yet. Beyond freeLoad, this load is charged to an
// allowance. A connection that cannot get more is not read, so its requests stay in the socket. One
// that stalls while others wait is closed.
//
// The allowance is a Budget of its own, because a call that has been granted memory for its body
// must not wait for the same memory to receive it. A Meter is safe for concurrent use.
type Meter struct {
	allowance *Budget
	place     *Place
	reclaim   func()
	changed   chan struct{} // holds one token
	claim     Claim
	turn      chan struct{} // holds a token while a call of the connection has its turn; see Account
	paused    atomic.Bool   // Admit waits, so the connection is not read; it changes under mu

	// A connection is not stalled while a call is queued for memory, if it has used its last grant.
	queuedCalls atomic.Int32
	trusted     atomic.Bool

	mu     sync.Mutex
	load   int64
	held   int64 // charged to allowance
	moved  int64 // by how much the load has fallen, plus the bytes sent, since the last report
	queued bool  // claim is in the queue, or its grant has not been collected
	closed bool
	timer  *time.Timer // runs while claim is known to allowance
}

// NewMeter returns the Meter of a connection. reclaim must close it without blocking.
func NewMeter(allowance *Budget, p *Place, reclaim func()) *Meter {
	m := &Meter{allowance: allowance, place: p, reclaim: reclaim, changed: make(chan struct{}, 1), turn: make(chan struct{}, 1), moved: maxMoved}
	m.claim.Wake = func() {
		chans.Signal(m.changed)
		if m.claim.Revoked() {
			m.reclaim()
		}
	}
	return m
}

// isPaused reports whether the connection waits for the allowance. m may be nil.
func (m *Meter) isPaused() bool { return m != nil && m.paused.Load() }

// trust notes that a call was granted memory, or has stalled with it. m may be nil.
func (m *Meter) trust(trusted bool) {
	if m != nil {
		m.trusted.Store(trusted)
	}
}

// Admit adds n bytes to the load, and first waits until they are covered. It returns false after
// Close. Only the connection's reader calls it.
func (m *Meter) Admit(n int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for !m.closed && m.load+n > freeLoad+m.held && !m.growLocked() {
		m.paused.Store(true)
		m.mu.Unlock()
		select {
		case <-m.changed:
		case <-time.After(quietInterval): // a guest is not queued, and may have been promoted
		}
		m.mu.Lock()
	}
	m.paused.Store(false)
	if m.queued && !m.closed && !m.growLocked() { // the load has fallen instead
		m.withdrawLocked()
		m.trackLocked()
	}
	m.load += n
	return !m.closed
}

// growLocked takes one more step from the allowance, or else queues for it. A guest has proved
// nothing, so it gets only what is plentiful, and cannot make a client wait.
func (m *Meter) growLocked() bool {
	switch {
	case m.queued && m.claim.Granted():
		m.claim.Collect()
		m.queued = false
	case m.queued:
		return false
	case m.allowance.TakeOptional(loadStep):
	case !m.place.Active():
		return false
	case !m.allowance.Take(loadStep):
		m.queued = true
		m.allowance.Enqueue(&m.claim, Demand{Need: loadStep, Held: m.held})
		return false
	}
	m.held += loadStep
	m.trackLocked()
	return true
}

// Load returns the bytes that were admitted and not released.
func (m *Meter) Load() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.load
}

// Release lowers the load by n bytes, and notes that sent bytes have been delivered. Both are progress.
func (m *Meter) Release(n, sent int64) { m.add(-n, n+sent) }

// Shift changes the load by n bytes without waiting, for a stream that another limit covers at times.
func (m *Meter) Shift(n int64) { m.add(n, 0) }

func (m *Meter) add(n, moved int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.load += n
	if m.isPaused() && n < 0 {
		chans.Signal(m.changed)
	}
	if m.held == 0 {
		return
	}
	m.moved += moved
	m.trimLocked()
}

// trimLocked returns what the load does not need. While a call has its turn, it keeps enough for
// the input that takes the place of what that call has read.
func (m *Meter) trimLocked() {
	unused := freeLoad + m.held - m.load - int64(len(m.turn))*turnReserve
	if surplus := min(m.held, unused/loadStep*loadStep); surplus > 0 && !m.isPaused() {
		m.held -= surplus
		m.allowance.Refund(surplus)
	}
}

func (m *Meter) trackLocked() {
	if m.timer == nil && !m.closed {
		m.timer = time.AfterFunc(reportInterval, m.report)
	}
}

const (
	// reportInterval is how often a Meter that holds memory reports its progress.
	reportInterval = StallGrace / 20

	// maxMoved makes the first report of a claim count as progress.
	maxMoved = 1 << 40
)

func (m *Meter) report() {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch m.trimLocked(); {
	case m.closed:
		return
	case m.queued:
	case m.held == 0:
		m.withdrawLocked()
		m.timer = nil
		return
	default:
		progressed := m.moved > m.held/ProgressShare || m.trusted.Load() && m.queuedCalls.Load() > 0
		if progressed {
			m.moved = 0
		}
		m.allowance.Report(&m.claim, Usage{Held: m.held, Stall: StallReply}, progressed)
	}
	m.timer.Reset(reportInterval)
}

func (m *Meter) withdrawLocked() {
	m.allowance.Withdraw(&m.claim, false)
	m.queued, m.moved = false, maxMoved
}

// Close returns the memory, and ends Admit.
func (m *Meter) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.allowance.Refund(m.held)
	m.withdrawLocked()
	m.held, m.closed = 0, true
	chans.Signal(m.changed)
}
