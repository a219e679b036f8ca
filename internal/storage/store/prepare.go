package store

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"strings"

	"weensydb/internal/storage/arena"
)

// digestSize is how many bytes tell one transaction from another of the same name.
const digestSize = 16

// digest tells whether two transactions ask for the same. Times are left out: they count from
// when a request was read, and one that is sent again is read later.
func digest(requests []Request) []byte {
	h := sha256.New()
	for i := range requests {
		r := &requests[i]
		var flags [13]byte
		for j, set := range [...]bool{r.HasCompare, r.HasNewCAS, r.Touch, r.Vivify, r.MayWin, r.Recache, r.TouchFirst, r.NoBump, r.NoValue, r.Stale, r.DropValue, r.KeepTTL} {
			if set {
				flags[j] = 1
			}
		}
		flags[12] = byte(r.Op)
		h.Write(flags[:])
		for _, b := range [...][]byte{r.Key, r.Key2, r.Value, r.Old} {
			writeNumber(h, uint64(len(b)))
			h.Write(b)
		}
		for _, n := range [...]uint64{uint64(r.Flags), r.Delta, r.Compare, r.NewCAS, r.Initial} {
			writeNumber(h, n)
		}
		if c := r.Lock; c != nil {
			h.Write([]byte(c.Names[0]))
			writeNumber(h, c.Number)
			writeNumber(h, c.Token)
		}
	}
	return h.Sum(nil)[:digestSize]
}

func writeNumber(h hash.Hash, n uint64) {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], n)
	h.Write(b[:])
}

// Knows reports whether a transaction of that name is prepared, or its end is remembered.
func (t *Table) Knows(name string) bool { return t.locks.knows(name) }

func (m *lockManager) knows(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ledger.ended.byName[name] != nil || m.ledger.open[name] != nil
}

// known answers a transaction whose name was used before, and reports whether it was. The
// locks are held.
func (m *lockManager) known(tx *Transaction, res *Result) bool {
	p := m.ledger.open[tx.Name]
	ended := m.ledger.ended.find(tx.Name, tx.Owner, false) != nil
	if p == nil && !ended {
		return false
	}
	res.reset(res.Now)
	res.Position = m.ledger.newest
	if ended || string(p.effects[0].parts[0].bytes) != string(tx.digest) || tx.Owner != 0 && p.owner() != 0 && tx.Owner != p.owner() {
		res.Status = NameUsed
		return true
	}
	tx.Number, tx.Repeated = p.Position, true
	return true
}

// holder returns the prepared transaction that holds a key of this one, or nil.
func (w *work) holder(t *Table, tx *Transaction) *Prepared {
	for i := range w.steps {
		if tx.Requests[i].Op == Coordinate {
			continue
		}
		for _, n := range w.steps[i].cells {
			c := &w.overlay.cells[n]
			if p := t.stripes[c.stripe].holder(c.key); p != nil {
				tx.Failed = i + 1
				return p
			}
		}
	}
	return nil
}

// prepare takes the place of admit, append and apply for a transaction that is to wait: its
// effects are logged, and kept. It returns how many pages are missing, as admit does; or again
// if the transaction has to be decided once more.
func (t *Table) prepare(w *work, tx *Transaction, res *Result, floor uint64) (short int, again bool) {
	position := w.newest(t)
	res.Position = position
	size := preparedSize(w.effects)
	if !t.locks.admitsPrepared(size) {
		res.Status, res.Position = TooMany, max(position, t.locks.ledgerPosition())
		return 0, false
	}
	// As in one Table, a full database still lets a transaction read, overwrite and delete.
	if !t.arena.Holds(size) && (!strings.HasPrefix(tx.Name, BriefPromise) || w.itemGrowth() > 0 || !t.locks.hasReserve()) {
		return arena.PagesOf(size), false
	}
	pledge, ok := t.pledge(tx.Name, res)
	if !ok {
		res.Position = position
		return 0, false
	}
	room, ok := t.reserve(res, w.effects, w.overlay.insertions)
	if !ok {
		t.withdraw(pledge)
		tx.Failed, res.Position = 1, position
		return 0, false
	}
	number, _, ok := t.appendAll(w, res, room, floor)
	if !ok {
		t.withdraw(pledge)
		return 0, true
	}
	p := newPrepared(number, res.Now, w.effects)
	p.pledge = pledge
	t.hold(p)
	tx.Number = number
	w.finish(t, tx, res, number)
	res.Position = number
	return 0, false
}

// pledge takes room for the record that will end a transaction, so that this cannot be
// refused. If it reports false, res has the answer.
func (t *Table) pledge(name string, res *Result) (Reservation, bool) {
	r := Record{res.Now, appendOwners([]Effect{{Kind: Committed, Key: []byte(name)}}, 1, 1)} // the most owners
	size := r.maxSize()
	pledge, status := t.log.Pledge(size)
	if status != OK {
		res.reset(res.Now)
		res.Status, res.RecordSize, res.Inserts = status, size, 0
	}
	return pledge, status == OK
}

// withdraw gives a pledge back.
func (t *Table) withdraw(r Reservation) {
	t.log.Redeem(r)
	t.log.Release(r)
}
