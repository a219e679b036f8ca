package raftsim

import (
	"math"
	"slices"
	"time"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// Sizes of the model.
const (
	keyCount     = 4 // the last key is only for the requests after the faults
	lockCount    = 2
	mailboxSize  = 3
	maxOpen      = 2  // prepared transactions
	maxNames     = 63 // of prepared transactions in a run
	maxDrift     = 10 // percent
	requeueAfter = 3  // expired leases of a message
)

// An item is absent if its ID is 0.
type item struct {
	id, cas, value uint64
	expiry         int64
}

func (it item) expired(now int64) bool { return it.expiry != store.Never && it.expiry <= now }

type lease struct {
	number uint64        // the fence, or the token of a message; 0: there is no lease
	until  time.Duration // the earliest end, by the world's clock
}

func newLease(number uint64, o *op) lease { return lease{number, o.sent + o.ttl*100/(100+maxDrift)} }

type message struct {
	number, body uint64 // 0: the slot is free
	order        uint64
	returns      int
	lease        lease
}

type prepared struct {
	name          int // 0: the slot is free
	held, changed [keyCount]bool
	items         [keyCount]item
}

// A model is the sequential specification of the database. It is a comparable value.
type model struct {
	items              [keyCount]item
	expired            [keyCount]uint64 // the ID of the last item that was seen to expire
	locks              [lockCount]lease
	mailbox            [mailboxSize]message
	open               [maxOpen]prepared
	committed, aborted uint64 // a bit for each name
	lastID, lastToken  uint64
}

func unexpected(got, want any) *violation {
	return violated(Linearizable, "the result is %+v instead of %+v", got, want)
}

// apply returns the state after o, or why o cannot have its result in m.
func (m model) apply(o *op) (_ model, v *violation) {
	switch {
	case o.status == store.NoDisk || o.status == store.LogFailed: // nothing has changed
	case o.status == store.Held:
		if m.open == [maxOpen]prepared{} {
			v = violated(Linearizable, "it was held up, but no transaction is prepared")
		}
	case o.kind == store.Transact:
		return m.transact(o)
	case o.kind == store.Flush:
		m.items = [keyCount]item{}
		for i := range m.open {
			m.open[i].changed = [keyCount]bool{}
		}
	case o.kind == store.Commit || o.kind == store.Abort:
		v = m.settle(o)
	case o.timed != 0:
		v = m.endLease(o)
	case o.onMailbox():
		v = m.deliver(o)
	default:
		v = m.coordinate(o)
	}
	return m, v
}

// transact allows for expiry. An item must be gone once the clock of the request has reached its
// expiry, and may be gone once that of any leader has.
func (m model) transact(o *op) (next model, first *violation) {
	for gone := range 1 << len(o.steps) {
		next = m
		for i, s := range o.steps {
			if it := next.items[s.key]; it.expired(o.now) || gone>>i&1 == 1 && it.expired(o.latest) {
				next.items[s.key], next.expired[s.key] = item{}, it.id
			}
		}
		v := next.execute(o)
		if v == nil {
			return next, nil
		}
		if first == nil {
			first = v
		}
	}
	return m, first
}

func (m *model) execute(o *op) *violation {
	tx := prepared{name: o.name, items: m.items}
	for _, s := range o.steps {
		if tx.held[s.key] = true; slices.ContainsFunc(m.open[:], func(p prepared) bool { return p.held[s.key] }) {
			return violated(Linearizable, "a prepared transaction holds %s", keys[s.key])
		}
	}
	if lost := o.lock == lock.Fence && m.locks[o.which].number != o.number; lost != (o.status == store.Lost) {
		return violated(Linearizable, "status %d with fence %d, while the holder has %d", o.status, o.number, m.locks[o.which].number)
	} else if lost {
		return nil
	}
	token := m.lastToken
	for i := range o.steps {
		s, it := &o.steps[i], &tx.items[o.steps[i].key]
		status, next := s.on(*it)
		if o.failed == 0 && s.status == store.OK && it.id == 0 && s.item.id == m.expired[s.key] {
			return violated(NoRevival, "%s has the ID %d again", keys[s.key], s.item.id)
		}
		switch fails := status != store.OK && s.op != store.Get; {
		case fails != (o.failed == i+1), fails && status != o.status:
			return violated(Linearizable, "step %d has status %d, but the result is %d at step %d", i+1, status, o.status, o.failed)
		case fails:
			return nil
		case o.failed == 0 && s.status != status:
			return unexpected(s.status, status)
		case o.failed == 0 && next.id != 0:
			if v := m.adopt(&next, s.item, o.wrote, token); v != nil {
				return v
			}
		}
		tx.changed[s.key] = tx.changed[s.key] || s.op != store.Get
		*it = next
	}
	if o.name == 0 {
		m.items = tx.items
	} else if free := slices.Index(m.open[:], prepared{}); free >= 0 {
		m.open[free] = tx
	} else {
		return violated(Linearizable, "too many transactions are prepared")
	}
	return nil
}

// fresh stands for an ID or a CAS token that the database chooses.
const fresh = math.MaxUint64

// on returns the status of s on an item, and the item that it leaves.
func (s *step) on(it item) (store.Status, item) {
	switch {
	case it.id == 0 && (s.compare != 0 || s.op != store.Set && s.op != store.Add):
		return store.NotFound, it
	case it.id == 0:
		return store.OK, item{fresh, fresh, s.value, s.expiry}
	case s.compare != 0 && s.compare != it.cas:
		return store.Exists, it
	}
	switch s.op {
	case store.Add:
		return store.NotStored, it
	case store.Set:
		it = item{it.id, fresh, s.value, s.expiry}
	case store.Incr:
		it.cas, it.value = fresh, it.value+1
	case store.Touch:
		it.expiry = s.expiry
	case store.Delete:
		it = item{}
	}
	return store.OK, it
}

// adopt takes the fresh numbers of want from the result got, and compares the rest.
func (m *model) adopt(want *item, got item, wrote bool, lastToken uint64) *violation {
	if want.id == fresh {
		if got.id <= m.lastID {
			return violated(UniqueIDs, "the ID %d follows %d", got.id, m.lastID)
		}
		want.id, m.lastID = got.id, got.id
	}
	if want.cas == fresh {
		if wrote && got.cas <= lastToken {
			return violated(RisingTokens, "the CAS token %d follows %d", got.cas, lastToken)
		}
		want.cas, m.lastToken = got.cas, max(m.lastToken, got.cas)
	}
	if got.value == 0 { // the result has none
		got.value = want.value
	}
	if got != *want {
		return unexpected(got, *want)
	}
	return nil
}

func (m *model) settle(o *op) *violation {
	same, other, bit := &m.committed, m.aborted, uint64(1)<<o.name
	if o.kind == store.Abort {
		same, other = &m.aborted, m.committed
	}
	want := store.OK
	switch i := slices.IndexFunc(m.open[:], func(p prepared) bool { return p.name == o.name }); {
	case i >= 0:
		for key, changed := range m.open[i].changed {
			if changed && o.kind == store.Commit {
				m.items[key] = m.open[i].items[key]
			}
		}
		m.open[i], *same = prepared{}, *same|bit
	case other&bit != 0:
		want = store.Decided
	case o.kind == store.Commit && *same&bit == 0:
		want = store.NotFound
	default:
		*same |= bit
	}
	if o.status != want {
		return unexpected(o.status, want)
	}
	return nil
}

func (m *model) issue(token uint64) *violation {
	if token <= m.lastToken {
		return violated(RisingTokens, "the token %d follows %d", token, m.lastToken)
	}
	m.lastToken = token
	return nil
}

func (m *model) coordinate(o *op) *violation {
	l, want := &m.locks[o.which], lock.OK
	switch {
	case o.lock == lock.Lock && (l.number != 0 || o.queue && o.answer == lock.Busy):
		want = lock.Busy
	case o.lock != lock.Lock && l.number != o.number:
		want = lock.Lost
	}
	switch {
	case o.answer != want:
		return unexpected(o.answer, want)
	case want != lock.OK:
	case o.lock == lock.Lock:
		*l = newLease(o.number, o)
		return m.issue(o.number)
	case o.lock == lock.Renew:
		l.until = max(l.until, newLease(0, o).until)
	default:
		*l = lease{}
	}
	return nil
}

// find returns the message with a number, or with 0 a free slot. It returns nil if there is none.
func (m *model) find(number uint64) *message {
	if i := slices.IndexFunc(m.mailbox[:], func(x message) bool { return x.number == number }); i >= 0 {
		return &m.mailbox[i]
	}
	return nil
}

func (m *model) deliver(o *op) *violation {
	var x *message
	want := lock.Busy
	switch o.lock {
	case lock.Send:
		x, want = m.find(0), lock.Full
	case lock.Ack:
		if x, want = m.find(o.number), lock.Lost; x != nil && x.lease.number != o.token {
			x = nil
		}
	default:
		for i := range m.mailbox {
			if y := &m.mailbox[i]; y.number != 0 && y.lease.number == 0 && (x == nil || y.order < x.order) {
				x = y
			}
		}
	}
	if x != nil && (!o.queue || o.answer != lock.Busy) {
		want = lock.OK
	}
	switch {
	case o.answer != want:
		return unexpected(o.answer, want)
	case want != lock.OK:
	case o.lock == lock.Send:
		*x = message{number: o.number, body: o.body, order: o.number}
		return m.issue(o.number)
	case o.lock != lock.Ack && (o.number != x.number || o.body != x.body):
		return unexpected(message{number: o.number, body: o.body}, *x)
	case o.lock == lock.Take:
		x.lease = newLease(o.token, o)
		return m.issue(o.token)
	default:
		*x = message{}
	}
	return nil
}

func (m *model) endLease(o *op) *violation {
	var l *lease
	if o.timed == lock.Expired && m.locks[o.which].number == o.number {
		l = &m.locks[o.which]
	} else if x := m.find(o.number); o.timed == lock.Returned && x != nil {
		if l, x.returns = &x.lease, x.returns+1; x.returns >= requeueAfter {
			x.order = o.position
		}
	}
	if l == nil || l.number == 0 {
		return violated(Linearizable, "there is no such lease")
	}
	if o.sent < l.until {
		return violated(FullLeases, "it should last until %v", l.until)
	}
	*l = lease{}
	return nil
}
