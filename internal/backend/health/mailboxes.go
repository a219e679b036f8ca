package health

import (
	"fmt"
	"time"

	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/lock"
)

// Percentages of a mailbox's limit.
const (
	mailboxHigh   = 90
	mailboxMargin = 5 // by which the fullest mailbox must fall to end a condition
)

// mailboxState follows the refused sends and the fullest mailbox.
type mailboxState struct {
	refusals       events
	refusing, high bool
	previous, peak int // percent, at the previous check and the most since the latest refusal
}

// update stops refusing once a part of the mailbox has become free, or nothing was refused recently.
func (s *mailboxState) update(now time.Time, refused uint64, percent int) {
	if s.refusals.rose(refused, now) {
		s.refusing, s.peak = true, s.previous
	} else if percent < s.peak-mailboxMargin || !s.refusals.recent(now) {
		s.refusing = false
	}
	s.previous, s.peak = percent, max(s.peak, percent)
	s.high = percent >= mailboxHigh || s.high && percent >= mailboxHigh-mailboxMargin
	s.refusals.count = refused // a rebuilt Table counts from 0
}

// checkMailboxes reports one condition for all mailboxes that are full or nearly so.
func (l *Local) checkMailboxes(f *finding, now time.Time, db *counters.DB, leads bool) {
	s := &l.mailboxes
	if !leads {
		*s = mailboxState{refusals: events{count: db.Table.FullMailboxes}}
		return
	}
	var fullest lock.Mailbox
	if db.Mailboxes != nil {
		fullest = db.Mailboxes.Fullest
	}
	s.update(now, db.Table.FullMailboxes, fullest.Percent)
	c := Condition{Name: MailboxFull, Advice: "Start more workers, or send less. See 'weensydb mailboxes --long'."}
	switch {
	case s.refusing:
		c.Severity, c.Summary = Critical, "A mailbox is full, and sends to it are refused."
	case s.high:
		c.Severity, c.Summary = Warning, fmt.Sprintf("A mailbox has reached %d%% of its limit.", fullest.Percent)
	default:
		return
	}
	if fullest.Name != "" {
		c.Detail = "The fullest is " + quoteName(fullest.Name) + "."
	}
	*f = append(*f, c)
}
