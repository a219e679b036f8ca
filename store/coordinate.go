package store

import "weensydb/lock"

// A Coordination is a request about locks or mailboxes, and its answer.
type Coordination struct {
	lock.Request
	Now int64 // ms, by a clock that never jumps: leases last by it

	// Answer is there when Execute returns, unless Waits says that it was not yet. Then
	// Answered is called, once, when it is, with no lock held: perhaps before Execute
	// returns. Complete then tells the Result.
	Waits    bool
	Answer   lock.Decision
	Answered func()
	Position uint64 // that the answer rests on, if it waited

	Receipt *Receipt // or nil

	// Purge, if set, replaces the Request. Each execution takes one step, until it is Done.
	Purge *lock.Purge

	waiter  *lock.Waiter
	allowed func() bool // see Result.Allowed
	short   int         // pages that the last attempt has lacked, or overQuota
	refusal Status      // of one that waited; see refuseReceipt

	restores bool // see Request.Uncounted
}

// coordinate runs req.Lock, and all that it, or time, has made possible for others.
func (t *Table) coordinate(req *Request, res *Result) {
	c := req.Lock
	if t.locks == nil {
		res.Status = NoLog
		return
	}
	c.restores = req.Uncounted
	for try := 0; ; try++ {
		t.tryCoordination(c, res)
		if res.Status != NoMemory {
			return
		}
		status := NoMemory
		if c.short > 0 {
			_, status = t.findRoom(c.short, try, res)
		}
		if status == NoMemory {
			t.countRefusal(c.short, res)
		}
		if status != OK {
			res.Status = status
			return
		}
	}
}

// tryCoordination is one attempt of coordinate.
func (t *Table) tryCoordination(c *Coordination, res *Result) {
	c.short = 0
	t.locksMu.Lock()
	res.Now = t.notAfterReset(res.Now)
	answered := t.proceed(c.Now, nil)
	status, former := t.decideCoordination(c, res)
	if former != nil {
		answered = append(answered, former.Answered)
	}
	answered = t.proceed(c.Now, answered)
	c.Waits = status == Waits
	res.Status, res.Position = status, t.locks.Position()
	t.locksMu.Unlock()
	callAll(answered)
}

// decideCoordination takes the four steps for c. If it takes over the place of one that
// waited, that was answered. The caller holds locksMu.
func (t *Table) decideCoordination(c *Coordination, res *Result) (status Status, former *Coordination) {
	if c.Purge != nil {
		return t.purge(c, res), nil
	}
	if c.Receipt != nil {
		if status, found := t.replayCoordination(c, c.Now, res.Room); found {
			return status, nil
		}
	}
	c.Answer = t.locks.Decide(&c.Request, c.Now)
	if c.Answer.Status == lock.Bound {
		res.Holder = t.ledger.pinner(&c.Request)
		return Held, nil
	}
	waits := c.Answer.Status == lock.Busy && c.Wait > 0
	adds := c.Answer.Effect.Kind == lock.Grant || c.Answer.Effect.Kind == lock.Sent
	cost := int64(0) // all else gives memory back
	if waits || adds {
		cost = c.Cost()
	}
	if c.Receipt != nil && !t.frees(&c.Answer) {
		cost += lock.ReceiptCost(maxReceiptHead + len(c.Answer.Body))
	}
	if status := t.refuseReceipt(c, &c.Answer); status != OK {
		return status, nil
	}
	if c.exceedsQuota(t, waits, res) {
		c.short = overQuota
		return NoMemory, nil
	}
	if c.storesResult(waits) && !t.resultFits(ofCoordination, maxReceiptHead+len(c.Answer.Body)) {
		return NoMemory, nil
	}
	if cost > 0 && !t.arena.holds(cost) {
		c.short = pagesOf(cost)
		return NoMemory, nil
	}
	if n := len(c.Answer.Body); n > 0 && res.Room != nil && res.Room(n) == nil {
		return NoRoom, nil // a message that cannot be passed on stays
	}
	if waits {
		var before *lock.Waiter
		c.waiter, before = t.locks.Wait(&c.Request, c, c.Now)
		c.allowed = res.Allowed
		t.chargeLocks()
		if before != nil { // the client has sent the request again, probably on another connection
			former = before.Handle.(*Coordination)
			former.answer(lock.Decision{Status: lock.Busy}, t.locks.Position())
		}
		return Waits, former
	}
	return t.carryOut(&c.Answer, c.AppendOwner(c.receiptFor(&c.Answer), &c.Answer), c.Now, res), nil
}

// frees reports whether d frees about as much memory as its receipt takes, and the reserve can bear
// the difference. Otherwise a client with request IDs could not empty a full database.
func (t *Table) frees(d *lock.Decision) bool {
	return (d.Effect.Kind == lock.Released || d.Effect.Kind == lock.Removed) && t.arena.hasReserve(t.inherited)
}

// purge takes one step of c.Purge. The caller holds locksMu.
func (t *Table) purge(c *Coordination, res *Result) Status {
	decisions, next := t.locks.DecidePurge(*c.Purge)
	status := t.carryOut(&lock.Decision{}, decisions, c.Now, res)
	if status == OK {
		*c.Purge = next
	}
	res.Moved = MaxTransaction // a step is a whole turn of its session
	return status
}

// carryOut logs the effects of d and of others in one record, and applies them. The caller holds locksMu.
func (t *Table) carryOut(d *lock.Decision, others []lock.Decision, now int64, res *Result) Status {
	if snap := t.snapshot.Load(); !snap.saveFor(*d) || !snap.saveFor(others...) {
		return SnapshotBusy
	}
	position := uint64(0)
	var effects []Effect
	if d.Effect.Kind != 0 {
		effects = []Effect{{Kind: Kind(d.Effect.Kind), Lock: &d.Effect}}
	}
	for i := range others {
		effects = append(effects, Effect{Kind: Kind(others[i].Effect.Kind), Lock: &others[i].Effect})
	}
	if len(effects) > 0 {
		room, ok := t.reserve(res, effects, 0)
		if !ok {
			return res.Status
		}
		t.appendMu.Lock()
		t.last = t.log.Append(room, &res.record)
		t.notify(res.record.Effects)
		position = t.last
		t.appendMu.Unlock()
	}
	t.locks.Apply(d, position, now)
	for i := range others {
		t.locks.Apply(&others[i], position, now)
	}
	t.chargeLocks()
	return OK
}

// proceed does what has become possible or due, and appends to answered what is to be
// called when no lock is held any more. If the log has no room it stops: a lease then
// lasts longer, and who waits goes on doing so, until it is called again; likewise if there
// is very much to do. The caller holds locksMu.
func (t *Table) proceed(now int64, answered []func()) []func() {
	for range mostAtOnce {
		d, ok := t.locks.Next(now)
		if !ok {
			break
		}
		var c *Coordination
		var receipt []lock.Decision
		if d.Waiter != nil {
			c = d.Waiter.Handle.(*Coordination)
			c.Answer = d // for allowed to look at
			if c.allowed != nil && !c.allowed() {
				d = lock.Decision{Status: lock.Busy, Waiter: d.Waiter}
			}
			if c.refusal = t.refuseReceipt(c, &d); c.refusal != OK {
				d = lock.Decision{Status: lock.Invalid, Waiter: d.Waiter}
			}
			receipt = c.AppendOwner(c.receiptFor(&d), &d)
		}
		res := Result{Now: t.clock.Load()}
		if t.carryOut(&d, receipt, now, &res) != OK {
			break
		}
		if c != nil {
			c.answer(d, t.locks.Position())
			answered = append(answered, c.Answered)
		}
	}
	t.locksDue.Store(t.locks.Due())
	return answered
}

// mostAtOnce is how many leases and waits end with locksMu held: some milliseconds. Half a
// million that ended together would take seconds.
const mostAtOnce = 1000

// Complete makes res the result of c, if it had to wait for an answer that is there now.
func (c *Coordination) Complete(res *Result) {
	if c != nil && c.Waits {
		res.Status, res.Position = c.refusal, c.Position
	}
}

func (c *Coordination) answer(d lock.Decision, position uint64) {
	c.Answer, c.Position, c.waiter = d, position, nil
}

func callAll(functions []func()) {
	for _, f := range functions {
		f()
	}
}

// Proceed ends leases and waits whose time has come, and returns when it should be
// called next, by the same clock; math.MaxInt64 if never. It may be called late.
func (t *Table) Proceed(now int64) (due int64) {
	t.locksMu.Lock()
	answered := t.proceed(now, nil)
	t.locksMu.Unlock()
	callAll(answered)
	return t.locksDue.Load()
}

// LocksDue returns when Proceed has to be called next.
func (t *Table) LocksDue() int64 { return t.locksDue.Load() }

// Abandon ends the wait of c, whose client has gone: it is answered that it was in vain,
// unless it has been answered already.
func (t *Table) Abandon(c *Coordination, now int64) {
	t.locksMu.Lock()
	waited := c.waiter != nil
	if waited {
		t.locks.Leave(c.waiter)
		c.answer(lock.Decision{Status: lock.Busy}, t.locks.Position())
		t.chargeLocks()
	}
	answered := t.proceed(now, nil)
	t.locksMu.Unlock()
	if waited {
		answered = append(answered, c.Answered)
	}
	callAll(answered)
}

// Locks returns the locks that are held whose names begin with prefix, in the order of
// their names, and the position that this rests on.
func (t *Table) Locks(prefix string, now int64) (held []lock.Held, position uint64) {
	return t.LocksIn(lock.Range{Prefix: prefix}, now)
}

// LocksIn is Locks for a range of names.
func (t *Table) LocksIn(r lock.Range, now int64) (held []lock.Held, position uint64) {
	if t.locks == nil {
		return nil, 0
	}
	t.locksMu.Lock()
	answered := t.proceed(now, nil)
	held, position = t.locks.HeldIn(r, now), t.locks.Position()
	t.locksMu.Unlock()
	callAll(answered)
	return held, position
}

// chargeLocks counts the memory of locks, mailboxes and prepared transactions as that of
// items. The caller holds locksMu.
func (t *Table) chargeLocks() { t.arena.hold(t.locks.Memory() + t.ledger.size + t.ledger.ended.size) }
