// Package lowlevel has the types that lie below the Go API. Package client builds transactions, locks and mailboxes
// on a Coordinator, which both a Client and an embedded database provide. Programs only pass these types on.
package lowlevel

import (
	"context"
	"time"

	"weensydb/internal/wire"
)

// A Coordinator is a database, remote or embedded. Item is client.Item. Its errors are those of package client, and
// are not wrapped in an OpError.
type Coordinator[Item any] interface {
	// ReadAll returns a consistent snapshot of keys, and omits the missing ones. A placeholder of
	// Fetch is returned with flags that mark it, so that the commit can depend on its token.
	ReadAll(ctx context.Context, keys []string) (map[string]Item, error)

	// Reread is ReadAll without the values of the first known keys, of which only the CAS tokens are valid.
	Reread(ctx context.Context, keys []string, known int) (map[string]Item, error)

	// Commit applies all steps atomically. If a step's condition does not hold, it applies none and
	// returns ErrAborted. If name is not empty, it only prepares the steps under that name.
	Commit(ctx context.Context, name string, steps []Step) error

	// Coordinate executes r. If r has to wait, it returns ErrBusy after r.Wait ms or when patience
	// is done, unless r has succeeded by then. If ctx is done it returns immediately, with
	// ErrUnknownOutcome if r may have taken effect.
	Coordinate(ctx, patience context.Context, r *wire.Coordination) (Answer, error)

	// SendAfter appends a message that becomes available after delay, at most once. number is as in a Step.
	SendAfter(ctx context.Context, mailbox string, body []byte, delay time.Duration, number *uint64) error

	// Life returns a context that is canceled when the database is closed.
	Life() context.Context
}

// An Answer is the result of Coordinator.Coordinate.
type Answer struct {
	Number uint64 // the grant's fencing token, or the message's number
	Token  uint64 // identifies the lease of a message
	Body   []byte // the message's body

	// These describe a message that was leased or peeked at.
	Deliveries int
	Attempts   int
	Age        time.Duration // of a delayed message, the time left
	State      string        // only for wire.Peek

	// Ends is the earliest time at which the lease can expire. It is measured on the monotonic
	// clock, from when the request was sent.
	Ends time.Time

	// Deadline replaces Ends, if it is later, for a message that was waited for.
	Deadline time.Time

	Database uint64 // the identity of the one that has answered; 0 if it is unknown, or embedded
}

// LeaseEnds computes Answer.Ends from the time at which a request was sent, the time that it waited
// and the duration of its lease. The last two are in milliseconds.
func LeaseEnds(sent time.Time, waited, lease int64) time.Time {
	return sent.Add(time.Duration(waited+lease) * time.Millisecond)
}

// A Step is one element of a commit: a condition on a key, a change to it, or both. For Hold,
// Consume and Enqueue, Key is the name of a lock or a mailbox.
type Step struct {
	Kind StepKind
	Key  string

	// Guarded makes the commit conditional: the key's CAS token must equal Seen or, if Seen is 0,
	// the key must not exist.
	Guarded bool
	Seen    uint64

	Value []byte // for Put and Enqueue
	Properties

	// Token is the item's new CAS token for Put, where 0 lets the database assign one. For Consume
	// it identifies the message's lease.
	Token uint64

	Delay  time.Duration // for Enqueue
	Number *uint64       // for Enqueue; unless it is nil, a commit that succeeds stores the message's number there

	Database uint64 // that has issued Seen, for Hold and Consume; 0 for any
}

// StepKind is the action of a Step.
type StepKind uint8

const (
	Expect  StepKind = iota // only check the condition
	Put                     // store Value with Properties
	Remove                  // delete the item; always guarded by a CAS token
	Hold                    // check that the lock is held with the fencing token Seen
	Consume                 // acknowledge the leased message whose number is Seen
	Enqueue                 // send Value as a message
	Touch                   // give the item the expiry of Properties; always guarded by a CAS token
)

// Named reports whether the Key of such a Step names a lock or a mailbox.
func (k StepKind) Named() bool { return k == Hold || k == Consume || k == Enqueue }
