package shard

import (
	"slices"
	"strconv"
	"strings"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// A transaction is a request that spans shards, through all of its attempts.
type transaction struct {
	request
	whole *store.Request // a Transact
	span  store.Span
	keys  []string // that it has locked
	large bool     // a participant has more values than smallVote

	lacked int // bytes of values that participants have withheld from the last attempt for that reason

	mayPipeline bool // all participants of the last attempt allow it
	tooMany     bool // one of them has voted store.TooMany
	shareTaken  bool // and will do so until a client ends a prepared transaction
}

// fits reports whether the client has room for the values that participants have withheld.
func (t *transaction) fits() bool {
	return t.lacked == 0 || t.result.Room == nil || t.result.Room(t.lacked) != nil
}

// The coordinator's memory for votes is limited: only one transaction in each lane may have large ones.
const lanes = 4

// laneLock begins the name of a lane. It is too long for a key.
var laneLock = strings.Repeat("-", store.MaxKeyLen)

// smallVote is in bytes.
func (c *Config) smallVote() int { return c.batchBytes() / 8 }

// keysOf returns the keys of a step, which are the same unless it is an exchange. A lock has none.
func keysOf(r *store.Request) (keys [2][]byte, ok bool) {
	switch r.Op.Properties().Scope {
	case store.ScopeOneItem:
		return [2][]byte{r.Key, r.Key}, true
	case store.ScopeTwoItems:
		return [2][]byte{r.Key, r.Key2}, true
	}
	return keys, false
}

// ownersOf returns the shards of a step's keys, or shard 0 if it has none.
func (c *Catalog) ownersOf(r *store.Request) (a, b int) {
	switch r.Op.Properties().Scope {
	case store.ScopeOneItem:
		owner := c.Owner(r.Key)
		return owner, owner
	case store.ScopeTwoItems:
		return c.Owner(r.Key), c.Owner(r.Key2)
	}
	return 0, 0
}

// destination returns the shard to which a request goes: its only one, or else shard 0.
func (c *Catalog) destination(r *store.Request) int {
	if r.Stamp.Session != 0 && !r.Op.OnOneItem() && r.Slot() == store.NoSlot {
		return 0 // It keeps the note, which no move can then separate from the request.
	}
	if r.Op != store.Transact {
		if a, b := c.ownersOf(r); a == b {
			return a
		}
		return 0
	}
	tx := r.Tx
	if tx.Name != "" || tx.Receipt != nil || len(tx.Requests) == 0 {
		return 0
	}
	first := c.destination(&tx.Requests[0])
	for i := 1; i < len(tx.Requests) && first != 0; i++ {
		if c.destination(&tx.Requests[i]) != first {
			return 0
		}
	}
	return first
}

// leavesShardZero reports whether r has a key on another shard.
func (c *Catalog) leavesShardZero(r *store.Request) bool {
	if r.Op == store.Transact {
		return slices.ContainsFunc(r.Tx.Requests, func(step store.Request) bool { return c.leavesShardZero(&step) })
	}
	a, b := c.ownersOf(r)
	return a != 0 || b != 0
}

// Destination returns the shard to which a Splitter sends r.
func (c *Catalog) Destination(r *store.Request) *Shard { return c.Find(c.destination(r)) }

func newTransaction(r request) *transaction {
	t := &transaction{request: r, whole: r.Request}
	if r.Op == store.Exchange {
		t.whole = &store.Request{Op: store.Transact, Tx: &store.Transaction{Requests: []store.Request{*r.Request}, Outcomes: make([]store.Outcome, 1)}}
		t.whole.Stamp, t.whole.Owner = r.Stamp, r.Owner
	}
	steps := t.whole.Tx.Requests
	for i := range steps {
		if keys, ok := keysOf(&steps[i]); ok {
			t.keys = append(t.keys, string(keys[0]), string(keys[1]))
		}
	}
	slices.Sort(t.keys)
	t.keys, t.span.Steps = slices.Compact(t.keys), make([]store.Step, len(steps))
	return t
}

func (t *transaction) touches(slots *slot.Set) bool {
	return slots != nil && slices.ContainsFunc(t.keys, func(key string) bool { return slots.HasKey([]byte(key)) })
}

// transact keeps the keys locked until the outcome has been sent or, unless all participants allow
// pipelining, until they have acknowledged it.
func (c *coordinator) transact(r request) {
	t := newTransaction(r)
	defer c.unlockKeys(t)
	queued := slices.ContainsFunc(t.keys, func(key string) bool { return c.queues[key] != nil })
	done := c.lock(r.arrival+4*c.config.Wait, t.keys...) && c.retry(max(r.arrival+c.config.Wait-c.now(), c.config.Wait/50), func() bool {
		if queued && !c.stopped && c.execute(t, nil) { // it is a repetition, or a client's promise holds a key now
			t.answer()
			return true
		}
		queued = false
		return c.converge(t)
	})
	switch {
	case done:
	case t.tooMany:
		c.refuse(r, store.TooMany)
	default:
		c.refuse(r, backend.Unavailable)
	}
}

// unlockKeys may be called more than once.
func (c *coordinator) unlockKeys(t *transaction) {
	c.unlock(t.keys...)
	t.keys = nil
}

// optimisticAttempts is the number of attempts that converge makes before it reserves the keys.
const optimisticAttempts = 3

// converge repeats two-phase commit for as long as each failed attempt improves the next one. That happens
// when a shard corrects the guessed value of an exchange, or withholds values that need a lane.
// It reports whether it has answered the request. If not, the caller may try again after a pause.
func (c *coordinator) converge(t *transaction) (answered bool) {
	// A guess can depend on an earlier step, so even with reserved keys each step may need its own correction.
	lastAttempt := optimisticAttempts + len(t.span.Steps)
	hasLane := false
	for n := 0; n <= lastAttempt; n++ {
		if !t.fits() {
			// Fetching values that the client has no space for would only keep the keys locked for longer.
			c.refuse(t.request, store.NoRoom)
			return true
		}

		needsReservation := n == optimisticAttempts
		if needsReservation {
			// Waiting for a lane while holding the reservation could deadlock, so the lane is locked first.
			t.large = true
		}
		if t.large && !hasLane {
			unlockLane := c.lockLane()
			defer unlockLane()
			hasLane = true
		}
		if needsReservation {
			release := c.reserve(t)
			defer release()
		}

		// This check comes last, because a hold may have begun while the transaction waited for those locks.
		if c.blockedByHold(t) {
			return false
		}
		answered = c.attempt(t)
		if answered {
			return true
		}
		guessCorrected := t.span.Wrong
		needsLane := t.large && !hasLane
		if guessCorrected || needsLane {
			continue
		}
		if t.shareTaken {
			c.refuse(t.request, store.TooMany)
			return true
		}
		return false // An immediate repetition would fail in the same way.
	}
	return false
}

// lockLane waits until the current transaction may receive large votes.
func (c *coordinator) lockLane() (unlock func()) {
	name := laneLock + strconv.FormatUint(c.attempts%lanes, 10)
	c.lock(never, name)
	return func() { c.unlock(name) }
}

// blockedByHold reports whether a move, a flush or a backup needs the slots of the transaction. A client's
// prepare is stopped earlier than other transactions, because its promise lasts until the client ends it.
func (c *coordinator) blockedByHold(t *transaction) bool {
	if t.touches(c.closed) {
		return true
	}
	onlyPrepares := t.whole.Tx.Name != ""
	return onlyPrepares && t.touches(c.draining)
}

// reserve keeps other clients away from the keys of an exchange that they change faster than it can guess them.
func (c *coordinator) reserve(t *transaction) (release func()) {
	c.lock(never, laneLock+"reservation")
	var slots slot.Set
	var owns [MaxShards]bool
	for _, key := range t.keys {
		slots.Add(slot.Of([]byte(key)))
		owns[c.catalog.Owner([]byte(key))] = true
	}
	owners := slices.DeleteFunc(c.catalog.Serving(), func(s Shard) bool { return !owns[s.ID] })
	c.callAll(owners, &message{kind: reserveKind, slots: &slots})
	return func() {
		c.callAll(owners, &message{kind: reserveKind, slots: new(slot.Set)})
		c.unlock(laneLock + "reservation")
	}
}

// execute runs the transaction on shard 0, and reports whether that gives its result. store.Held is
// one: the request is executed again, and waits in the queue of the key.
func (c *coordinator) execute(t *transaction, span *store.Span) bool {
	t.whole.Tx.Span, t.whole.Now = span, 0
	c.retry(c.config.Wait, func() bool {
		c.config.Engine.Execute(t.whole, t.result, nil)
		return !t.result.Status.Again() || t.result.Status == store.Held
	})
	t.whole.Tx.Span = nil
	return t.result.Status != store.Elsewhere
}

// answer gives the request back, with its memory.
func (t *transaction) answer() {
	if t.Op == store.Exchange && t.result.Status == store.OK {
		t.result.Outcome = t.whole.Tx.Outcomes[0]
	}
	t.ticket.Complete()
}

// attempt runs two-phase commit once, and reports whether it has answered the request.
func (c *coordinator) attempt(t *transaction) (answered bool) {
	if c.catalog.destination(t.Request) != 0 { // the Splitter's catalog was old
		c.refuse(t.request, store.Elsewhere)
		return true
	}
	name, prepares := store.BriefPromise, t.whole.Tx.Name != ""
	if prepares {
		name = store.ClientPromise
	}
	c.attempts++
	d := decision{name: name + c.config.Name + "." + strconv.FormatUint(c.attempts, 36)}
	c.live[d.name] = true

	reached := c.gatherVotes(t, &d)
	if t.span.Annotations = nil; len(d.votes) > 0 {
		t.span.Annotations = []store.Effect{store.Annotation(d.name, d.encode())}
	}
	if !reached || c.stopped {
		c.refuse(t.request, backend.Unavailable)
		c.abort(d)
		return true
	}
	answered = c.execute(t, &t.span)
	t.copyRefusal()
	_, pending, _ := c.local.table.Promise(t.whole.Tx.Name)
	d.readOnly = t.partsOnlyRead()
	if answered && t.mayPipeline {
		d.sent = func() { c.unlockKeys(t) }
	}
	if answered {
		t.answer()
	}
	switch {
	case pending == d.name:
		delete(c.live, d.name)
	case c.local.table.Annotation(d.name) != nil:
		c.report(func(p *Progress) { p.Transactions++ })
		c.commit(d)
	default:
		c.abort(d)
	}
	return answered
}

// partsOnlyRead reports whether the steps on shards other than 0 have changed nothing.
func (t *transaction) partsOnlyRead() bool {
	for i := range t.span.Steps {
		req, step := t.whole.Tx.Requests[i], &t.span.Steps[i]
		req.MayWin = step.Outcome.WonNow // every mg may win, but few do
		if step.Foreign != [2]bool{} && backend.HasEffects(&req) {
			return false
		}
	}
	return true
}

// settlePrepared commits or aborts a client's promise. It answers after the participants, if they
// are available, so that the client does not find its own keys held.
func (c *coordinator) settlePrepared(r request) {
	defer r.ticket.Complete()
	var d decision
	r.Coordinated = true
	c.retry(c.config.Wait, func() bool {
		_, name, votes := c.local.table.Promise(string(r.Key))
		d = parseDecision(name, votes)
		c.config.Engine.Execute(r.Request, r.result, nil)
		return !r.result.Status.Again()
	})
	r.Coordinated = false
	switch _, pending, _ := c.local.table.Promise(string(r.Key)); {
	case pending == d.name:
	case r.Op == store.Commit:
		c.report(func(p *Progress) { p.Transactions++ })
		c.commit(d)
	case c.confirm():
		c.abort(d)
	}
}
