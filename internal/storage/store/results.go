package store

import (
	"slices"

	"weensydb/internal/storage/lock"
)

// Each kind of request is refused when the stored results of all kinds reach a share of the memory, so that a flood
// of one kind cannot stop those further down:
//
//	 4/16  large results of transactions
//	 6/16  small results of transactions, and large received messages
//	 7/16  takes, with or without a request ID, but only if the results of jobs occupy 2/16
//	 8/16  locks, sends and small received messages
//	12/16  other results of the holder of a message, such as those of extensions and of failed conditions
//	never  small results that end a lease, since each follows a take
//
// The first share is at least minResultLimit, and the others rise with it.
const (
	// smallResult is the size up to which a result is small, in bytes.
	smallResult = 1 << 10

	// minResultLimit is enough for the largest result, in bytes.
	minResultLimit = MaxTransaction + MaxTransaction/8
)

// A resultKind says what kind of request a stored result belongs to. The last three are the results of jobs.
type resultKind uint8

const (
	ofTransaction resultKind = iota
	ofCoordination
	ofTake
	ofHolder   // any request with the token of a current lease, except ofLeaseEnd
	ofLeaseEnd // an acknowledgement or a release that succeeds with a small result
)

// resultLimit returns a share of the memory in bytes.
func (m *lockManager) resultLimit(sixteenths int64) int64 {
	sixteenth := m.arena.Limit() / 16
	return max(4*sixteenth, minResultLimit) + (sixteenths-4)*sixteenth
}

// resultFits reports whether the share of stored results has space for another one of size bytes.
// If not, the caller must refuse the request and count that in refusals.memory. The caller holds m.mu.
func (m *lockManager) resultFits(kind resultKind, size int) bool {
	share := int64(4)
	if size <= smallResult {
		share += 2
	}
	switch kind {
	case ofCoordination:
		share += 2
	case ofHolder:
		share = 12
	case ofTake, ofLeaseEnd:
		return true // admitsTake bounds both
	}
	fits := m.table.Stats().ResultBytes+lock.ReceiptCost(size) <= m.resultLimit(share)
	if !fits {
		m.refused.results.Add(1)
	}
	return fits
}

// admitsTake reports whether a job that is taken now can be finished with a request ID. Only the results of other jobs
// can prevent a take, so workers without request IDs can drain any database. The caller holds m.mu.
func (m *lockManager) admitsTake(c *Coordination, now int64) bool {
	jobs := m.jobResults.total(now)
	if jobs == 0 {
		return true
	}
	if jobs > m.arena.Limit()/8 && m.table.Stats().ResultBytes > m.resultLimit(7) {
		m.refused.results.Add(1)
		return false
	}
	if jobs > takeAllowance && !m.overdraw(0, takeSlack) {
		c.short = 1
		return false
	}
	return true
}

// jobResults counts the memory of the results of jobs that are still stored, in steps of jobResultStep.
// It is not replicated, so a new leader starts from 0.
type jobResults [7]struct{ step, bytes int64 }

// jobResultStep is in ms. All steps together last a little longer than a result is kept.
const jobResultStep = 10_000

// add counts a result of size bytes, if it is that of a job.
func (r *jobResults) add(kind resultKind, size int, now int64) {
	if kind < ofTake {
		return
	}
	step := now / jobResultStep
	slot := &r[uint64(step)%uint64(len(r))]
	if slot.step != step {
		slot.step, slot.bytes = step, 0
	}
	slot.bytes += lock.ReceiptCost(size)
}

func (r *jobResults) total(now int64) (bytes int64) {
	oldest := now/jobResultStep - int64(len(r)) + 1
	for _, slot := range r {
		if slot.step >= oldest {
			bytes += slot.bytes
		}
	}
	return bytes
}

// resultKind returns the kind of the result d of c. If c is going to wait, d has no effect.
func (c *Coordination) resultKind(d *lock.Decision) resultKind {
	waitsToTake := d.Status == lock.Busy && c.Op != lock.Lock && c.Op != lock.Receive
	extends := c.Op == lock.Lease && c.TTL > 0
	switch {
	case d.Effect.Kind == lock.Taken, waitsToTake:
		return ofTake
	case c.Token == 0, d.Status == lock.Lost:
		return ofCoordination
	case d.Status == lock.OK && !extends:
		return ofLeaseEnd
	}
	return ofHolder
}

// resultKind returns the kind of the result of tx, which has been decided with status. The caller holds m.mu.
func (m *lockManager) resultKind(w *work, tx *Transaction, status Status, size int) resultKind {
	acksCurrentLease := func(r Request) bool {
		isAck := r.Op == Coordinate && r.Lock.Op == lock.Ack
		return isAck && m.table.Decide(&r.Lock.Request, w.elapsed).Status == lock.OK
	}
	switch {
	case status == OK && size <= w.acks*smallResult:
		return ofLeaseEnd
	case slices.ContainsFunc(tx.Requests, acksCurrentLease):
		return ofHolder
	}
	return ofTransaction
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
