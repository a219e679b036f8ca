package textconn

import (
	"cmp"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/internal/base/stamp"
	"weensydb/internal/wire"
)

// An Offer says whether a connection accepts stamps. It is safe for concurrent use.
type Offer struct {
	Refusal string // in the greeting, if the server is WeensyDB

	id    atomic.Uint64
	clock stamp.Clock
}

// Read takes a reply to wire.Dialect.AppendStamps.
func (o *Offer) Read(r *wire.Reply) {
	if r.Kind == wire.ReplyIdentity {
		o.clock.Set(int64(r.Number))
		o.id.Store(r.ID)
	}
}

// Accepted reports whether stamps may be sent.
func (o *Offer) Accepted() bool { return o.id.Load() != 0 }

// Pending reports whether the client should ask again, because an upgrade of the cluster changes the reply.
func (o *Offer) Pending() bool { return o.Refusal == wire.ErrOldFormat10 && !o.Accepted() }

// The reasons why a connection cannot find out the outcome of a write. Only the first may pass.
var (
	ErrNoOffer       = errors.New("the server no longer accepts stamps")
	ErrOtherDatabase = errors.New("the database has been replaced")
)

// A Batch stamps the attempts of one operation. They keep their stamps while a copy may have been executed.
type Batch struct {
	Session stamp.Stamp // A later Batch can continue it.
	Insists bool        // It stamps even if the server has no room for the results.

	offer   *Offer       // of the latest attempt, or nil if that has no stamps
	clock   *stamp.Clock // that the server has corrected, or nil
	inDoubt bool
	plain   bool
}

// Prepare begins an attempt on a connection with the offer o. New stamps expire after life.
func (b *Batch) Prepare(o *Offer, life time.Duration) error {
	switch {
	case b.inDoubt && !o.Accepted():
		return ErrNoOffer
	case b.inDoubt && o.id.Load() != b.offer.id.Load():
		return ErrOtherDatabase
	case b.inDoubt:
		b.offer = o
	case b.plain || !o.Accepted():
		b.offer = nil
	default:
		b.offer = o
		b.Session.NextBatch(cmp.Or(b.clock, &o.clock), life)
	}
	return nil
}

// Append appends the requests of the attempt. Their writes begin at the given offsets.
func (b *Batch) Append(dst, requests []byte, writes []int) []byte {
	s, done := b.Session, 0
	for i := 0; b.Stamped() && i < len(writes); i++ {
		s.Index = uint32(i)
		if i == len(writes)-1 && !b.inDoubt {
			s.Mode = stamp.Lone
		}
		dst = s.Append(append(dst, requests[done:writes[i]]...))
		done = writes[i]
	}
	return append(dst, requests[done:]...)
}

// Stamped reports whether the latest attempt has stamps.
func (b *Batch) Stamped() bool { return b.offer != nil }

// InDoubt reports whether a stamped copy may have been executed, or still may be.
func (b *Batch) InDoubt() bool { return b.inDoubt }

// Lose records that a reply to the attempt is lost, and reports whether it may be repeated.
func (b *Batch) Lose() bool {
	b.inDoubt = b.Stamped()
	b.Session.Mode = max(b.Session.Mode, stamp.Resent)
	return b.inDoubt
}

// Review takes the error line that a stamped attempt has got, or "", and reports whether that asks for another.
func (b *Batch) Review(line string) (again bool) {
	b.inDoubt = IsUndecided(line)
	switch now, late := wire.LateTime(line); {
	case b.inDoubt:
		b.Session.Mode = stamp.Cancel // This fixes the result even if the obstacle remains, as a held key may.
	case late:
		b.clock = &b.offer.clock
		b.clock.Set(now)
	case line == wire.ErrManyStamps:
		b.plain = !b.Insists
	}
	return ConcernsStamp(line)
}

// IsUndecided reports whether an error line leaves the outcome of earlier copies open.
func IsUndecided(line string) bool { return strings.HasPrefix(line, wire.ErrUndecided) }

// ConcernsStamp reports whether an error line is undecided, or allows a new stamp. Those begin like wire.ErrWithdrawn.
func ConcernsStamp(line string) bool {
	return IsUndecided(line) || strings.HasPrefix(line, wire.ErrWithdrawn)
}
