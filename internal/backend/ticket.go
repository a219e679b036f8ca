package backend

import (
	"sync/atomic"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/store"
)

// A Ticket lets a call wait without a goroutine: the backend completes it, which wakes the caller.
// It serves one call at a time.
type Ticket struct {
	// Impatient makes a request fail instead of waiting for a key that a prepared transaction holds.
	Impatient bool

	// Grant is that of the caller, or nil if there are no users. The front end has checked the
	// names in the request, and the backend checks those that only it knows; see Restrict.
	Grant *auth.Grant

	// Cancel ends the wait, and is nil if that cannot be done. The backend sets it before it returns.
	Cancel func()

	// NotExecuted promises that the request has had no effect and will have none: completion only
	// says when to try again. The backend may set it before it returns.
	NotExecuted bool

	// Delayed is set by a Router if the request has waited for a leader.
	Delayed bool

	// Need is the size of a value that a Router could not return. It asks Result.Room for that much
	// when the request is executed again. A caller that gives up the request instead sets Need to 0.
	Need int

	// WaitFrom is when the Wait of a routed request for a lock or a message begins.
	WaitFrom time.Time

	// Disk is set by the backend if the request has started a disk read.
	Disk Disk

	Journey Journey

	wake    func()
	release func() // see Hold
	deliver func(*store.Request, *store.Result)
	done    atomic.Bool
	gone    atomic.Bool // see Discard
	finally atomic.Pointer[func()]
}

// A Disk can read the values of later requests while one waits.
type Disk interface {
	// ReadAhead is a hint that a get of key will follow. It reports false if it accepts no more.
	ReadAhead(key []byte) bool
}

// NewTicket returns a Ticket whose completion calls wake, which must not block.
func NewTicket(wake func()) *Ticket { return &Ticket{wake: wake} }

// SetWake replaces the function that completion calls. No call may be in progress.
func (t *Ticket) SetWake(wake func()) { t.wake = wake }

// Complete tells the caller that its result is ready.
func (t *Ticket) Complete() {
	wake := t.wake // once t is done, the caller may reuse it
	t.done.Store(true)
	if t.finally.Load() != nil {
		t.runFinally()
	}
	wake()
}

// Finally calls f when the call in progress is complete. It is for a caller that leaves, while the backend
// still holds memory that is charged to it.
func (t *Ticket) Finally(f func()) {
	t.finally.Store(&f)
	if t.Done() {
		t.runFinally()
	}
}

func (t *Ticket) runFinally() {
	if f := t.finally.Swap(nil); f != nil {
		(*f)()
	}
}

// Deliver is Complete for a backend that has executed a copy of the request. fill runs on the
// caller's goroutine, possibly more than once, and writes the result to res, req.Tx and req.Lock.
// The backend accounts for the memory of the values until then.
func (t *Ticket) Deliver(fill func(req *store.Request, res *store.Result)) {
	t.deliver = fill
	t.Complete()
}

// Discard follows Abandon if the caller will neither collect the result nor use t again. A Router then
// stops repeating a request that was refused.
func (t *Ticket) Discard() {
	t.Journey.Detach().Leave()
	if t.gone.Store(true); t.release != nil {
		t.Hold(nil)
	}
}

// Hold is for a backend that keeps memory for a request until it is executed again. release, which
// may be nil, is called by the next Hold or by Discard.
func (t *Ticket) Hold(release func()) {
	if t.release != nil {
		t.release()
	}
	t.release = release
}

// Discarded reports whether Discard has been called.
func (t *Ticket) Discarded() bool { return t.gone.Load() }

// Done reports whether t has been completed.
func (t *Ticket) Done() bool { return t.done.Load() }

// Collect puts the result of a completed request into res.
func (t *Ticket) Collect(req *store.Request, res *store.Result) {
	if t.deliver != nil {
		t.deliver(req, res)
	} else {
		req.Lock.Complete(res)
	}
}

// Reset prepares t for the next call.
func (t *Ticket) Reset() {
	if t.done.Load() { // an unconditional store would be a memory barrier for every request
		t.done.Store(false)
		t.Cancel, t.NotExecuted, t.Delayed, t.deliver, t.Disk = nil, false, false, nil, nil
	}
}

// Restrict limits req to the prefixes of t.Grant, for a backend that passes req to a Table: the
// other locks of a grant and the keys of a prepared transaction are not in the request.
func (t *Ticket) Restrict(req *store.Request) {
	if t == nil || t.Grant == nil || !t.Grant.Restricted() {
		return
	}
	switch req.Op {
	case store.Commit, store.Abort:
		req.Permits = t.Grant.Permits
	case store.Coordinate:
		req.Lock.Permits = t.Grant.Permits
	case store.Transact:
		for i := range req.Tx.Requests {
			t.Restrict(&req.Tx.Requests[i])
		}
	}
}
