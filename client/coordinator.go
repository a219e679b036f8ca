package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/base/errs"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// A Coordinator is a database, remote or embedded, as locks, mailboxes and packages such as naming and dsm use it.
// Programs get it from [Client.Coordinator] or weensydb.DB.Coordinator, and only pass it on. Its methods are internal.
type Coordinator interface{ lowlevel.Coordinator[Item] }

// forever is a wait that ends with its context only.
const forever = wire.MaxTime

// ask lets db carry out r, which waits for as long as ctx allows if r.Wait is forever.
// If ctx ends before that, ask still returns what has happened, if it can learn that
// within a moment.
func ask(ctx context.Context, db Coordinator, r *wire.Coordination) (lowlevel.Answer, error) {
	if err := checkNames(r.Names); err != nil {
		return lowlevel.Answer{}, err
	}
	longer, cancel := prolong(ctx, farewell)
	defer cancel()
	tried := false // an attempt was not answered
	for retry := handshake.NewBackoff(firstRetry, maxPause); ; retry.Pause(ctx) {
		if err := ctx.Err(); err != nil {
			return lowlevel.Answer{}, unknownIf(tried, err)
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
		if err := checkName(name); err != nil {
			return err
		}
	}
	return nil
}

// checkName says what is wrong with the name of a lock, a mailbox or a transaction.
func checkName(name string) error {
	if wire.CheckKey(protocol, []byte(name)) != nil {
		return errs.At(name, fmt.Errorf("%w: %w", ErrKey, wire.ErrName))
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
