package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// A Mailbox is a durable first-in, first-out message queue. Each message goes to one receiver. A
// Mailbox is safe for concurrent use.
type Mailbox struct {
	// Lease is the visibility timeout of Take: a message that is not acknowledged within it returns
	// to the mailbox. [Message.Extend] and [Message.KeepAlive] prolong it. 0 means 1 min.
	Lease time.Duration

	// MaxAttempts, unless it is 0, limits [Message.Attempts]. When Take or TryTake gets a message that has
	// used them up, it moves that to DeadLetter atomically and goes on to the next. Every lease counts, even
	// one whose holder crashed, unless it ends with [Message.Yield].
	//
	// If the move fails, for example with ErrFull or ErrDenied, they delay the message by Lease and return
	// that error; the next call continues with other messages.
	MaxAttempts int

	// DeadLetter is the mailbox for messages that exceed MaxAttempts. Empty means this one's name plus ":dead".
	// The name counts towards the maximum item size, so a longer one makes the move of the largest messages fail.
	DeadLetter string

	db   Coordinator
	name []string
}

const defaultLease = time.Minute

// Mailbox returns the mailbox with the given name. Names (see [ErrKey]) are
// separate from keys. A mailbox is created on first use, and removed when it is empty.
func (cl *Client) Mailbox(name string) *Mailbox { return NewMailbox(network{cl}, name) }

// NewMailbox returns a Mailbox on db. Applications use [Client.Mailbox].
func NewMailbox(db Coordinator, name string) *Mailbox {
	return &Mailbox{db: db, name: []string{name}}
}

// sendFor bounds a Send: for 60 s the server knows one that is repeated.
const sendFor = 50 * time.Second

// Send appends a message to the mailbox. If the connection breaks, it retries without creating a
// duplicate. It returns ErrFull if the mailbox is full, and ErrTooLarge if body exceeds the maximum
// item size.
func (b *Mailbox) Send(ctx context.Context, body []byte) error {
	return b.send(ctx, "Send", body, 0, nil)
}

// SendAfter is like Send, but the message joins the back of the queue only after delay, by the server's clock.
// The delay survives restarts and failovers. It is rounded up to a millisecond, and limited to 34 years.
// Without a positive delay, SendAfter is Send.
func (b *Mailbox) SendAfter(ctx context.Context, body []byte, delay time.Duration) error {
	return b.send(ctx, "SendAfter", body, delay, nil)
}

// Schedule is like SendAfter, and returns the message's number, with which Cancel can remove it.
func (b *Mailbox) Schedule(ctx context.Context, body []byte, delay time.Duration) (number uint64, err error) {
	err = b.send(ctx, "Schedule", body, delay, &number)
	return number, err
}

// send stores the message's number in *number, unless that is nil.
func (b *Mailbox) send(ctx context.Context, op string, body []byte, delay time.Duration, number *uint64) error {
	if delay > 0 {
		return opError(op, b.name, b.db.SendAfter(ctx, b.name[0], body, delay, number))
	}
	ctx, cancel := context.WithTimeout(ctx, sendFor)
	defer cancel()
	a, err := b.ask(ctx, op, &wire.Coordination{Op: wire.Send, ID: rand.Text(), Body: body})
	if number != nil {
		*number = a.Number
	}
	return err
}

// Cancel removes the message with a number from Schedule, [Tx.Schedule] or Peek, or returns ErrNotFound if the mailbox
// no longer has it. It also removes a leased message. Its worker may still be running, but can no longer acknowledge
// it, so an Update with [Tx.Ack] commits nothing. Cancel needs the same rights as Take.
func (b *Mailbox) Cancel(ctx context.Context, number uint64) error {
	err := ErrLost
	if number != 0 {
		_, err = ask(ctx, b.db, &wire.Coordination{Op: wire.Purge, Names: b.name, Number: number})
	}
	if errors.Is(err, ErrLost) {
		err = unknownIf(errors.Is(err, ErrUnknownOutcome), fmt.Errorf("message %d: %w", number, ErrNotFound))
	}
	return opError("Cancel", b.name, err)
}

// Receive removes and returns the oldest message, blocking until there is one or ctx is done. The message
// is lost if the process dies afterwards; use Take for at-least-once delivery.
//
// A Client leases the message and then acknowledges it, so a crash of the server neither loses nor repeats it.
// The second step ignores ctx, and takes up to Config.Timeout. Only if that expires can ErrUnknownOutcome mean
// a lost message. After any other failure, the Client's next call gets the message, or it returns within a minute.
// If the database is too full for a lease, the message is removed in one step, and a lost reply loses it.
func (b *Mailbox) Receive(ctx context.Context) ([]byte, error) {
	a, err := b.ask(ctx, "Receive", &wire.Coordination{Op: wire.Receive, Wait: forever})
	return a.Body, err
}

// TryReceive is like Receive, but returns ErrEmpty instead of blocking.
func (b *Mailbox) TryReceive(ctx context.Context) ([]byte, error) {
	a, err := b.ask(ctx, "TryReceive", &wire.Coordination{Op: wire.Receive})
	return a.Body, err
}

// Take leases the oldest message, blocking until there is one or ctx is done. Unless the message is
// acknowledged within Lease, it is delivered again. It keeps its place in the queue for the first
// two expiries, and moves to the back after each later one.
//
// If a reply is lost, a Client gets the same lease again while that lasts, in this call or else in its next one on
// the mailbox. A worker that is about to exit after ErrUnknownOutcome should therefore call TryTake, and yield the
// message if it gets one.
func (b *Mailbox) Take(ctx context.Context) (*Message, error) { return b.take(ctx, "Take", forever) }

// TryTake is like Take, but returns ErrEmpty instead of blocking.
func (b *Mailbox) TryTake(ctx context.Context) (*Message, error) { return b.take(ctx, "TryTake", 0) }

func (b *Mailbox) take(ctx context.Context, op string, wait int64) (*Message, error) {
	if b.MaxAttempts != 0 {
		return b.takeWithinLimit(ctx, op, wait)
	}
	return b.lease(ctx, op, wire.Take, wait)
}

// lease makes one request, which is wire.Take or wire.Claim.
func (b *Mailbox) lease(ctx context.Context, op string, request wire.Op, wait int64) (*Message, error) {
	ttl := milliseconds(b.Lease, defaultLease)
	a, err := b.ask(ctx, op, &wire.Coordination{Op: request, TTL: ttl, Wait: wait})
	if err != nil {
		return nil, err
	}
	if a.Deadline.Before(a.Ends) {
		a.Deadline = a.Ends
	}
	return &Message{
		Body: a.Body, Deliveries: a.Deliveries, box: b, number: a.Number, token: a.Token, database: a.Database,
		Attempts: cmp.Or(a.Attempts, a.Deliveries), ttl: ttl, ends: a.Ends, deadline: a.Deadline,
	}, nil
}

func (b *Mailbox) ask(ctx context.Context, op string, r *wire.Coordination) (lowlevel.Answer, error) {
	r.Names = b.name
	a, err := ask(ctx, b.db, r)
	switch {
	case errors.Is(err, ErrBusy) && errors.Is(err, ErrUnknownOutcome):
		err = fmt.Errorf("%w: %w", ErrUnknownOutcome, ErrEmpty)
	case errors.Is(err, ErrBusy):
		err = ErrEmpty
	}
	if err != nil {
		return lowlevel.Answer{}, &OpError{op, b.name[0], err}
	}
	return a, nil
}

// A Message is a message that Take or TryTake has leased. It is safe for concurrent use.
type Message struct {
	Body []byte

	// Deliveries is how often the message has been leased, including this time.
	Deliveries int

	// Attempts is Deliveries without those that ended with Yield.
	Attempts int

	box           *Mailbox
	number, token uint64
	database      uint64      // that has lent it
	ttl           int64       // of the first lease, in ms
	tried         atomic.Bool // an Ack, or a transaction with one, may have removed it
	unknown       atomic.Bool // an Ack has returned ErrUnknownOutcome

	mu       sync.Mutex              // guards the rest
	ends     time.Time               // of the lease, at the earliest, unless it is acknowledged
	deadline time.Time               // ends; later if that was counted from before a wait, and earlier after a loss
	released bool                    // Release was called, and its request may still arrive
	renewal  context.CancelCauseFunc // ends KeepAlive; nil without one
}

func (m *Message) ackStep() lowlevel.Step {
	return lowlevel.Step{Kind: lowlevel.Consume, Key: m.box.name[0], Seen: m.number, Token: m.token, Database: m.database}
}

// Number identifies the message, as MessageInfo.Number does.
func (m *Message) Number() uint64 { return m.number }

// Token identifies this lease. With it and Number, another process can acknowledge the message.
func (m *Message) Token() uint64 { return m.token }

// Deadline returns the earliest time at which the message can be delivered again. If a Client had
// to wait for it, this assumes that the reply took at most an eighth of the lease, and at most a
// second. Extend and KeepAlive move it.
func (m *Message) Deadline() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.deadline
}

// Ack removes the message permanently. It returns ErrLost if the message has already returned to
// the mailbox for redelivery. If the error also matches ErrUnknownOutcome, a reply was lost and the
// message may have been removed. To acknowledge atomically with other changes, use [Tx.Ack].
// Ack ends the renewals of KeepAlive, even if it fails.
func (m *Message) Ack(ctx context.Context) error {
	defer m.replaceRenewal(nil)
	tried := m.tried.Swap(true)
	_, err := m.box.ask(onlyIn(ctx, m.database), "Ack", &wire.Coordination{Op: wire.Ack, Number: m.number, Token: m.token})
	tried = tried || errors.Is(err, ErrUnknownOutcome)
	if tried && errors.Is(err, ErrLost) && m.withinLease() {
		return nil // only an Ack can have ended the lease: its answer was lost
	}
	if errors.Is(err, ErrUnknownOutcome) {
		m.unknown.Store(true)
	} else if err != nil && m.unknown.Load() {
		err = &OpError{"Ack", m.box.name[0], unknownIf(true, errors.Unwrap(err))}
	}
	return err
}
