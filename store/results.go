package store

import "weensydb/lock"

// Stored results take at most half of the memory, unless minResultLimit applies. Large results and
// those of transactions are refused earlier, so that a flood of them cannot stop locks and mailboxes:
// large results of transactions at 2/8, small ones and large messages at 3/8.
const (
	// smallResult is the size up to which a result is small, in bytes.
	smallResult = 1 << 10

	// minResultLimit is enough for the largest result, in bytes.
	minResultLimit = MaxTransaction + MaxTransaction/8
)

// A resultKind says what kind of request a stored result belongs to.
type resultKind uint8

const (
	ofTransaction resultKind = iota
	ofCoordination
)

// resultFits reports whether the share of stored results has space for another one of size bytes.
// If not, the caller must refuse the request and count that in refusals.memory. The caller holds m.mu.
func (m *lockManager) resultFits(kind resultKind, size int) bool {
	eighth := m.arena.Limit() / 8
	limit := max(2*eighth, minResultLimit)
	if size <= smallResult {
		limit += eighth
	}
	if kind == ofCoordination {
		limit += eighth
	}
	fits := m.table.Stats().ResultBytes+lock.ReceiptCost(size) <= limit
	if !fits {
		m.refused.results.Add(1)
	}
	return fits
}

// storesResult reports whether a result of c will be stored, now or after its wait.
func (c *Coordination) storesResult(waits bool) bool {
	if c.Receipt != nil {
		return waits || isStored(&c.Answer)
	}
	return c.Answer.Effect.ID != "" || waits && c.Op == lock.Lock && c.ID != ""
}

// isStored reports whether d is a result that a Receipt keeps.
func isStored(d *lock.Decision) bool { return d.Status == lock.OK || d.Status == lock.Lost }
