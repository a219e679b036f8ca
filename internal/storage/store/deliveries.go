package store

import (
	"strings"

	"weensydb/internal/storage/lock"
)

// A mailbox is failing from the third attempt of any of its messages, until a job succeeds in its first attempt or no
// retried job is left. The removal of a retried job proves nothing, since it may be a move to the dead letters. Nor
// does the share of retried jobs: those that succeed leave at once, so even a healthy mailbox may hold only retries.
const (
	failingAttempt = 3
	maxFailing     = 1024 // mailboxes that are tracked; only the oldest is reported
)

// deliveries counts the leases that a Table has granted itself, and tracks the failing mailboxes. It is not
// replicated. The zero value is ready for use.
type deliveries struct {
	all, repeated uint64
	failing       map[string]int64 // since when, in Unix ms
}

// note takes account of a decision that is about to be applied to t.
func (s *deliveries) note(t *lock.Table, d *lock.Decision) {
	s.noteRemoval(t, &d.Effect)
	if d.Effect.Kind != lock.Taken {
		return
	}
	s.all++
	if d.Attempts > 1 {
		s.repeated++
	}
	if d.Attempts >= failingAttempt {
		s.noteFailing(d.Effect.Names[0], d.Effect.Time)
	}
}

func (s *deliveries) noteFailing(name string, now int64) {
	_, known := s.failing[name]
	if known || len(s.failing) == maxFailing || strings.HasSuffix(name, ":dead") {
		return
	}
	if s.failing == nil {
		s.failing = map[string]int64{}
	}
	s.failing[strings.Clone(name)] = now
}

func (s *deliveries) noteRemoval(t *lock.Table, e *lock.Effect) {
	if e.Kind != lock.Removed || s.failing[e.Names[0]] == 0 {
		return
	}
	removed := t.Decide(&lock.Request{Op: lock.Peek, Names: e.Names, Number: e.Number - 1}, 0)
	succeedsAtOnce := removed.State == lock.Leased && removed.Attempts == 1
	isLastRetry := removed.Deliveries > 0 && t.MailboxesIn(lock.Range{Prefix: e.Names[0], Limit: 1})[0].Retrying <= 1
	if succeedsAtOnce || isLastRetry {
		delete(s.failing, e.Names[0])
	}
}

func (s *deliveries) addStats(st *Stats) {
	st.Deliveries, st.Redeliveries = s.all, s.repeated
	for _, since := range s.failing {
		if st.FailingSince == 0 || since < st.FailingSince {
			st.FailingSince = since
		}
	}
}
