package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"weensydb/wire"
)

// A Mailbox keeps messages, in the order in which they were sent, until somebody has
// received them. Each goes to one receiver. Any number of goroutines may use it.
type Mailbox struct {
	// Lease is how long whoever has taken a message may work on it before it comes back
	// to the mailbox. It is not renewed. 1 min if it is 0.
	Lease time.Duration

	db   Coordinator
	name []string
}

const defaultLease = time.Minute

// Mailbox returns the mailbox of that name, which is as that of a key and has nothing to
// do with it. It need not be made, and is gone when it is empty.
func (cl *Client) Mailbox(name string) *Mailbox { return NewMailbox(network{cl}, name) }

// NewMailbox is Mailbox on db: the methods of that name call it.
func NewMailbox(db Coordinator, name string) *Mailbox {
	return &Mailbox{db: db, name: []string{name}}
}

// sendFor bounds a Send: for 60 s the server knows one that is repeated.
const sendFor = 50 * time.Second

// Send puts a message into the mailbox, once, also if the connection breaks meanwhile. It
// returns ErrFull if there is no room, and ErrTooLarge if it is longer than an item may
// be.
func (b *Mailbox) Send(ctx context.Context, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, sendFor)
	defer cancel()
	_, err := b.ask(ctx, "Send", &wire.Coordination{Op: wire.Send, ID: rand.Text(), Body: body})
	return err
}

// Receive waits for a message until ctx ends, and removes it. If it returns
// ErrUnknownOutcome a message may be lost: Take loses none.
func (b *Mailbox) Receive(ctx context.Context) ([]byte, error) {
	a, err := b.ask(ctx, "Receive", &wire.Coordination{Op: wire.Receive, Wait: forever})
	return a.Body, err
}

// TryReceive is Receive if there is a message, and else returns ErrEmpty.
func (b *Mailbox) TryReceive(ctx context.Context) ([]byte, error) {
	a, err := b.ask(ctx, "TryReceive", &wire.Coordination{Op: wire.Receive})
	return a.Body, err
}

// Take waits for a message until ctx ends, and borrows it: unless it is acknowledged
// within the Lease, it is delivered again. It keeps its place in the queue twice, and
// goes to the back from the third expiry on.
func (b *Mailbox) Take(ctx context.Context) (*Message, error) { return b.take(ctx, "Take", forever) }

// TryTake is Take if there is a message, and else returns ErrEmpty.
func (b *Mailbox) TryTake(ctx context.Context) (*Message, error) { return b.take(ctx, "TryTake", 0) }

func (b *Mailbox) take(ctx context.Context, op string, wait int64) (*Message, error) {
	a, err := b.ask(ctx, op, &wire.Coordination{Op: wire.Take, TTL: milliseconds(b.Lease, defaultLease), Wait: wait})
	if err != nil {
		return nil, err
	}
	if a.deadline.Before(a.Ends) {
		a.deadline = a.Ends
	}
	return &Message{Body: a.Body, box: b, number: a.Number, token: a.Token, ends: a.Ends, deadline: a.deadline, database: a.database}, nil
}

func (b *Mailbox) ask(ctx context.Context, op string, r *wire.Coordination) (Answer, error) {
	r.Names = b.name
	a, err := ask(ctx, b.db, r)
	switch {
	case errors.Is(err, ErrBusy) && errors.Is(err, ErrUnknownOutcome):
		err = fmt.Errorf("%w: %w", ErrUnknownOutcome, ErrEmpty)
	case errors.Is(err, ErrBusy):
		err = ErrEmpty
	}
	if err != nil {
		return Answer{}, &OpError{op, b.name[0], err}
	}
	return a, nil
}

// A Message was taken from a mailbox.
type Message struct {
	Body []byte

	box           *Mailbox
	number, token uint64
	database      uint64      // that has lent it
	ends          time.Time   // of the lease, at the earliest
	deadline      time.Time   // ends, or later if that was counted from before a wait
	tried         atomic.Bool // an Ack, or a transaction with one, may have removed it
	unknown       atomic.Bool // an Ack has returned ErrUnknownOutcome
}

// Deadline is the earliest time at which the message can be delivered again. If a Client had to
// wait for it, this assumes that the reply took at most an eighth of the lease, and at most a second.
func (m *Message) Deadline() time.Time { return m.deadline }

// Ack removes the message for good, or returns ErrLost if it has come back to the
// mailbox already: then somebody else will work on it, or does. If it is ErrUnknownOutcome
// as well, an answer was lost, and the message may be gone. With Tx.Ack, what was made of it
// can be stored at the same instant.
func (m *Message) Ack(ctx context.Context) error {
	tried := m.tried.Swap(true)
	_, err := m.box.ask(onlyIn(ctx, m.database), "Ack", &wire.Coordination{Op: wire.Ack, Number: m.number, Token: m.token})
	tried = tried || errors.Is(err, ErrUnknownOutcome)
	if tried && errors.Is(err, ErrLost) && time.Now().Before(m.ends) {
		return nil // only an Ack can have ended the lease: its answer was lost
	}
	if errors.Is(err, ErrUnknownOutcome) {
		m.unknown.Store(true)
	} else if err != nil && m.unknown.Load() {
		err = &OpError{"Ack", m.box.name[0], unknownIf(true, errors.Unwrap(err))}
	}
	return err
}
