package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// A Coordinator is the database, remote or embedded, that holds locks and mailboxes. Its errors are
// not wrapped in an OpError.
type Coordinator interface {
	Transactor

	// Coordinate executes r. If r has to wait, it returns ErrBusy after r.Wait ms or when patience
	// is done, unless r has succeeded by then. If ctx is done it returns immediately, with
	// ErrUnknownOutcome if r may have taken effect.
	Coordinate(ctx, patience context.Context, r *wire.Coordination) (Answer, error)

	// Life returns a context that is canceled when the database is closed.
	Life() context.Context
}

// An Answer is the result of Coordinator.Coordinate.
type Answer struct {
	Number uint64 // the grant's fencing token, or the message's number
	Token  uint64 // identifies the lease of a message
	Body   []byte // the message's body

	// These describe the message of a wire.Claim or a wire.Peek. A wire.Take may set them too.
	Deliveries int
	Attempts   int           // of a leased message; 0 if the database does not count them
	Age        time.Duration // of a delayed message, the time left
	State      MessageState  // only for wire.Peek

	// Ends is the earliest time at which the lease can expire. It is measured on the monotonic
	// clock, from when the request was sent.
	Ends time.Time

	// deadline replaces Ends, if it is later, for a message that was waited for.
	deadline time.Time

	database uint64 // the identity of the one that has answered; 0 if it is unknown, or embedded
}

// LeaseEnds computes Answer.Ends from the time at which a request was sent, the time that it waited
// and the duration of its lease. The last two are in milliseconds.
func LeaseEnds(sent time.Time, waited, lease int64) time.Time {
	return sent.Add(time.Duration(waited+lease) * time.Millisecond)
}

// forever is a wait that ends with its context only.
const forever = wire.MaxTime

// ask lets db carry out r, which waits for as long as ctx allows if r.Wait is forever.
// If ctx ends before that, ask still returns what has happened, if it can learn that
// within a moment.
func ask(ctx context.Context, db Coordinator, r *wire.Coordination) (Answer, error) {
	if err := checkNames(r.Names); err != nil {
		return Answer{}, err
	}
	if err := checkOp(db, r.Op); err != nil {
		return Answer{}, err
	}
	longer, cancel := prolong(ctx, farewell)
	defer cancel()
	tried := false // an attempt was not answered
	for retry := handshake.NewBackoff(firstRetry, maxPause); ; retry.Pause(ctx) {
		if err := ctx.Err(); err != nil {
			return Answer{}, unknownIf(tried, err)
		}
		a, err := db.Coordinate(longer, ctx, r)
		tried = tried || errors.Is(err, ErrUnknownOutcome)
		switch {
		case errors.Is(err, ErrBusy) && r.Wait == forever: // ctx has ended, or the server was stopped
			continue
		case err != nil && ctx.Err() != nil:
			err = fmt.Errorf("%w: %w", ctx.Err(), err)
		}
		return a, unknownIf(tried, err)
	}
}

// checkNames says what is wrong with the names of locks, or of a mailbox.
func checkNames(names []string) error {
	if len(names) == 0 || len(names) > wire.MaxLocks {
		return fmt.Errorf("%w: a lock has 1 to %d names, not %d", ErrKey, wire.MaxLocks, len(names))
	}
	for _, name := range names {
		if err := wire.CheckKey(protocol, []byte(name)); err != nil {
			return fmt.Errorf("%w: %w", ErrKey, err)
		}
	}
	return nil
}

// farewell is how much longer than its context an operation may take to leave nothing
// behind: a lock that nobody knows to hold, a message that nobody reads.
const farewell = time.Second

// prolong returns a context that ends d after ctx.
func prolong(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(d, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}

// milliseconds is d as the server knows times, rounded up; that of otherwise if d is 0.
func milliseconds(d, otherwise time.Duration) int64 {
	if d <= 0 {
		d = otherwise
	}
	return min(int64((d-1)/time.Millisecond+1), wire.MaxTime)
}
