package server

import (
	"context"

	"weensydb/internal/backend"
	"weensydb/wire"
)

// A prefixDeletion is a delete_prefix in progress. It runs on a goroutine of its own, and the
// session waits for it as for a query.
type prefixDeletion struct {
	basicActivity
	request backend.Deletion
	cancel  context.CancelFunc // nil until it has started

	// The goroutine's, until it completes the session's ticket.
	deleted int
	failure *backend.Status
}

func (s *Session) beginDeletePrefix() {
	if _, supplied := s.env.Backend.(executorBackend); supplied || s.env.server == nil {
		s.errorLine(wire.ErrUnknown)
		return
	}
	d := &prefixDeletion{request: backend.Deletion{Prefix: string(s.req.Arg), Impatient: s.ticket.Impatient}}
	if s.env.users {
		d.request.User, d.request.Grant = s.login.user.Load(), s.login.grant
	}
	s.start(d)
}

func (d *prefixDeletion) step(s *Session) {
	s.ticket.Reset()
	switch {
	case d.cancel != nil:
		d.reply(s)
		s.endActivity()
	case s.leaving(), s.routing.abandoned(s):
		s.noLeader(false)
		s.endActivity()
	case s.routing.term != nil && s.out.unconfirmed(): // see awaitsRound
		s.blocked = s.routing.awaitRound(s)
	default:
		d.run(s.env.server.Direct(), s.ticket)
		s.blocked = forTicket
	}
}

// run starts the deletion, which completes t.
func (d *prefixDeletion) run(host backend.Host, t *Ticket) {
	patience, cancel := context.WithCancel(context.Background())
	d.cancel = cancel
	go func() {
		d.deleted, d.failure = host.DeletePrefix(context.Background(), patience, d.request)
		t.Complete()
	}()
}

func (d *prefixDeletion) reply(s *Session) {
	switch f := d.failure; {
	case f == nil && s.req.NoReply:
	case f == nil:
		s.out.buf = wire.AppendNumbers(s.out.buf, "DELETED", uint64(d.deleted))
	case f.Reply == wire.ErrShard && s.misreadsError():
		s.hangUp("")
	case f.Stage != backend.Unknown && f.Reply != wire.ErrNotLeader && !s.leaving():
		s.errorLine(wire.PartialError(f.Reply, d.deleted))
	case f.Stage != backend.Unknown && d.deleted == 0:
		s.noLeader(false)
	default:
		s.hangUp(wire.ErrOutcome)
	}
	if s.env.router != nil {
		s.mark(backend.Confirmed) // so that a later "not leader" does not deny it
	}
}

// leave asks the deletion to end early. Its reply says how far it got.
func (d *prefixDeletion) leave(*Session) { d.cancelRun() }

func (d *prefixDeletion) close(*Session) { d.cancelRun() }

func (d *prefixDeletion) cancelRun() {
	if d.cancel != nil {
		d.cancel()
	}
}
