package store

import (
	"maps"
	"math"
	"strings"

	"weensydb/internal/storage/lock"
)

// Incidents has the names behind some figures of Stats. Its size does not depend on the amount of data.
type Incidents struct {
	// Full maps the mailboxes that have refused a send most recently to Stats.FullMailboxes after that refusal.
	// The name "" stands for all that were dropped from the map.
	Full map[string]uint64

	// Failing maps mailboxes to their times for Stats.FailingSince.
	Failing map[string]int64

	// Prepared is in no order. Its keys and locks must not be modified.
	Prepared []Holding
}

// maxFull is the maximum number of mailboxes in Incidents.Full.
const maxFull = 64

// Incidents returns the current incidents, which include every refusal that an earlier Stats has counted.
func (t *Table) Incidents() Incidents { return t.locks.incidents() }

func (m *lockManager) incidents() (in Incidents) {
	m.read(func(*lock.Table) {
		in.Full = maps.Clone(m.full)
		in.Failing = maps.Clone(m.deliveries.failing)
		for _, p := range m.ledger.open {
			in.Prepared = append(in.Prepared, p.Holding)
		}
	})
	return in
}

// countFull counts a send that a mailbox has refused. The caller holds m.mu.
func (m *lockManager) countFull(name string) {
	m.full[strings.Clone(name)] = m.refused.mailbox.Add(1)
	if len(m.full) <= maxFull {
		return
	}
	oldest, count := "", uint64(math.MaxUint64)
	for other, n := range m.full {
		if other != "" && n < count {
			oldest, count = other, n
		}
	}
	delete(m.full, oldest)
	m.full[""] = count
}
