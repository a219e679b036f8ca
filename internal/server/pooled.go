package server

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A connection is pooled once its client, a proxy, has sent "protocol pooled LEASE". Two things then change.
//
// It gets every error and every last line, also from a single server that stops. "not leader" tells the proxy that it
// may send the unanswered requests again.
//
// Its requests have effects only during the lease, which the same request renews. The proxy waits for the end of the
// lease before it reports an unknown outcome. A write that a partition or a frozen node has delayed therefore cannot
// overwrite a newer one. "protocol stamps" lifts the lease, because a stamp has a deadline of its own.

// A lease is the time in which the requests of a pooled connection may have effects.
type lease struct {
	ends  time.Time   // zero if there is none
	valid func() bool // for store.Result.Allowed
}

func (i *idleState) pooled() bool { return i.extra != nil && i.extra.lease.valid != nil }

func (i *idleState) renewLease(length time.Duration) {
	l := &i.ensureExtra().lease
	l.ends = time.Now().Add(length)
	if l.valid == nil {
		l.valid = func() bool { return l.ends.IsZero() || !time.Now().After(l.ends) }
	}
	i.pipelines = false // that was an earlier client of the proxy
}

func (i *idleState) liftLease() {
	if i.pooled() {
		i.extra.lease.ends, i.pipelines = time.Time{}, false
	}
}

// deadline returns the backend.Window.Deadline of the session's requests.
func (i *idleState) deadline() time.Time {
	if !i.pooled() {
		return time.Time{}
	}
	return i.extra.lease.ends
}

// enforce makes the Table refuse op if the lease has ended by then.
func (l *lease) enforce(op *store.Request, res *store.Result) {
	if backend.HasEffects(op) {
		res.Allowed = l.valid
	}
}

// explain follows enforce. It turns the Table's refusal into the status that ends the connection.
func (l *lease) explain(res *store.Result, blocked reason) {
	if blocked == notBlocked && res.Status == store.LogFailed && res.Allowed != nil && !l.valid() {
		notSent(res, backend.NoLeader)
	}
	res.Allowed = nil
}
