package store

import "weensydb/lock"

// A request is refused if it would raise the unevictable bytes of an account above its size. Requests in
// different stripes are checked independently, so each can overshoot. Replays, imports and the commits of
// prepared transactions are not checked.

// overQuota takes the place of the number of pages that a request lacks, if a quota refuses it.
// Result.exceeded is then the account.
const overQuota = -1

// unevictable returns the bytes of the locks, the messages, and the items that cannot be evicted.
func (a *account) unevictable() int64 {
	bytes := a.locks.Load()
	switch a.table.effectivePolicy() {
	case EvictNone:
		items := a.items()
		bytes += items.permanent.Load() + items.expiring.Load()
	case EvictExpiring:
		bytes += a.items().permanent.Load()
	}
	return bytes
}

// refuses reports whether the account cannot grow by so many unevictable bytes.
func (a *account) refuses(bytes int64) bool {
	return bytes > 0 && a.unevictable()+bytes > a.size.Load()
}

// unevictableGrowth returns how many unevictable bytes e adds when it replaces cur, which may be nil.
func (t *Table) unevictableGrowth(cur *view, e *Effect) int64 {
	policy := t.effectivePolicy()
	before := cur != nil && !policy.covers(cur.Expiry)
	after := e.Kind == Put && !policy.covers(e.Item.Expiry)
	switch {
	case before && after: // without the optional fields, so that a full account can still give its items a TTL
		return int64(e.ValueLen() - cur.value.len())
	case before:
		return -int64(cur.size() + slotSize)
	case after:
		return int64(e.headSize() + e.ValueLen() + slotSize)
	}
	return 0
}

// exceedsQuota reports whether a quota refuses the effect of a request on one key. The stripe has quotas.
func (s *stripe) exceedsQuota(t *Table, cur *view, res *Result) bool {
	e := &res.effects[0]
	bytes := t.unevictableGrowth(cur, e)
	if bytes <= 0 || !s.account(e.Key).refuses(bytes) {
		return false
	}
	res.exceeded = s.account(e.Key)
	return true
}

// charges holds the net growth of each account that a request changes.
type charges []charge

type charge struct {
	account *account
	bytes   int64
}

// fewCharges is how many accounts a request can change without an allocation.
const fewCharges = 4

func (c charges) with(a *account, bytes int64) charges {
	if a == nil || bytes == 0 {
		return c
	}
	for i := range c {
		if c[i].account == a {
			c[i].bytes += bytes
			return c
		}
	}
	return append(c, charge{a, bytes})
}

// withLocks adds an effect on locks or mailboxes. The caller holds locksMu.
func (c charges) withLocks(t *Table, e lock.Effect) charges {
	for _, name := range e.Names {
		c = c.with(t.lockQuotas.account([]byte(name)), lockState.Growth(t.locks, e, name))
	}
	return c
}

func (c charges) exceedQuota(res *Result) bool {
	for _, charge := range c {
		if charge.account.refuses(charge.bytes) {
			res.exceeded = charge.account
			return true
		}
	}
	return false
}

// exceedsQuota reports whether a quota refuses the effects of a transaction.
func (w *work) exceedsQuota(t *Table, res *Result) bool {
	if t.quotas.Load() == nil {
		return false
	}
	total := make(charges, 0, fewCharges)
	for i := range w.overlay.cells {
		if c := &w.overlay.cells[i]; c.other() {
			bytes := t.unevictableGrowth(c.stored(), &w.effects[c.effect])
			total = total.with(t.stripes[c.stripe].quotas.account(c.key), bytes)
		}
	}
	for i := range w.decisions {
		total = total.withLocks(t, w.decisions[i].Effect)
	}
	return total.exceedQuota(res)
}

// exceedsQuota reports whether a quota refuses the answer to c, or the grant for which it would wait.
// The caller holds locksMu.
func (c *Coordination) exceedsQuota(t *Table, waits bool, res *Result) bool {
	if t.lockQuotas == nil || c.restores {
		return false
	}
	e := c.Answer.Effect
	if waits && c.Op == lock.Lock {
		e = lock.Effect{Kind: lock.Grant, Names: c.Names}
	}
	return make(charges, 0, fewCharges).withLocks(t, e).exceedQuota(res)
}

// countRefusal counts a request that ends with NoMemory, and has lacked short pages.
func (t *Table) countRefusal(short int, res *Result) {
	if short == overQuota {
		res.exceeded.refused.Add(1)
		t.refusedByQuota.Add(1)
	} else {
		t.refused.Add(1)
	}
}
