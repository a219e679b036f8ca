package server

import (
	"log/slog"

	"weensydb/internal/backend/audit"
	"weensydb/internal/backend/auth"
	"weensydb/internal/wire"
)

// audit logs a permitted request of an Audited operation, if it is an administrative or destructive action.
func (s *Session) audit() {
	switch {
	case s.client == nil:
	case s.tx != nil: // a transaction refuses all the others
		s.client.prepares = s.client.prepares || s.req.Op == wire.Prepare
	case s.client.isAction(&s.req, s.isAdmin()):
		s.env.audit.Requested(s.client.action(&s.req))
	}
}

func (s *Session) isAdmin() bool { return s.env.users && s.login.grant.Has(auth.Admin) }

// isAction tells actions from routine requests. A session does not know who holds a lock or has
// prepared a transaction, so it goes by who asks.
func (c *client) isAction(r *wire.Request, admin bool) bool {
	switch r.Op {
	case wire.Prepare:
		return false
	case wire.Unlock:
		return admin
	case wire.Purge: // Programs cancel their own messages.
		return admin || r.Compare == 0
	case wire.CommitPrepared, wire.AbortPrepared:
		return admin || !c.prepares
	case wire.Stats:
		return actionName(r) != wire.Stats.String()
	}
	return true
}

// noteDenied counts and logs a request that is beyond the user's rights.
func (s *Session) noteDenied() {
	s.env.Gate.Denied.Add(1)
	s.logDenied()
}

func (s *Session) logDenied() {
	if s.client != nil {
		s.env.audit.Denied(s.client.action(&s.req))
	}
}

// action describes a request. It has no key of an item, which may be a secret.
func (c *client) action(r *wire.Request) audit.Action {
	return audit.Action{Name: actionName(r), Details: actionDetails(r), Remote: c.remote, User: c.userName()}
}

func actionName(r *wire.Request) string {
	if r.Op != wire.Stats {
		return r.Op.String()
	}
	if r.Delta == 1 {
		return "refresh_certs"
	}
	switch arg := string(r.Arg); arg {
	case "reset", "detail", "cachedump":
		return "stats-" + arg
	}
	return r.Op.String()
}

func actionDetails(r *wire.Request) []slog.Attr {
	switch r.Op {
	case wire.FlushAll:
		return []slog.Attr{slog.Int64("delay", r.Exptime)}
	case wire.DeletePrefix:
		return []slog.Attr{audit.Text("prefix", r.Arg)}
	case wire.Purge:
		return purgeDetails(r)
	case wire.Advance:
		return []slog.Attr{slog.Uint64("position", r.Delta)}
	case wire.MemLimit:
		return []slog.Attr{slog.Uint64("mib", r.Delta)}
	case wire.Unlock, wire.CommitPrepared, wire.AbortPrepared:
		return []slog.Attr{audit.Text("name", r.Key)}
	}
	return nil
}

func purgeDetails(r *wire.Request) []slog.Attr {
	what, selector := "locks", "prefix"
	if r.Delta&wire.PurgeMailboxes != 0 {
		what = "mailboxes"
	}
	if r.Delta&wire.PurgeExact != 0 {
		selector = "name"
	}
	details := []slog.Attr{slog.String("of", what), audit.Text(selector, r.Arg)}
	if r.Compare != 0 {
		details = append(details, slog.Uint64("number", r.Compare))
	}
	return details
}
