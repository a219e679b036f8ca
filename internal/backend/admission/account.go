package admission

import (
	"context"
	"sync"
	"time"

	"weensydb/internal/base/chans"
)

// An Account is the memory that a goroutine holds in a Budget. Set the exported fields before use.
// It is not safe for concurrent use.
type Account struct {
	Budget   *Budget
	Counters *Counters

	// Meter, if set, is that of a multiplexed connection. While requests wait for memory, only one
	// of its Accounts at a time joins them. A client that does not read is thus found out at the cost
	// of one request, as on a text connection.
	Meter   *Meter
	hasTurn bool

	held    int64
	moved   int64  // bytes since the last progress
	stall   Stall  // as last reported
	tracked *owner // nil until the Budget has to know the Account
}

// An owner is the part of an Account that the Budget's timer uses.
type owner struct {
	Claim
	woken chan struct{} // holds one token

	mu        sync.Mutex
	interrupt func() // of the transfer in progress; nil if there is none, or after it was called
}

func (o *owner) wake() {
	chans.Signal(o.woken)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.interrupt != nil && o.Revoked() {
		o.interrupt()
		o.interrupt = nil
	}
}

// arm sets the function that a revocation calls, and reports whether there was one.
func (o *owner) arm(interrupt func()) (wasArmed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	wasArmed, o.interrupt = o.interrupt != nil, interrupt
	return wasArmed
}

func (a *Account) owner() *owner {
	if a.tracked == nil {
		a.tracked = &owner{woken: make(chan struct{}, 1)}
		a.tracked.Wake, a.tracked.meter = a.tracked.wake, a.Meter
	}
	return a.tracked
}

// Held returns how many bytes are charged.
func (a *Account) Held() int64 { return a.held }

// Take charges n bytes if they are free now. It takes no lock.
func (a *Account) Take(n int64) bool {
	if !a.Budget.Take(n) && !a.Budget.TakeSmall(n, a.held) {
		return false
	}
	a.held += n
	return true
}

// Force charges n bytes that are in memory already.
func (a *Account) Force(n int64) {
	a.Budget.Force(n)
	a.held += n
}

// Trim returns what a holds beyond n bytes.
func (a *Account) Trim(n int64) {
	if surplus := a.held - n; surplus > 0 {
		a.Budget.Refund(surplus)
		a.held = n
	}
}

// Reserve charges n bytes, and waits for them until ctx ends or stop is closed. It fails at once if
// the Account would exceed Budget.MaxRequest.
func (a *Account) Reserve(ctx context.Context, stop <-chan struct{}, n int64) bool {
	if a.Take(n) {
		return true
	}
	if a.held+n > a.Budget.MaxRequest() {
		return false
	}
	a.Counters.BufferWaits.Add(1)
	a.Resume()
	o := a.owner()
	waitedBefore := o.arrival != 0 // so it may hold the overdraft, and must not lose that
	a.Budget.book(&o.Claim)        // or each call of a stalled connection would in turn be the newest waiter
	// The call that has the turn may be queued for the overdraft, so its owner must not wait for the turn.
	needsTurn := a.Meter != nil && !a.Budget.hasOverdraft(&o.Claim)
	if needsTurn && !a.awaitTurn(ctx, stop) {
		return false
	}
	for a.awaitGrant(ctx, stop, n) {
		if waitedBefore || !a.Meter.isPaused() {
			a.held += o.Collect()
			a.Meter.trust(true)
			return true
		}
		// The request cannot proceed, and its memory may be what the other connections need to
		// release the allowance.
		a.Budget.Withdraw(&o.Claim, false)
		for a.Meter.isPaused() {
			select {
			case <-time.After(busyInterval):
			case <-stop:
				return false
			case <-ctx.Done():
				return false
			}
		}
	}
	return false
}

// awaitTurn waits until the call has its connection's turn or needs none. It reports false if it gave up.
func (a *Account) awaitTurn(ctx context.Context, stop <-chan struct{}) bool {
	if a.hasTurn || a.takeTurn() {
		return true
	}
	a.Budget.addWaitingBytes(a.held)
	defer a.Budget.addWaitingBytes(-a.held)
	for !a.hasTurn && (a.Budget.Contended() || a.Meter.isPaused()) {
		select {
		case a.Meter.turn <- struct{}{}:
			a.hasTurn = true
		case <-time.After(quietInterval):
		case <-stop:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// awaitGrant queues for n bytes, and reports whether they can be collected.
func (a *Account) awaitGrant(ctx context.Context, stop <-chan struct{}, n int64) bool {
	if a.Meter != nil {
		a.Meter.queuedCalls.Add(1)
		defer a.Meter.queuedCalls.Add(-1)
	}
	o := a.tracked
	a.Budget.Enqueue(&o.Claim, Demand{Need: n, Held: a.held, booked: true})
	for !o.Granted() {
		select {
		case <-o.woken:
			continue
		case <-stop:
		case <-ctx.Done():
		}
		a.untrack(false)
		return false
	}
	return true
}

// Transfer runs f, which waits for the client or on its behalf, and returns how many bytes it has
// moved. If such waits make no progress while others need the memory, interrupt is called to end f,
// and Transfer returns false. interrupt must not block, and is never called after Transfer returns.
func (a *Account) Transfer(stall Stall, interrupt func(), f func() int) bool {
	if a.held == 0 {
		f()
		return true
	}
	if stall == StallWait {
		a.endTurn()
	}
	o := a.owner()
	o.arm(interrupt)
	if progressed := a.moved > a.held/ProgressShare; progressed || stall != a.stall {
		a.moved, a.stall = 0, stall
		a.Budget.Report(&o.Claim, Usage{Held: a.held, Stall: stall}, true)
	}
	if o.Revoked() {
		o.wake()
	}
	a.moved += int64(f())
	if o.arm(nil) {
		return true
	}
	a.Meter.trust(false)
	a.Counters.Reclaimed[stall].Add(1)
	return false
}

// Resume notes that the transfers have ended, so the memory cannot be reclaimed until the next.
func (a *Account) Resume() {
	if a.stall != NotStalled {
		a.stall = NotStalled
		a.Budget.Report(&a.tracked.Claim, Usage{Held: a.held}, true)
	}
}

// Release returns all memory. The Account can be used again.
func (a *Account) Release() {
	a.endTurn()
	a.Budget.Refund(a.held)
	if a.held = 0; a.tracked != nil {
		a.untrack(!a.tracked.Revoked())
	}
}

func (a *Account) takeTurn() bool {
	select {
	case a.Meter.turn <- struct{}{}:
		a.hasTurn = true
	default:
	}
	return a.hasTurn
}

func (a *Account) endTurn() {
	if a.hasTurn {
		a.hasTurn = false
		<-a.Meter.turn
	}
}

func (a *Account) untrack(completed bool) {
	a.Budget.Withdraw(&a.tracked.Claim, completed)
	a.tracked, a.stall, a.moved = nil, NotStalled, 0
}
