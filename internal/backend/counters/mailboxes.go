package counters

import (
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/internal/storage/lock"
)

const (
	// MaxLargest is how many mailboxes a survey keeps by name.
	MaxLargest = 100

	// CrowdedPercent is the lock.Mailbox.Percent from which a survey keeps up to maxCrowded mailboxes by name.
	CrowdedPercent = 85
	maxCrowded     = 256

	// deadSuffix ends the name of a client's default dead-letter mailbox.
	deadSuffix = ":dead"

	surveyPage  = 256 // mailboxes that are read while the Table is locked
	surveyPages = 32  // in one step
)

// FailingFor returns the time since db.Table.FailingSince, or 0.
func (db *DB) FailingFor() time.Duration {
	if db.Table.FailingSince == 0 {
		return 0
	}
	return time.Duration(max(0, db.Now-db.Table.FailingSince)) * time.Millisecond
}

// Mailboxes summarizes one complete pass over all mailboxes. It must not be modified.
type Mailboxes struct {
	MaxAge      int64          // the highest lock.Mailbox.Age, except of dead letters, which no worker is meant to take
	DeadLetters int            // messages in mailboxes whose names end in ":dead"
	Fullest     lock.Mailbox   // by Percent; zero if all have 0
	Largest     []lock.Mailbox // by Memory, in descending order

	// Crowded maps the mailboxes that have reached CrowdedPercent to their Percent. The name "" stands for the fullest
	// of those that did not fit.
	Crowded map[string]int
}

func (s *Mailboxes) add(m lock.Mailbox) {
	if strings.HasSuffix(m.Name, deadSuffix) {
		s.DeadLetters += m.Messages
	} else {
		s.MaxAge = max(s.MaxAge, m.Age)
	}
	if m.Percent > s.Fullest.Percent {
		s.Fullest = m
	}
	if m.Percent >= CrowdedPercent {
		s.addCrowded(m.Name, m.Percent)
	}
	rank := sort.Search(len(s.Largest), func(i int) bool { return s.Largest[i].Memory < m.Memory })
	if rank < MaxLargest {
		kept := min(len(s.Largest), MaxLargest-1)
		s.Largest = slices.Insert(s.Largest[:kept], rank, m)
	}
}

func (s *Mailboxes) addCrowded(name string, percent int) {
	if s.Crowded == nil {
		s.Crowded = map[string]int{}
	}
	if len(s.Crowded) >= maxCrowded {
		name = ""
	}
	s.Crowded[name] = max(s.Crowded[name], percent)
}

// A MailboxSurvey passes over all mailboxes again and again, in steps of a bounded cost. Reading its result
// costs nothing, however many mailboxes there are. The zero value is ready for use.
type MailboxSurvey struct {
	latest atomic.Pointer[Mailboxes]

	// The pass in progress belongs to the goroutine that calls Step and Reset.
	after   string
	partial Mailboxes
}

// Latest returns the result of the last complete pass, or nil. Any goroutine may call it.
func (s *MailboxSurvey) Latest() *Mailboxes { return s.latest.Load() }

// Step continues the pass with the pages that list returns.
func (s *MailboxSurvey) Step(list func(lock.Range) []lock.Mailbox) {
	for range surveyPages {
		page := list(lock.Range{After: s.after, Limit: surveyPage})
		for _, m := range page {
			s.partial.add(m)
			s.after = m.Name
		}
		if len(page) < surveyPage {
			s.latest.Store(new(s.partial))
			s.after, s.partial = "", Mailboxes{}
			return
		}
	}
}

// Reset discards the result and the pass in progress.
func (s *MailboxSurvey) Reset() {
	s.latest.Store(nil)
	s.after, s.partial = "", Mailboxes{}
}
