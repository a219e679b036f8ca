package weensydb

import (
	"context"
	"fmt"
	"time"

	"weensydb/store"
)

// turnTimeout is how long the waiters for a key wait for the first of them to take it.
const turnTimeout = time.Second

// whenReleased calls wake when it is the turn of req to use a key that a prepared transaction held;
// or, when req has waited for Config.RequestTimeout in all, with the status TimedOut.
func (e *engine) whenReleased(req *store.Request, res *store.Result, cancel *func(), wake func()) {
	now := e.elapsed()
	if req.GiveUp == 0 {
		req.GiveUp = max(1, now+e.patience.Milliseconds())
	}
	holder := res.Holder
	res.Holder = nil
	*cancel = e.keys.Wait(req, holder, time.Duration(req.GiveUp-now)*time.Millisecond, func(timedOut bool) {
		if timedOut {
			res.Status = store.TimedOut
		}
		wake()
	})
}

// inVain is the error of who has waited for a key that is still held: why the wait has ended.
func (db *DB) inVain(ctx context.Context) error {
	switch {
	case db.life.Err() != nil:
		return ErrClosed
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w", ErrHeld, ctx.Err())
	}
	return ErrHeld
}
