package simulated

import (
	"context"
	"errors"
	"iter"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil/linear"
)

// patience is how long a client waits for a reply. Giving up during a fault is no failure.
const patience = 8 * time.Second

// A user is a client of one machine, in one protocol. It is for one goroutine. An error of its methods
// is a *failure, or else shows that the server has broken the protocol.
type user interface {
	// execute performs a request on an item, or a transaction of gets, sets, adds and increments.
	execute(op linear.Op) (linear.Answer, error)
	// lock returns nil if the lock is busy.
	lock(lease time.Duration) (*grant, error)
	send(body string) error
	// take returns nil if the mailbox is empty.
	take() (*message, error)
	deletePrefix(prefix string) error
	// list returns the watched items, and a position from which to watch them.
	list() (contents, uint64, error)
	// watch ends with an error, which may also be client.ErrCompacted.
	watch(ctx context.Context, after uint64) iter.Seq2[client.Event, error]
	close()
}

// A grant is a held lock. Its functions report whether it was still current.
type grant struct {
	fence  uint64
	write  func() (bool, error) // stores the fence in fencedKey
	unlock func() (bool, error)
}

// A message is a leased message. Its functions report whether the lease was still current.
type message struct {
	body  string
	ack   func() (bool, error)              // nil if receiving it has removed it
	lease func(time.Duration) (bool, error) // extends the lease, or with 0 gives the message back
}

// What the workloads use. Keys have the names of package linear, whose groups they divide among them.
const (
	lockName     = "lock"
	mailboxName  = "mailbox"
	messageLease = time.Second
	shortWait    = 100 * time.Millisecond // for a lock or a message
	watched      = "g"                    // the prefix of all keys but those that expire

	bankGroup        = 9000
	fencedGroup      = 9001
	firstPrefixGroup = 10000
)

var fencedKey = linear.KeyName(fencedGroup, 0)

// An outcome is what a client knows about a request.
type outcome string

const (
	answered  outcome = "answered"
	refused   outcome = "refused"   // it was not executed, and never will be
	abandoned outcome = "abandoned" // unknown, but it is never ordered after a later request
	unknown   outcome = "unknown"
	invalid   outcome = "invalid" // no fault excuses the reply
)

// A failure is an error that a fault may cause.
type failure struct {
	outcome outcome
	cause   error
}

func (f *failure) Error() string { return string(f.outcome) + ": " + f.cause.Error() }

func (f *failure) Unwrap() error { return f.cause }

// failed returns nil if cause is nil.
func failed(o outcome, cause error) error {
	if cause == nil {
		return nil
	}
	return &failure{o, cause}
}

func outcomeOf(err error) outcome {
	if err == nil {
		return answered
	}
	if f, ok := errors.AsType[*failure](err); ok {
		return f.outcome
	}
	return invalid
}
