package store

import (
	"weensydb/internal/base/placeholder"
	"weensydb/internal/storage/arena"
)

// A request that needs a value from the SSD ends with SSDRead, and is executed again when the value
// is in one of the SSD's buffers. It borrows that buffer until Execute returns.

// A loan is a value from SSD.Acquire.
type loan struct {
	key    []byte
	ref    SSDRef
	value  []byte
	access bool // it counts towards promotion
}

// readsValue reports whether req needs the bytes of the current value.
func (req *Request) readsValue() bool {
	switch req.Op {
	case Get:
		return !req.NoValue
	case Append:
		return len(req.Value) > 0
	}
	return req.Op.Properties().ReadsValue
}

// borrow gives v, the resolved stub of key, the bytes of its value. It returns the status of
// SSD.Acquire; with NotFound, the item has been removed.
func (s *stripe) borrow(t *Table, key []byte, tag uint32, v *view, req *Request, res *Result) Status {
	ref := t.arena.stubOf(v).SSDRef
	for i := range res.loans { // from an attempt that lacked memory
		if res.loans[i].ref == ref {
			v.value.bytes = res.loans[i].value
			return OK
		}
	}
	value, status := t.ssd.Acquire(ref)
	switch status {
	case OK:
		v.value.bytes = value
		res.loans = append(res.loans, loan{key, ref, value, req.Op == Get && !req.NoBump})
	case NotFound:
		slot, _ := s.slotOf(tag, v.loc)
		s.bury(t.arena, slot, v)
	case SSDRead:
		res.Needed = append(res.Needed, ref)
	}
	return status
}

// timeOut answers a request whose value the SSD has not delivered in time, and changes nothing. A Get is
// a miss. With Vivify it wins, and gets the item's CAS token, with which the client can store a new value.
func (s *stripe) timeOut(cur *view, req *Request, res *Result) {
	if req.Op != Get {
		res.fail(TimedOut)
		return
	}
	res.reset(res.Now)
	if res.Status = NotFound; req.Vivify {
		res.Status, res.Created, res.WonNow = OK, true, true
		res.Item = Item{Flags: placeholder.UnreadFlags, Expiry: req.VivifyExpiry, ID: cur.ID, CAS: cur.CAS, Won: true, LastAccess: res.Now}
	}
	s.counters.count(req, res.Status, false)
}

// borrowAll is borrow for a transaction. It returns OK, SSDRead, TimedOut or TooLarge.
func (w *work) borrowAll(t *Table, tx *Transaction, res *Result) (status Status) {
	res.Needed = res.Needed[:0]
	size := 0
	for i := range tx.Requests {
		req, cells := &tx.Requests[i], w.steps[i].cells[:1]
		if !req.readsValue() {
			continue
		}
		if req.Op == Exchange {
			cells = cells[:2]
		}
		for _, n := range cells {
			c := &w.overlay.cells[n]
			if !c.found || !c.was.value.blob.onSSD || c.borrowed {
				continue
			}
			// Each of these values counts against the limit for reading or the one for replacing.
			if size += c.was.value.len(); size > 2*MaxTransaction && !w.unbounded {
				tx.Failed = i + 1
				return TooLarge
			}
			switch c.borrowed = true; t.stripes[c.stripe].borrow(t, c.key, c.tag, &c.was, req, res) {
			case OK:
				c.now = c.was
			case NotFound:
				c.found, c.present = false, false
			case TimedOut: // later steps would contradict a miss
				tx.Failed = i + 1
				return TimedOut
			default:
				status = SSDRead
			}
		}
	}
	return status
}

// endLoans releases what a request has borrowed. The caller holds no lock.
func (t *Table) endLoans(res *Result) {
	used := !res.Status.Again() && res.Status != NoRoom
	for i := range res.loans {
		l := &res.loans[i]
		if res.Status == SSDRead {
			res.Needed = append(res.Needed, l.ref)
		}
		t.ssd.Release(l.ref, used, used && l.access && t.noteRead(l) && t.promote(l, res.Now))
	}
	clear(res.loans)
	res.loans, res.view.value.bytes, res.effects = res.loans[:0], nil, [2]Effect{}
}

// hotReads is how many reads in close succession return a value to memory.
const hotReads = 3

// noteRead counts a read, and reports whether the value belongs in memory. Time is measured in
// bytes read from the SSD. Two reads are close if at most half the memory's size lies between
// them, so a promoted value is likely to be read again before it is displaced.
//
// stub.heat has the count in its low 2 bits, and the time of the last read above them, in pages.
func (t *Table) noteRead(l *loan) (hot bool) {
	now := uint32(t.spill.readBytes.Add(int64(l.ref.Length))/PageSize) << 2
	window := uint32(t.arena.Capacity()/2) << 2
	t.withStub(l.key, func(_ *stripe, _ int, v *view, st stub) {
		reads := uint32(1)
		if now-st.heat&^3 <= window {
			reads = min(st.heat&3+1, hotReads)
		}
		st.heat, hot = now|reads, reads == hotReads
		b := st.encode()
		t.arena.overwrite(v.value.blob, b[:])
	})
	return hot
}

// promote returns a value to memory, unless its item has changed or that would mean waiting.
func (t *Table) promote(l *loan, now int64) (done bool) {
	for range roomTries {
		short := 0
		t.withStub(l.key, func(s *stripe, slot int, v *view, st stub) {
			if st.SSDRef == l.ref {
				short = s.replaceValue(t, slot, v, large+old, l.value, arena.Adding)
				done = short == 0
			}
		})
		if short == 0 || t.ssd.Busy() || !t.makeRoom(short, now) {
			break
		}
	}
	return done
}
