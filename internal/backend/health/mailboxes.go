package health

import (
	"maps"
	"slices"
	"time"

	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/lock"
)

// Percentages of a mailbox's limit.
const (
	mailboxHigh   = counters.CrowdedPercent + mailboxMargin
	mailboxMargin = 5 // by which the fullest mailbox must fall to end a condition
)

const mailboxNearlyFull = "A mailbox is nearly full."

// mailboxState follows the refused sends and the fullest mailbox.
type mailboxState struct {
	refusals       events
	refusing, high bool
	previous, peak int // percent, at the previous check and the most since the latest refusal

	// These have the mailboxes that the condition concerns. The name "" stands for unknown ones.
	refusedAt map[string]time.Time
	highNames []string
}

// update stops refusing once a part of the mailbox has become free, or nothing was refused recently.
func (s *mailboxState) update(now time.Time, refused uint64, percent int) {
	if s.refusals.rose(refused, now) {
		s.refusing, s.peak = true, s.previous
	} else if percent < s.peak-mailboxMargin || !s.refusals.recent(now) {
		s.refusing = false
	}
	s.previous, s.peak = percent, max(s.peak, percent)
	s.high = isHigh(percent, s.high)
	s.refusals.count = refused // a rebuilt Table counts from 0
}

func isHigh(percent int, wasHigh bool) bool {
	return percent >= mailboxHigh || wasHigh && percent >= mailboxHigh-mailboxMargin
}

// noteRefusing follows the mailboxes that have refused a send recently. It must be called before update.
func (s *mailboxState) noteRefusing(now time.Time, full map[string]uint64) {
	if !s.refusing {
		s.refusedAt = map[string]time.Time{}
	}
	maps.DeleteFunc(s.refusedAt, func(_ string, at time.Time) bool { return now.Sub(at) >= errorMemory })
	for name, count := range full {
		if count > s.refusals.count {
			s.refusedAt[name] = now
		}
	}
}

// noteHigh follows the mailboxes that are nearly full.
func (s *mailboxState) noteHigh(percents map[string]int) {
	var names []string
	for name, percent := range percents {
		if isHigh(percent, slices.Contains(s.highNames, name)) {
			names = append(names, name)
		}
	}
	s.highNames = names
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
		s.noteHigh(db.Mailboxes.Crowded)
	}
	s.noteRefusing(now, db.Incidents.Full)
	s.update(now, db.Table.FullMailboxes, fullest.Percent)
	c := Condition{Name: MailboxFull, Advice: "Start more workers, or send less. See 'weensydb mailboxes --long'."}
	switch {
	case s.refusing:
		c.Severity, c.Summary = Critical, "A mailbox is full, and sends to it are refused."
		c.Scope, c.NearlyFull = nameScope(slices.Collect(maps.Keys(s.refusedAt))), nameScope(s.highNames)
	case s.high:
		c.Severity, c.Summary, c.Scope = Warning, mailboxNearlyFull, nameScope(s.highNames)
	default:
		return
	}
	if fullest.Name != "" {
		c.Detail = "The fullest is " + quoteName(fullest.Name) + "."
	}
	*f = append(*f, c)
}
