package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// A Mutex is a distributed lock, or a set of locks that are acquired together. It is safe for
// concurrent use, and goroutines that share a Mutex exclude each other as separate clients do.
type Mutex struct {
	// TTL is the duration of the lease, which a Grant renews automatically. A short TTL frees the
	// lock soon after its holder dies; a long one survives process pauses and server restarts. 0
	// means 15 s.
	TTL time.Duration

	// Holder, if set, is a label for people, such as a host name and a process ID, which Locks shows as
	// HeldLock.Holder. It need not be unique, and the server does not verify it. It has at most 200 bytes of
	// printable text without spaces, and is not "-". Otherwise Lock and TryLock return ErrKey.
	Holder string

	db    Coordinator
	names []string
}

const defaultTTL = 15 * time.Second

// Mutex returns the lock with the given name. With several names, at most 64, it acquires all of
// them atomically. Names (see [ErrKey]) are separate from keys.
func (cl *Client) Mutex(names ...string) *Mutex { return NewMutex(network{cl}, names...) }

// NewMutex returns a Mutex on db. Applications use [Client.Mutex].
func NewMutex(db Coordinator, names ...string) *Mutex {
	return &Mutex{db: db, names: slices.Clone(names)}
}

// Lock blocks until it acquires the lock or ctx is done. Waiters are served in order of arrival.
// With a Client, the wait survives a server restart that takes at most Config.Timeout. Lock returns
// ErrLost if the lease repeatedly expires before the reply arrives.
func (m *Mutex) Lock(ctx context.Context) (*Grant, error) {
	g, err := m.lock(ctx, forever)
	return g, opError("Lock", m.names, err)
}

// TryLock acquires the lock without waiting. It returns ErrBusy if the lock has a holder or
// waiters.
func (m *Mutex) TryLock(ctx context.Context) (*Grant, error) {
	g, err := m.lock(ctx, 0)
	return g, opError("TryLock", m.names, err)
}

// lock asks with an ID of its own, by which the server knows the request again when its
// answer was lost.
func (m *Mutex) lock(ctx context.Context, wait int64) (*Grant, error) {
	if err := checkHolder(m.Holder); err != nil {
		return nil, err
	}
	r := &wire.Coordination{Op: wire.Lock, Names: m.names, TTL: milliseconds(m.TTL, defaultTTL), Wait: wait}
	for range lateGrants {
		r.ID = m.newRequestID()
		a, err := m.ask(ctx, r)
		switch {
		case errors.Is(err, ErrLost):
			continue // it was granted, but the answer took longer than the lease
		case errors.Is(err, ErrUnknownOutcome):
			go m.giveBack(r)
			return nil, err
		case err != nil:
			return nil, err
		}
		g := newGrant(m.db, r, m.refresh(ctx, r, a))
		if err := ctx.Err(); err != nil {
			g.Unlock(ctx) // its error is no news to who does not want it
			return nil, err
		}
		return g, nil
	}
	return nil, fmt.Errorf("%w: replies take longer than the TTL", ErrLost)
}

// newRequestID has a random part even with a Holder, because requests with the same ID share one grant.
func (m *Mutex) newRequestID() string {
	if m.Holder == "" {
		return rand.Text()
	}
	return "@" + m.Holder + "/" + rand.Text()
}

// maxHolder leaves space for the rest of a request ID.
const maxHolder = 200

func checkHolder(label string) error {
	invalid := func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }
	printable := utf8.ValidString(label) && !strings.ContainsFunc(label, invalid)
	if !printable || len(label) > maxHolder || label == "-" {
		return fmt.Errorf(`%w: Holder must be at most %d bytes of printable text without spaces, and not "-"`, ErrKey, maxHolder)
	}
	return nil
}

// refresh renews a grant that has arrived so late that its Lost would be closed almost at once.
func (m *Mutex) refresh(ctx context.Context, r *wire.Coordination, a lowlevel.Answer) lowlevel.Answer {
	if time.Until(a.Ends) > lossMargin(r.TTL)*3/2 {
		return a
	}
	ctx, cancel := context.WithDeadline(onlyIn(ctx, a.Database), a.Ends)
	defer cancel()
	renewal := &wire.Coordination{Op: wire.Renew, Names: r.Names[:1], Number: a.Number, TTL: r.TTL}
	if renewed, err := m.db.Coordinate(ctx, ctx, renewal); err == nil {
		a.Ends = renewed.Ends
	}
	return a
}

// lateGrants is how many grants in a row may be over when they arrive.
const lateGrants = 10

// ask asks for the lock, and once more if the answer is too old to count on: the lease may be
// over, and in a long wait the server's clock and this one part. The server knows r again, and
// tells what is left of the lease.
func (m *Mutex) ask(ctx context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	asked, ttl := time.Now(), time.Duration(r.TTL)*time.Millisecond
	a, err := ask(ctx, m.db, r)
	if err != nil || ctx.Err() != nil || time.Since(asked) < ttl && time.Until(a.Ends) <= ttl {
		return a, err
	}
	a, err = ask(ctx, m.db, r)
	return a, unknownIf(true, err) // it was granted
}

// giveBack ends what r, whose answer nobody awaits any more, may have been granted or may
// still wait for. What it does not reach in time ends with its lease.
func (m *Mutex) giveBack(r *wire.Coordination) {
	ctx, cancel := context.WithTimeout(m.db.Life(), time.Duration(r.TTL)*time.Millisecond)
	defer cancel()
	again := *r
	again.Wait = 1 // it takes the place of the one that waits, and leaves
	for retry := handshake.NewBackoff(firstPause, maxPause); ; {
		a, err := m.db.Coordinate(ctx, ctx, &again)
		if err == nil {
			newGrant(m.db, r, a).Unlock(ctx)
		}
		if !isTrouble(err) || !retry.Pause(ctx) {
			return
		}
	}
}
