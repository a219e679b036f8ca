package server

import (
	"bytes"
	"context"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/wire"
)

// A snapshotReply answers snapshot or backup with what arrives through a Transfer.
type snapshotReply struct {
	basicActivity
	transfer  *Transfer
	announced bool // the first line is in the output

	endProgress context.CancelFunc
}

func (s *Session) beginSnapshot() {
	t := newTransfer(s.req.Op == wire.Backup, s.wake)
	t.Unsized = bytes.EqualFold(s.req.Arg, []byte("stream"))
	ctx, cancel := context.WithCancel(context.Background())
	if s.req.Delta != 0 {
		go s.env.watchProgress(ctx, t, time.Duration(s.req.Delta)*time.Millisecond)
	}
	s.start(&snapshotReply{transfer: t, endProgress: cancel})
	if t.WithBytes {
		s.env.startBackup(t)
	} else {
		s.env.snapshot(t)
	}
}

func (r *snapshotReply) ready(*Session) bool {
	state := r.transfer.load()
	ended := state.failure != "" || state.over
	mustAnnounce := state.known && !r.announced
	advanced := !state.known && r.transfer.advanced.Load()
	return ended || mustAnnounce || advanced || state.piece != nil
}

func (r *snapshotReply) step(s *Session) {
	switch state := r.transfer.load(); {
	case state.failure != "" && r.announced:
		r.cutShort(s)
	case state.failure != "":
		longLine(s, state.failure) // it may name a long path
		s.endActivity()
	case !state.known && r.transfer.advanced.Load():
		r.transfer.advanced.Store(false)
		s.line("PROGRESS")
	case !r.announced:
		r.endProgress()
		word := "SNAPSHOT"
		if r.transfer.WithBytes {
			word = "BACKUP"
		}
		s.out.buf = wire.AppendNumbers(s.out.buf, word, state.position, uint64(state.size))
		r.announced = true
	case state.piece != nil:
		s.out.reserve(len(state.piece)) // if memory is scarce, only a part is taken
		n := min(len(state.piece), s.out.spare())
		s.out.buf = append(s.out.buf, state.piece[:n]...)
		s.env.backups.sent.Add(uint64(n))
		r.transfer.keepRest(state.piece[n:])
	default:
		if r.transfer.WithBytes {
			s.line("")
		}
		s.endActivity()
	}
}

// cutShort ends the session without a last line, which would be read as part of the backup.
func (r *snapshotReply) cutShort(s *Session) {
	s.ending = true
	s.endActivity()
}

// leave does not wait: a backup could delay the next leader for minutes.
func (r *snapshotReply) leave(s *Session) {
	s.endActivity()
	switch {
	case r.announced:
		s.sayNotLeader("")
	case r.transfer.WithBytes:
		s.sayNotLeader(wire.ErrNotLeader)
	default: // the snapshot may still be written
		s.sayNotLeader(wire.ErrOutcome)
	}
}

func (r *snapshotReply) stop(s *Session, _ stopCause) bool {
	if r.announced {
		r.cutShort(s)
	}
	return r.announced
}

func (r *snapshotReply) stall(s *Session) admission.Stall {
	switch {
	case !r.transfer.queued.Load():
		return admission.NotStalled
	case s.account.holdsLittle(s.in.size()):
		return admission.StallQueued
	}
	return admission.StallWait
}

func (r *snapshotReply) shed(s *Session) {
	wasQueued := s.env.backups.withdraw(r.transfer)
	if wasQueued {
		r.transfer.Fail(errManyBackups)
	}
}

func (r *snapshotReply) close(s *Session) {
	r.endProgress()
	s.env.backups.withdraw(r.transfer)
	r.transfer.close()
}
