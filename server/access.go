package server

import (
	"weensydb/internal/auth"
	"weensydb/store"
	"weensydb/wire"
)

// A scope says which names in a request must be within the user's prefixes.
type scope uint8

const (
	noRule    scope = iota // the request is denied
	public                 // allowed before login
	nameless               // it names no key, lock or mailbox
	oneKey                 // Key
	twoKeys                // Key and Key2
	manyKeys               // Key and Keys
	lockGrant              // Key, and the other locks of its grant; see Session.restrict
	lockNames              // Keys
	listing                // Arg, a prefix
	heldKeys               // those of a prepared transaction; see Session.restrict and beginPrepared
)

// A rule is what a request needs. Session.rights adds what depends on its arguments.
type rule struct {
	scope  scope
	rights auth.Rights
}

const readWrite = auth.Read | auth.Write

// rules has the rule of every request, whichever protocol it came in. A request whose reply
// reveals a value, or whose effect depends on one, needs the read right too.
var rules = [256]rule{
	wire.Nothing: {public, 0}, wire.Quit: {public, 0}, wire.Hangup: {public, 0},
	wire.Auth: {public, 0}, wire.Mechanisms: {public, 0},

	wire.Error: {nameless, 0}, wire.Help: {nameless, 0}, wire.Protocol: {nameless, 0}, wire.Version: {nameless, 0},
	wire.Role: {nameless, 0}, wire.Identity: {nameless, 0},
	wire.MetaNoop: {nameless, 0}, wire.NoWait: {nameless, 0}, wire.Verbosity: {nameless, 0},
	wire.Begin: {nameless, 0}, wire.Commit: {nameless, 0}, wire.Abort: {nameless, 0}, // each queued request is checked

	wire.Get: {manyKeys, auth.Read}, wire.MetaGet: {oneKey, auth.Read}, wire.MetaDebug: {oneKey, auth.Read},
	wire.Set: {oneKey, auth.Write}, wire.Add: {oneKey, auth.Write}, wire.Replace: {oneKey, auth.Write},
	wire.Append: {oneKey, auth.Write}, wire.Prepend: {oneKey, auth.Write}, wire.CAS: {oneKey, auth.Write},
	wire.Delete: {oneKey, auth.Write}, wire.Touch: {oneKey, auth.Write},
	wire.MetaSet: {oneKey, auth.Write}, wire.MetaDelete: {oneKey, auth.Write},
	wire.Incr: {oneKey, readWrite}, wire.Decr: {oneKey, readWrite}, wire.MetaArith: {oneKey, readWrite},
	wire.CompareSet: {oneKey, readWrite}, wire.Exchange: {twoKeys, readWrite},

	wire.Prepare: {nameless, auth.Write}, wire.CommitPrepared: {heldKeys, auth.Write}, wire.AbortPrepared: {heldKeys, auth.Write},
	wire.ListPrepared: {heldKeys, auth.Read},

	wire.Lock: {lockNames, auth.Write}, wire.Renew: {lockGrant, auth.Write}, wire.Unlock: {lockGrant, auth.Write},
	wire.Fence: {lockGrant, auth.Write}, wire.Locks: {listing, auth.Read}, wire.Mailboxes: {listing, auth.Read},
	wire.Send: {oneKey, auth.Write}, wire.Receive: {oneKey, readWrite}, wire.Take: {oneKey, readWrite}, wire.Ack: {oneKey, auth.Write},

	wire.Watch: {listing, auth.Read}, wire.WatchKey: {listing, auth.Read}, wire.Position: {nameless, auth.Read},
	wire.ListKeys: {listing, auth.Read},

	wire.Stats: {nameless, auth.Admin}, wire.FlushAll: {nameless, auth.Admin}, wire.MemLimit: {nameless, auth.Admin},
	wire.MetaDump: {nameless, auth.Admin}, wire.MGDump: {nameless, auth.Admin},
	wire.Snapshot: {nameless, auth.Admin}, wire.Backup: {nameless, auth.Admin}, wire.Advance: {nameless, auth.Admin}, wire.Purge: {nameless, auth.Admin},
}

// routineByRights has, for each set of rights, a bit for each operation on a key that they allow
// with any arguments.
var routineByRights = func() (ops [(readWrite | auth.Admin) + 1]uint64) {
	for op := wire.Op(0); op.Valid(); op++ {
		strictest := ruleOf(&wire.Request{Op: op, Touch: true, Meta: wire.Meta{HasTouch: true}})
		for rights := range auth.Rights(len(ops)) {
			if (strictest.scope == oneKey || strictest.scope == manyKeys) && rights&strictest.rights == strictest.rights {
				ops[rights] |= 1 << op
			}
		}
	}
	return ops
}()

// routine reports whether the request is in routineByRights, and has one permitted key. That is
// most of the traffic, and it needs neither authorize nor restrict.
func (s *Session) routine() bool {
	l, r := s.login, &s.req
	return l != nil && l.routine>>(r.Op%maxOps)&1 != 0 && len(r.Keys) == 0 && l.grant.Permits(r.Key)
}

// authorize is the one access check. It turns a request that is not allowed into its error
// reply. It returns false if the request has to wait for a password check.
func (s *Session) authorize() bool {
	r := &s.req
	if s.env.users {
		if (r.Op == wire.Auth || s.login.textLogin && s.isTextLogin()) && s.tx == nil && !s.logIn() {
			return false
		}
		switch l := s.login; {
		case l.grant == nil:
			s.refuseAnonymous()
		case s.permitted(l.grant):
		case r.Op == wire.Prepare && s.tx != nil: // it ends the transaction all the same
			s.env.Gate.Denied.Add(1)
			s.failTransaction(max(1, s.tx.commands), wire.ErrDenied)
		default:
			s.env.Gate.Denied.Add(1)
			s.refuse(wire.ErrDenied)
		}
	}
	switch {
	case r.Op == wire.FlushAll && s.env.DisableFlush:
		s.refuse(wire.ErrNoFlush)
	case s.env.DisableDump && listsKeys(r):
		s.refuse(wire.ErrNoDump)
	}
	return true
}

// refuse replaces the request by an error reply that has no effect.
func (s *Session) refuse(err string) { s.req.Op, s.req.Err, s.req.Drop = wire.Error, err, false }

// permitted reports whether g allows the whole request.
func (s *Session) permitted(g *auth.Grant) bool {
	r := &s.req
	rule := ruleOf(r)
	if rule.scope == noRule || !g.Has(rule.rights) {
		return false
	}
	if !g.Restricted() {
		return true
	}
	switch rule.scope {
	case oneKey, lockGrant:
		return g.Permits(r.Key)
	case twoKeys:
		return g.Permits(r.Key) && g.Permits(r.Key2)
	case manyKeys:
		key, keys := r.Key, r.Keys
		ok := g.Permits(key)
		for ok && len(r.Keys) > 0 && r.NextKey() {
			ok = g.Permits(r.Key)
		}
		r.Key, r.Keys = key, keys
		return ok
	case lockNames:
		keys, ok := r.Keys, true
		for name := r.NextName(s.dialect); ok && name != nil; name = r.NextName(s.dialect) {
			ok = g.Permits(name)
		}
		r.Keys = keys
		return ok
	case listing:
		return g.Permits(r.Arg)
	}
	return true
}

// ruleOf returns the rule of r's operation, adjusted for its arguments.
func ruleOf(r *wire.Request) rule {
	rule := rules[r.Op]
	switch r.Op {
	case wire.Get:
		if r.Touch {
			rule.rights |= auth.Write
		}
	case wire.MetaGet:
		if m := &r.Meta; m.HasTouch || m.Vivify || m.Recache || m.HasNew {
			rule.rights |= auth.Write
		}
	case wire.Error:
		if r.Drop { // in a cache, a failed set deletes the old value
			rule = rules[wire.Delete]
		}
	case wire.Stats:
		switch string(r.Arg) {
		case "", "settings", "items", "slabs", "sizes":
			rule.rights = auth.Read
		}
	}
	return rule
}

// listsKeys reports whether r reveals keys that it does not name.
func listsKeys(r *wire.Request) bool {
	switch r.Op {
	case wire.MetaDump, wire.MGDump, wire.Backup, wire.Watch, wire.ListKeys:
		return true
	case wire.Stats:
		switch string(r.Arg) {
		case "cachedump", "detail", "hotkeys", "slowlog":
			return true
		}
	}
	return false
}

// restrict limits a planned request where only the Table knows what it would touch.
func (s *Session) restrict() {
	g := s.login.grant
	s.op.MayWin = s.op.MayWin && g.Has(auth.Write) // a reader could not renew the item
	switch {
	case !g.Restricted():
	case s.op.Op == store.Commit, s.op.Op == store.Abort:
		s.op.Permits = g.Permits
	case s.op.Op == store.Coordinate:
		s.op.Lock.Permits = g.Permits
	}
}

// followGrant is called at the start of a turn, also of one that only writes.
func (s *Session) followGrant() {
	if s.env.users && s.login.grant != s.login.user.Load().Grant() {
		s.regrant()
	}
}

// regrant applies a reload to the session. If the user has lost anything, whatever was
// authorized under the old grant and is still in progress ends.
func (s *Session) regrant() {
	l := s.login
	old := l.grant
	l.setGrant(l.user.Load().Grant())
	switch {
	case l.grant.Covers(old):
	case s.queued():
		s.EOF() // it leaves the queue; a lock or a message that it already has is delivered
	case s.following() != nil && s.following().open:
		s.stopWatch(s.following(), stopRights)
	case s.waiting || s.inProgress():
		s.abort()
	case l.grant == nil:
		s.ending = true
	case s.tx != nil:
		s.failTransaction(max(1, s.tx.commands), wire.ErrDenied)
	}
}
