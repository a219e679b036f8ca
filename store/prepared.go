package store

import (
	"container/list"
	"slices"
	"unsafe"

	"weensydb/lock"
)

// A Prepared transaction is decided and durable, but has not happened: somebody else will say
// whether it does. Until then it holds its keys, those that it only looked at included. Who
// wants one of them waits, and holds nothing meanwhile.
type Prepared struct {
	Holding
	effects []Effect        // all of its record, in memory of its own; never changed
	pins    map[uint64]bool // numbers of the grants and messages that it depends on
	size    int64           // bytes of memory
	pledge  Reservation

	waiting list.List // of *Wait; guarded by locksMu
}

// A Holding is what others can see of a Prepared transaction.
type Holding struct {
	Name     string
	Position uint64   // of its record: the CAS token of all that it will store
	Since    int64    // Unix ms
	Keys     []string // that it holds
	Locks    []string // the locks and mailboxes that it depends on
}

// Within reports whether permits accepts all of the transaction's keys, locks and mailboxes.
func (h *Holding) Within(permits func(name []byte) bool) bool {
	refused := func(name string) bool { return !permits([]byte(name)) }
	return !slices.ContainsFunc(h.Keys, refused) && !slices.ContainsFunc(h.Locks, refused)
}

// Limits of prepared transactions.
const (
	// MaxPrepared is how many there can be at a time.
	MaxPrepared = 1024

	// preparedShare is the part of the memory that they have together at most: 1/8.
	preparedShare = 8

	// maxEnded is how many bytes may remember how transactions have ended: some 30,000 names. It
	// does not depend on the memory, since the same requests have to have the same answers
	// after a restart.
	maxEnded = 4 << 20
)

// A ledger knows the transactions that were prepared. Table.locksMu guards it.
type ledger struct {
	open   map[string]*Prepared
	size   int64 // bytes of memory of those that are open
	ended  map[string]ending
	order  []ended // the same, oldest first
	past   int64   // bytes of memory of those that have ended
	newest uint64  // position of the newest change
}

// An ending is how a transaction has ended.
type ending struct {
	committed bool
	position  uint64
}

type ended struct {
	name string
	ending
}

// kind is that of the effect which ends a transaction so.
func (e ending) kind() Kind {
	if e.committed {
		return Committed
	}
	return Aborted
}

func newLedger() ledger { return ledger{open: map[string]*Prepared{}, ended: map[string]ending{}} }

// What things occupy beside their bytes, in bytes, with what maps and lists add.
const (
	preparedCost = int64(unsafe.Sizeof(Prepared{})) + 64
	heldCost     = int64(unsafe.Sizeof(Effect{})+unsafe.Sizeof("")) + 64 // of each effect
	endedCost    = int64(unsafe.Sizeof(ended{})+unsafe.Sizeof(ending{})+unsafe.Sizeof("")) + 32
)

// preparedSize is how much memory a transaction with these effects takes.
func preparedSize(effects []Effect) int64 {
	n := preparedCost + int64(len(effects))*heldCost
	for i := range effects {
		n += int64(effects[i].recordSize() + len(effects[i].Key)) // the key is also among Keys
	}
	return n
}

// newPrepared makes a transaction of its record, whose first effect has its name. It copies
// all that it keeps.
func newPrepared(position uint64, now int64, effects []Effect) *Prepared {
	p := &Prepared{Holding: Holding{Name: string(effects[0].Key), Position: position, Since: now}, size: preparedSize(effects)}
	size := 0
	for i := range effects {
		size += len(effects[i].Key) + effects[i].ValueLen()
	}
	own := make([]byte, 0, size) // it never moves
	p.effects = append(make([]Effect, 0, len(effects)), effects...)
	for i := range p.effects {
		e := &p.effects[i]
		if e.Lock != nil {
			e.Lock = &lock.Effect{Kind: e.Lock.Kind, Names: append([]string(nil), e.Lock.Names...), Number: e.Lock.Number}
			if p.pins == nil {
				p.pins = map[uint64]bool{}
			}
			p.pins[e.Lock.Number], p.Locks = true, append(p.Locks, e.Lock.Names...)
			continue
		}
		at := len(own)
		own = append(own, e.Key...)
		e.Key = own[at:len(own):len(own)]
		at = len(own)
		own = e.AppendValue(own)
		e.parts = [2]piece{raw(own[at:len(own):len(own)])}
		if e.Kind != Promise {
			p.Keys = append(p.Keys, string(e.Key))
		}
	}
	return p
}

// hold makes p one that is open. The stripes of its keys are locked, and locksMu.
func (t *Table) hold(p *Prepared) {
	for _, key := range p.Keys {
		i, _ := t.place([]byte(key))
		s := &t.stripes[i]
		if s.holders == nil {
			s.holders = map[string]*Prepared{}
		}
		s.holders[key] = p
	}
	for i := range p.effects {
		if e := &p.effects[i]; e.Lock != nil {
			t.locks.Pin(e.Lock)
		}
	}
	l := &t.ledger
	l.open[p.Name] = p
	l.size += p.size
	l.newest = p.Position
	t.chargeLocks()
}

// release ends p, and returns who waits for that, to be called when no lock is held any
// more. The locks are those of hold; now is the time by the clock of locks.
func (t *Table) release(p *Prepared, e ending, now int64) (waiting []func()) {
	for _, key := range p.Keys {
		i, _ := t.place([]byte(key))
		s := &t.stripes[i]
		if delete(s.holders, key); len(s.holders) == 0 {
			s.holders = nil
		}
	}
	for i := range p.effects {
		if e := &p.effects[i]; e.Lock != nil {
			t.locks.Unpin(e.Lock, now)
		}
	}
	t.locksDue.Store(t.locks.Due())
	l := &t.ledger
	delete(l.open, p.Name)
	l.size -= p.size
	l.remember(p.Name, e)
	t.chargeLocks()
	for at := p.waiting.Front(); at != nil; at = p.waiting.Front() {
		w := p.waiting.Remove(at).(*Wait)
		w.at, w.over = nil, true
		waiting = append(waiting, func() { w.Ended(false) })
	}
	return waiting
}

// remember keeps in mind how a transaction has ended, and forgets the oldest.
func (l *ledger) remember(name string, e ending) {
	l.newest = e.position
	if _, known := l.ended[name]; known {
		return
	}
	l.ended[name] = e
	l.order = append(l.order, ended{name, e})
	for l.past += endedSize(name); l.past > maxEnded; l.order = l.order[1:] {
		delete(l.ended, l.order[0].name)
		l.past -= endedSize(l.order[0].name)
	}
}

func endedSize(name string) int64 { return endedCost + int64(len(name)) }

// pinner returns the transaction that depends on the grant or the message of r: no two of these
// have the same number. All requests about locks wait meanwhile, so it does not look into the
// effects: there can be a million.
func (l *ledger) pinner(r *lock.Request) (oldest *Prepared) {
	for _, p := range l.open {
		if p.pins[r.Number] && (oldest == nil || p.Position < oldest.Position) {
			oldest = p
		}
	}
	return oldest
}

// holder returns the transaction that holds key, or nil. The stripe is locked.
func (s *stripe) holder(key []byte) *Prepared {
	if s.holders == nil { // as nearly always
		return nil
	}
	return s.holders[string(key)]
}

// Prepared returns the transactions that are prepared, oldest first, and the position that
// this rests on.
func (t *Table) Prepared() (all []Holding, position uint64) {
	t.locksMu.Lock()
	defer t.locksMu.Unlock()
	for _, p := range t.ledger.oldestFirst() {
		all = append(all, p.Holding)
	}
	return all, t.ledger.newest
}
