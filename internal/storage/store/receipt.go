package store

import (
	"encoding/binary"

	"weensydb/internal/base/binread"
	"weensydb/internal/storage/arena"
	"weensydb/internal/storage/lock"
)

// A Receipt makes a Transaction or a Coordination execute at most once. Its result is logged in
// the same record as its effects, and a request with the same ID gets that result for as long as
// package lock keeps answers. A failed condition is a result too, or a delayed duplicate could
// succeed after the client has seen the failure. A lack of resources, or a wait in vain, is not.
//
// A stored result is the digest and then unsigned varints:
//
//	Transaction   Status, Failed; if it succeeded, for each request: Status, 1 if the CAS token is
//	              the record's position or else 0, CAS token, Number, flags, expiry, length, value
//	Coordination  lock.Status, lock.Kind of the effect, Number, TTL, length, body
//
// The result of a Taken has no body, because the mailbox has that while the lease lasts. Its status is lock.Lost,
// so that releases before 0.6.0 do not deliver an empty message.
type Receipt struct {
	ID     lock.ReceiptID
	Digest [16]byte // of the arguments; a request with another digest fails with Reused
}

// findReceipt returns the stored result for r, without its digest, and the position of its record.
// That is 0 if there is none. The caller holds m.mu.
func (m *lockManager) findReceipt(r *Receipt, room func(int) []byte) (result binread.Reader, position uint64, status Status) {
	size, position := m.table.Receipt(r.ID)
	if position == 0 {
		return result, 0, OK
	}
	var data []byte
	if room != nil {
		if data = room(size); data == nil {
			return result, position, NoRoom
		}
	}
	result.Rest = m.table.ReadReceipt(data[:0], r.ID)
	if string(result.Bytes(uint64(len(r.Digest)))) != string(r.Digest[:]) {
		return result, position, Reused
	}
	return result, position, OK
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func numbersSize(numbers ...uint64) (size int) {
	for _, n := range numbers {
		size += binread.UvarintSize(n)
	}
	return size
}

// storedNumbers returns what precedes the value of out in a stored result.
func storedNumbers(out *Outcome, fresh bool) [7]uint64 {
	numbers := [...]uint64{uint64(out.Status), 0, out.Item.CAS, out.Number, uint64(out.Item.Flags), uint64(out.Item.Expiry), uint64(len(out.Value))}
	if fresh {
		numbers[1] = 1
	}
	return numbers
}

// replayTransaction answers tx from its receipt, and reports whether there is one.
func (m *lockManager) replayTransaction(tx *Transaction, res *Result) bool {
	r, position, status := m.findReceipt(tx.Receipt, res.Room)
	if position == 0 {
		return false
	}
	res.reset(res.Now)
	if res.Status, res.Position = status, position; status != OK {
		return true
	}
	res.Status, tx.Failed, tx.Number = Status(r.Uvarint()), int(r.Uvarint()), position
	for i := 0; res.Status == OK && i < len(tx.Outcomes); i++ {
		out := &tx.Outcomes[i]
		*out = Outcome{Status: Status(r.Uvarint())}
		fresh := r.Uvarint() == 1
		out.Item.CAS, out.Number, out.Item.Flags, out.Item.Expiry = r.Uvarint(), r.Uvarint(), uint32(r.Uvarint()), int64(r.Uvarint())
		out.Value, out.Before = r.Bytes(r.Uvarint()), out.Item.Expiry
		if out.ValueLen = len(out.Value); fresh {
			out.Item.CAS = position
		}
	}
	return true
}

// addReceipt adds the result of tx, which has been decided with status, to the decisions of w. If
// tx has failed, it logs that at once. It returns the status to answer with, or the pages it lacks.
func (m *lockManager) addReceipt(w *work, tx *Transaction, status Status, res *Result) (answer Status, short int) {
	if status != OK && !status.failedCondition() {
		return status, 0
	}
	if status == OK && !w.unbounded && w.read+w.written > MaxTransaction {
		return TooLarge, 0 // the values that it read are in its record too
	}
	outcomes := tx.Outcomes
	if status != OK {
		outcomes = nil
	}
	size := len(tx.Receipt.Digest) + numbersSize(uint64(status), uint64(tx.Failed))
	for i := range outcomes {
		numbers := storedNumbers(&outcomes[i], w.steps[i].fresh)
		size += numbersSize(numbers[:]...) + len(outcomes[i].Value)
	}
	kind := m.resultKind(w, tx, status, size)
	if !m.resultFits(kind, size) {
		m.refused.memory.Add(1)
		return NoMemory, 0
	}
	mayOverdraw := kind == ofLeaseEnd || kind == ofHolder && size <= smallResult
	if cost := lock.ReceiptCost(size); !m.arena.Holds(cost) && !(mayOverdraw && m.admitsAck(w.elapsed)) {
		return NoMemory, arena.PagesOf(cost)
	}
	m.jobResults.add(kind, size, w.elapsed)
	data := appendNumbers(append(make([]byte, 0, size), tx.Receipt.Digest[:]...), uint64(status), uint64(tx.Failed))
	for i := range outcomes {
		numbers := storedNumbers(&outcomes[i], w.steps[i].fresh)
		data = appendNumbers(data, numbers[:]...)
		data = append(data, outcomes[i].Value...)
	}
	if status == OK {
		w.decisions = lock.AppendReceipt(w.decisions, tx.Receipt.ID, data)
		return OK, 0
	}
	if refusal := m.carryOut(&lock.Decision{}, lock.AppendReceipt(nil, tx.Receipt.ID, data), w.elapsed, res); refusal != OK {
		return refusal, 0
	}
	m.reschedule()
	return status, 0
}

// replayCoordination answers c from its receipt, and reports whether there is one. A lease is
// reported as it is now, since the caller counts it from its retry.
func (m *lockManager) replayCoordination(c *Coordination, now int64, room func(int) []byte) (status Status, found bool) {
	r, position, status := m.findReceipt(c.Receipt, room)
	if position == 0 || status != OK {
		return status, position != 0
	}
	d := lock.Decision{Status: lock.Status(r.Uvarint())}
	kind := lock.Kind(r.Uvarint())
	d.Number, d.TTL = r.Uvarint(), int64(r.Uvarint())
	d.Body = r.Bytes(r.Uvarint())
	switch kind {
	case lock.Grant, lock.Sent, lock.Enqueued:
		d.Number = position
	case lock.Taken:
		d = m.currentLease(c, d.Number, position, now)
		if len(d.Body) > 0 && room != nil && room(len(d.Body)) == nil {
			return NoRoom, true
		}
	}
	if d.Status == lock.OK && (c.Op == lock.Lock || c.Op == lock.Renew) {
		d.TTL = m.table.Decide(&lock.Request{Op: lock.Fence, Names: c.Names[:1], Number: d.Number}, now).TTL
	}
	c.Answer = d
	return OK, true
}

// currentLease returns the answer to a repeated Take or Claim, which has leased a message with that token.
func (m *lockManager) currentLease(c *Coordination, number, token uint64, now int64) lock.Decision {
	shortest := lock.Request{Op: lock.Lease, Names: c.Names, Number: number, Token: token, TTL: 1}
	extension := m.table.Decide(&shortest, now) // It never shortens a lease, so it tells what is left.
	if extension.Status != lock.OK {
		return lock.Decision{Status: lock.Lost}
	}
	d := m.peek(c.Names, number, now)
	d.Token, d.TTL = token, extension.TTL
	return d
}

// storedBody returns the body that the stored result of d has.
func storedBody(d *lock.Decision) []byte {
	if d.Effect.Kind == lock.Taken {
		return nil
	}
	return d.Body
}

// receiptFor returns the decisions that store d as the result of c, if it is one to be stored.
func (m *lockManager) receiptFor(c *Coordination, d *lock.Decision, now int64) []lock.Decision {
	if c.Receipt == nil || !isStored(d) {
		return nil
	}
	status, body := d.Status, storedBody(d)
	if d.Effect.Kind == lock.Taken {
		status = lock.Lost
	}
	data := appendNumbers(append([]byte(nil), c.Receipt.Digest[:]...), uint64(status), uint64(d.Effect.Kind), d.Number, uint64(d.TTL), uint64(len(body)))
	m.jobResults.add(c.resultKind(d), len(data), now)
	return lock.AppendReceipt(nil, c.Receipt.ID, append(data, body...))
}

// maxReceiptHead is at least the size of a Coordination's stored result without its body.
const maxReceiptHead = 16 + 5*maxUvarint

// refuseReceipt returns why c, whose turn has come, cannot store the decision d or the end of its job; or OK.
func (m *lockManager) refuseReceipt(c *Coordination, d *lock.Decision, now int64) Status {
	if d.Effect.Kind == lock.Taken && !m.admitsTake(c, now) {
		return m.refuseResult(c)
	}
	if c.Receipt == nil || d.Status != lock.OK {
		return OK
	}
	if _, position := m.table.Receipt(c.Receipt.ID); position != 0 {
		return Reused // a retry with the same arguments would have taken the place of c
	}
	body := storedBody(d)
	if len(body) > MaxTransaction {
		return TooLarge
	}
	size := maxReceiptHead + len(body) // a waiter was admitted before its message was known
	if size > smallResult && !m.resultFits(ofCoordination, size) {
		return m.refuseResult(c)
	}
	cost := lock.ReceiptCost(size)
	if len(body) == 0 || m.frees(c, d, now) || m.arena.Holds(cost) {
		return OK
	}
	if c.waiter != nil && m.host.canMakeRoom() && m.arena.HasReserve(0) {
		return OK // a waiter cannot make room, so the next write does
	}
	c.short = arena.PagesOf(cost)
	return NoMemory
}

// refuseResult counts the refusal of a waiter, and returns NoMemory. Table.coordinate counts the other requests.
func (m *lockManager) refuseResult(c *Coordination) Status {
	if c.waiter != nil {
		m.refused.memory.Add(1)
	}
	return NoMemory
}
