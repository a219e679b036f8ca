package lock

// A Purge releases locks or removes messages, whoever holds them, in steps of one log record. It
// skips what is newer than its first step, so it ends however fast clients add more.
type Purge struct {
	Mailboxes bool   // remove messages instead of releasing locks
	Prefix    string // of the names
	Exact     bool   // Prefix is the whole name

	Purged uint64 // locks or messages so far
	Kept   uint64 // those that prepared transactions depend on
	Done   bool

	before uint64 // grants and messages from this position on stay; 0 until the first step
	after  string // the last name that was examined
	number uint64 // of the last message of that mailbox that was examined
}

// purgeStep is how many names and messages one step examines.
const purgeStep = 512

// DecidePurge computes the next step of p, and changes nothing. Once the effects have been logged
// in one record and applied, the purge continues with next.
func (t *Table) DecidePurge(p Purge) (decisions []Decision, next Purge) {
	if p.before == 0 {
		p.before = t.newest + 1
	}
	names := &t.heldNames
	if p.Mailboxes {
		names = &t.boxNames
	}
	released := map[*grant]bool{}
	for range purgeStep {
		var e Effect
		switch m := t.nextMessage(p.after, p.number); {
		case p.Mailboxes && m != nil && m.number < p.before:
			e = p.removal(m)
			p.number = m.number
		case !p.advance(names):
			return decisions, p
		case !p.Mailboxes:
			e = p.release(t.locks.all[p.after].grant, released)
		}
		if e.Kind != 0 {
			decisions = append(decisions, Decision{Effect: e})
		}
	}
	return decisions, p
}

// advance moves p to its next name, or marks it as done.
func (p *Purge) advance(names *nameSet) bool {
	for name := range names.within(Range{Prefix: p.Prefix, After: p.after, Limit: 1}) {
		if !p.Exact || name == p.Prefix {
			p.after, p.number = name, 0
			return true
		}
	}
	p.Done = true
	return false
}

func (p *Purge) release(g *grant, released map[*grant]bool) Effect {
	switch {
	case g.number >= p.before || released[g]:
	case g.pins > 0:
		p.Kept++
	default:
		released[g] = true
		p.Purged += uint64(len(g.names))
		return Effect{Kind: Released, Names: g.names[:1], Number: g.number}
	}
	return Effect{}
}

func (p *Purge) removal(m *message) Effect {
	if m.pins > 0 {
		p.Kept++
		return Effect{}
	}
	p.Purged++
	return Effect{Kind: Removed, Names: m.box.names[:], Number: m.number}
}
