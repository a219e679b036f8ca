package lock

import (
	"slices"
	"strings"
)

// A lock is a name that somebody holds or waits for.
type lock struct {
	line
	grant *grant // who holds it; nil: nobody
}

// A grant is one or several names that are held together. Its number is the fence.
type grant struct {
	timer
	names  []string
	lease  leaseWord
	answer *answer // if the request had an ID
	at     int64   // the time of its record, in Unix ms, or 0
}

// id returns the ID of the request, or "".
func (g *grant) id() string {
	if g.answer == nil {
		return ""
	}
	return g.answer.key[strings.LastIndexByte(g.answer.key, ' ')+1:]
}

// holder returns LABEL if the ID of the request has the form @LABEL/UNIQUE, or else "".
func (g *grant) holder() string {
	id, labeled := strings.CutPrefix(g.id(), "@")
	if end := strings.LastIndexByte(id, '/'); labeled && end > 0 {
		return id[:end]
	}
	return ""
}

// left returns how much of the lease is left for who counts it from now, in ms.
func (g *grant) left(now int64) int64 { return g.remaining(g.lease, now) }

// held returns the grant that holds name, if it has that fence.
func (t *Table) held(name string, fence uint64) *grant {
	if l := t.locks.all[name]; l != nil && l.grant != nil && l.grant.number == fence {
		return l.grant
	}
	return nil
}

func (t *Table) decideLock(r *Request, w *Waiter, now int64) Decision {
	a, id := t.recall(r)
	if a != nil {
		g := t.held(r.Names[0], a.number)
		if g == nil {
			return Decision{Status: Lost}
		}
		return Decision{Number: g.number, TTL: g.left(now)}
	}
	for _, name := range r.Names {
		if l := t.locks.all[name]; l != nil && !l.opensTo(w) {
			return Decision{Status: Busy}
		}
	}
	return Decision{Effect: Effect{Kind: Grant, Names: r.Names, TTL: r.TTL, ID: id}, TTL: r.TTL}
}

func (t *Table) decideHeld(r *Request, now int64) Decision {
	g := t.held(r.Names[0], r.Number)
	if g == nil {
		return Decision{Status: Lost}
	}
	if r.Permits != nil && slices.ContainsFunc(g.names, func(name string) bool { return !r.Permits([]byte(name)) }) {
		return Decision{Status: Denied}
	}
	d := Decision{Number: g.number, TTL: g.left(now)}
	switch r.Op {
	case Renew:
		// A lease never becomes shorter: its holder may not learn of it.
		d.TTL = max(r.TTL, d.TTL)
		d.Effect = Effect{Kind: Renewed, Names: r.Names, Number: g.number, TTL: d.TTL}
	case Unlock:
		if g.pins > 0 {
			return Decision{Status: Bound}
		}
		d.Effect = Effect{Kind: Released, Names: r.Names, Number: g.number}
	}
	return d
}

func (t *Table) grant(e *Effect, position uint64, now int64) {
	for _, name := range e.Names {
		if l := t.locks.all[name]; l != nil && l.grant != nil {
			return
		}
	}
	g := &grant{timer: timer{due: expiry(now, e.TTL), number: position}, names: slices.Clone(e.Names), at: e.Time}
	g.lease = newLease(e.TTL, t.epoch)
	g.answer = t.answer(key(Lock, e.Names, e.ID), position)
	t.addGrant(g)
}

func (t *Table) addGrant(g *grant) {
	for i, name := range g.names {
		l := t.lock(name)
		g.names[i] = l.name
		if l.grant == nil { // a name may be repeated
			t.use(name, lockUsage(name))
		}
		l.grant, l.open = g, false
		t.heldNames.add(l.name)
	}
	t.dues.add(g)
	t.charge(g.cost(), grantPadding)
	t.grants++
}

// renew restarts the lease of a grant or a message. Their numbers are positions, so they never coincide.
func (t *Table) renew(e *Effect, now int64) {
	if g := t.held(e.Names[0], e.Number); g != nil {
		g.lease.setTTL(e.TTL)
		t.begin(g, now)
	} else if m := t.leased(e.Names[0], e.Number); m != nil {
		m.lease.setTTL(e.TTL)
		t.begin(m, now)
	}
}

// end ends a grant with all its names.
func (t *Table) end(e *Effect, position uint64, now int64) {
	g := t.held(e.Names[0], e.Number)
	if g == nil {
		return
	}
	t.age(g.answer, position, now)
	t.removeGrant(g)
}

func (t *Table) removeGrant(g *grant) {
	t.dues.remove(g)
	t.charge(-g.cost(), -grantPadding)
	t.grants--
	for _, name := range g.names {
		l := t.locks.all[name]
		if l.grant != nil {
			t.use(name, -lockUsage(name))
		}
		l.grant, l.open = nil, true
		t.heldNames.remove(name)
	}
	for _, name := range g.names {
		t.update(name)
	}
}

// lock returns the lock of that name, and makes one if nobody uses it.
func (t *Table) lock(name string) *lock {
	l := t.locks.all[name]
	if l == nil {
		l = &lock{line: line{name: name, open: true}}
		t.locks.put(name, l)
		t.charge(lockCost+int64(len(name)), namePadding)
	}
	return l
}
