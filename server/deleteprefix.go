package server

import (
	"context"

	"weensydb/internal/backend"
	"weensydb/wire"
)

// A prefixDeletion is a delete_prefix in progress. It runs on a goroutine of its own, and the
// session waits for it as for a query.
type prefixDeletion struct {
	request backend.Deletion
	stop    context.CancelFunc // nil until it has started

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
	if s.list = d; s.env.users {
		d.request.User, d.request.Grant = s.login.user.Load(), s.login.grant
	}
}

func (d *prefixDeletion) step(s *Session) (done bool) {
	t := s.ticket
	t.Reset()
	switch {
	case d.stop != nil:
		d.reply(s)
		done = true
	case s.leaving(), s.delayed && s.eof: // see route
		s.noLeader(false)
		done = true
	case s.term != nil && s.newest > s.stable: // see awaitsRound
		s.term.WhenStable(s.newest, t.Complete)
		s.efforts = 0
	default:
		host := s.env.server.Direct()
		patience, stop := context.WithCancel(context.Background())
		d.stop = stop
		go func() {
			d.deleted, d.failure = host.DeletePrefix(context.Background(), patience, d.request)
			t.Complete()
		}()
	}
	s.asking = !done
	return done
}

func (d *prefixDeletion) reply(s *Session) {
	switch f := d.failure; {
	case f == nil && s.req.NoReply:
	case f == nil:
		s.out = wire.AppendNumbers(s.out, "DELETED", uint64(d.deleted))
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

// stopDeletion asks the delete_prefix in progress, if any, to end early.
func (s *Session) stopDeletion() {
	if d, ok := s.list.(*prefixDeletion); ok && d.stop != nil {
		d.stop()
	}
}
