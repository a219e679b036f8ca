package server

import (
	"log/slog"

	"weensydb/internal/audit"
	"weensydb/internal/auth"
	"weensydb/wire"
)

// auditedOps has a bit for each operation that Session.audit must see.
const auditedOps uint64 = 1<<wire.FlushAll | 1<<wire.DeletePrefix | 1<<wire.Purge | 1<<wire.Advance | 1<<wire.MemLimit |
	1<<wire.Snapshot | 1<<wire.Backup | 1<<wire.MetaDump | 1<<wire.MGDump | 1<<wire.Stats |
	1<<wire.Unlock | 1<<wire.Prepare | 1<<wire.CommitPrepared | 1<<wire.AbortPrepared

// audit logs a permitted request, if it is an administrative or destructive action.
func (s *Session) audit() {
	switch {
	case s.client == nil:
	case s.tx != nil: // a transaction refuses all the others
		s.client.prepares = s.client.prepares || s.req.Op == wire.Prepare
	case s.isAction():
		s.env.audit.Requested(s.action())
	}
}

// isAction tells the actions among auditedOps from routine requests. A session does not know who
// holds a lock or has prepared a transaction, so it goes by who asks.
func (s *Session) isAction() bool {
	admin := s.env.users && s.login.grant.Has(auth.Admin)
	switch s.req.Op {
	case wire.Prepare:
		return false
	case wire.Unlock:
		return admin
	case wire.CommitPrepared, wire.AbortPrepared:
		return admin || !s.client.prepares
	case wire.Stats:
		return actionName(&s.req) != wire.Stats.String()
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
		s.env.audit.Denied(s.action())
	}
}

// action describes the request. It has no key of an item, which may be a secret.
func (s *Session) action() audit.Action {
	return audit.Action{Name: actionName(&s.req), Details: actionDetails(&s.req), Remote: s.client.remote, User: s.client.userName()}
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
	return []slog.Attr{slog.String("of", what), audit.Text(selector, r.Arg)}
}
