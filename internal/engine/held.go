package engine

import (
	"time"

	"weensydb/internal/storage/store"
)

// turnTimeout is how long the waiters for a key wait for the first of them to take it.
const turnTimeout = time.Second

// whenReleased calls wake when it is the turn of req to use a key that a prepared transaction held;
// or, when req has waited for Config.RequestTimeout in all, with the status TimedOut.
func (e *Engine) whenReleased(req *store.Request, res *store.Result, wake func()) (cancel func()) {
	now := e.elapsed()
	if req.GiveUp == 0 {
		req.GiveUp = max(1, now+e.patience.Milliseconds())
	}
	holder := res.Holder
	res.Holder = nil
	return e.keys.Wait(req, holder, time.Duration(req.GiveUp-now)*time.Millisecond, func(timedOut bool) {
		if timedOut {
			res.Status, res.Position = store.TimedOut, max(res.Position, e.log.Barrier(0))
		}
		wake()
	})
}
