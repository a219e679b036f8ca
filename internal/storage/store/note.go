package store

import (
	"cmp"
	"encoding/binary"
	"math/bits"

	"weensydb/internal/storage/lock"
)

// A noteRecord is the value of a Note. It has the session's ID in 8 bytes, and then these unsigned varints:
//
//	session  user, batch, deadline, lead of the stamp clock
//	write    index, slot, position of the write or 0 for that of this record
//	result   status, and then Transaction.Failed or Outcome.Number
//	outcome  a bit for each of its numbers that is not 0, those numbers, and the bytes of its value
//
// A success has an outcome for each request. Its number is twice the Transaction.Number of a transaction that only
// reads, plus 1 if the outcomes have values. In a snapshot or a move, a Note without a write only gives the batch of its
// session. If the ID is 0, its deadline is sessionTable.floor.
type noteRecord struct {
	key            sessionKey
	batch          uint32
	deadline, lead int64
	connection     uint32 // It is not logged.

	index    uint32
	slot     uint16
	origin   uint64 // the position of the write, or 0 if that is position
	position uint64 // of the record with the Note, which after a move is not the write's
	result   []byte // with its outcomes; nil without a write
}

// appendHead appends what precedes the result, if there is one.
func (n *noteRecord) appendHead(dst []byte, hasResult bool) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, n.key.id)
	dst = appendNumbers(dst, uint64(n.key.user), uint64(n.batch), uint64(n.deadline), uint64(n.lead))
	if hasResult {
		dst = appendNumbers(dst, uint64(n.index), uint64(n.slot), n.origin)
	}
	return dst
}

// effect returns n as a Note.
func (n *noteRecord) effect() Effect {
	value := append(n.appendHead(nil, n.result != nil), n.result...)
	return Effect{Kind: Note, parts: [2]piece{raw(value)}}
}

// parseNote reads the Note of the record at position.
func parseNote(e *Effect, position uint64) (n noteRecord, err error) {
	value := e.parts[0].bytes
	if len(value) < 8 {
		return n, ErrRecord
	}
	r := newReader(value[8:])
	n.key = sessionKey{lock.Owner(r.Uvarint()), binary.LittleEndian.Uint64(value)}
	n.batch, n.deadline, n.lead = uint32(r.Uvarint()), int64(r.Uvarint()), int64(r.Uvarint())
	if r.More() {
		n.index, n.slot, n.origin = uint32(r.Uvarint()), uint16(r.Uvarint()), r.Uvarint()
		n.result = r.Rest
		r.Bad = r.Bad || len(n.result) == 0 || n.slot > NoSlot
	}
	n.position = position
	if r.Bad {
		return n, ErrRecord
	}
	return n, nil
}

// A pendingNote is that of the stamped request in progress. Its position is 0 until it has been logged.
type pendingNote struct {
	noteRecord
	sessions *sessionTable
	req      *Request
	tx       *Transaction // of req, also if that is an Exchange
	values   bool         // The result keeps the values that were read.
	buffer   []byte
}

func (p *pendingNote) begin(sessions *sessionTable, req *Request, slot int) {
	st := &req.Stamp
	p.sessions, p.req = sessions, req
	p.key, p.batch, p.deadline, p.lead = sessionKey{req.Owner, st.Session}, st.Batch, st.Deadline, sessions.lead.Load()
	p.connection, p.index, p.slot, p.position = st.Connection, st.Index, uint16(slot), 0
}

func (p *pendingNote) end() {
	p.req, p.tx, p.values, p.result = nil, nil, false, nil
	if cap(p.buffer) > smallSession {
		p.buffer = nil
	}
}

// keepValues decides whether the result has the values that were read, which have so many bytes.
func (p *pendingNote) keepValues(size int, res *Result) {
	p.values = size > 0 && res.Moved <= MaxTransaction && p.sessions.budget.admits(p, size)
}

// encode returns the Note. It calls outcomes to append those of a success.
func (p *pendingNote) encode(status Status, number uint64, outcomes func()) Effect {
	p.buffer = p.appendHead(p.buffer[:0], true)
	start := len(p.buffer)
	p.buffer = appendNumbers(p.buffer, uint64(status), number)
	outcomes()
	p.result = p.buffer[start:]
	return Effect{Kind: Note, parts: [2]piece{raw(p.buffer)}}
}

// ofItem returns the Note of a request on one item, whose effect is in res.
func (p *pendingNote) ofItem(res *Result) Effect {
	if expiry := res.Item.Expiry; expiry != Never && expiry <= res.Now { // The item could not be read again.
		p.keepValues(len(res.Value), res)
	}
	fresh := res.effects[0].Kind == Put && res.effects[0].FreshCAS
	return p.encode(OK, bitIf(p.values, 1), func() { p.addOutcome(p.req.Op, &res.Outcome, fresh) })
}

// ofSteps returns the Note of p.tx, which succeeds.
func (p *pendingNote) ofSteps(w *work) Effect {
	w.learn(p.tx, 0)
	return p.encode(OK, bitIf(p.values, 1), func() {
		for i := range p.tx.Outcomes {
			p.addOutcome(p.tx.Requests[i].Op, &p.tx.Outcomes[i], w.steps[i].fresh)
		}
	})
}

// ofResult returns the Note of a request that changes no item.
func (p *pendingNote) ofResult(res *Result) Effect {
	tx := p.req.Tx
	switch {
	case res.Status != OK && tx != nil:
		return p.encode(res.Status, uint64(tx.Failed), func() {})
	case res.Status != OK:
		return p.encode(res.Status, res.Number, func() {})
	case tx == nil:
		return p.encode(OK, 0, func() { p.addOutcome(p.req.Op, &res.Outcome, false) })
	}
	return p.encode(OK, tx.Number<<1|bitIf(p.values, 1), func() {
		for i := range tx.Outcomes {
			p.addOutcome(tx.Requests[i].Op, &tx.Outcomes[i], false)
		}
	})
}

// The marks of an outcome, above its status.
const (
	freshMark = 1 << (iota + 5) // The CAS token is the position of the write.
	createdMark
	wonNowMark
	wonMark
	staleMark
	fetchedMark
)

func bitIf(set bool, bit uint64) uint64 {
	if set {
		return bit
	}
	return 0
}

// addOutcome appends the fields that a reply to op can show.
func (p *pendingNote) addOutcome(op Op, o *Outcome, fresh bool) {
	it := &o.Item
	var value []byte
	if p.values {
		value = o.Value
	}
	numbers := [...]uint64{
		uint64(o.Status) | bitIf(fresh, freshMark), it.ID, bitIf(!fresh, it.CAS), uint64(o.ValueLen), o.Number, o.ID2,
		0, 0, 0, 0, uint64(len(value)),
	}
	if !op.Properties().Stores && op != Delete {
		numbers[0] |= bitIf(o.Created, createdMark) | bitIf(o.WonNow, wonNowMark) | bitIf(it.Won, wonMark) |
			bitIf(it.Stale, staleMark) | bitIf(it.Fetched, fetchedMark)
		numbers[6], numbers[7], numbers[8] = uint64(it.Flags), uint64(it.Expiry), uint64(o.Before^it.Expiry)
		numbers[9] = bitIf(op == Get, uint64(it.LastAccess))
	}

	var present uint64
	for i := range numbers {
		present |= bitIf(numbers[i] != 0, 1<<i)
	}
	dst := binary.AppendUvarint(p.buffer, present)
	for ; present != 0; present &= present - 1 {
		dst = binary.AppendUvarint(dst, numbers[bits.TrailingZeros64(present)])
	}
	p.buffer = append(dst, value...)
}

// outcome is the inverse of addOutcome, for a write at position. It reports whether o has the value that req wants.
func (r *reader) outcome(req *Request, o *Outcome, position uint64) (complete bool) {
	var numbers [11]uint64
	present := r.Uvarint()
	for i := range numbers {
		if present&(1<<i) != 0 {
			numbers[i] = r.Uvarint()
		}
	}
	marks := numbers[0]
	*o = Outcome{
		Status: Status(marks & (freshMark - 1)), Created: marks&createdMark != 0, WonNow: marks&wonNowMark != 0,
		ValueLen: int(numbers[3]), Number: numbers[4], ID2: numbers[5], Before: int64(numbers[8] ^ numbers[7]),
		Value: r.Bytes(numbers[10]),
	}
	o.Item = Item{
		ID: numbers[1], CAS: numbers[2] | bitIf(marks&freshMark != 0, position), Flags: uint32(numbers[6]),
		Expiry: int64(numbers[7]), LastAccess: int64(numbers[9]),
		Won: marks&wonMark != 0, Stale: marks&staleMark != 0, Fetched: marks&fetchedMark != 0,
	}
	return req.Op != Get || req.NoValue || o.ValueLen == len(o.Value)
}

// readResult gives req the result of the write at position. It reports false if that lacks a value.
func readResult(result []byte, position uint64, req *Request, res *Result) (complete bool) {
	r := newReader(result)
	status, number := Status(r.Uvarint()), r.Uvarint()
	res.fail(status)
	tx := req.Tx
	if status != OK {
		res.Number = number
		if tx != nil {
			tx.Failed = int(min(number, uint64(len(tx.Requests))))
		}
		return true
	}

	if hasValues := number&1 != 0; hasValues {
		room := res.roomFor(len(r.Rest))
		if room == nil {
			res.fail(NoRoom)
			return true
		}
		r.Rest = append(room[:0], r.Rest...)
	}
	if tx == nil {
		return r.outcome(req, &res.Outcome, position)
	}
	complete, tx.Failed, tx.Number = true, 0, cmp.Or(number>>1, position)
	for i := range tx.Outcomes {
		complete = r.outcome(&tx.Requests[i], &tx.Outcomes[i], position) && complete
	}
	return complete
}

// loggedNote returns the Note in r.record, or nil.
func (r *Result) loggedNote() *Effect {
	if r.note == nil {
		return nil
	}
	if last := &r.record.Effects[len(r.record.Effects)-1]; last.Kind == Note {
		return last
	}
	return nil
}
