package store

import "weensydb/internal/storage/lock"

// A Span extends a Transaction to the keys of other Shards.
//
// A participant prepares only the requests that have one of its keys. The coordinator executes the
// whole Transaction, with the participants' outcomes in place of their requests, so that its limits,
// receipt and name mean what they do in one Table.
type Span struct {
	Steps []Step // for each request

	// Annotations are logged with the transaction's effects. A prepared one has at most one, which its commit sets.
	Annotations []Effect

	// Wrong says that a guess was wrong. The transaction then ends with Elsewhere.
	Wrong bool

	// These say that a participant has prepared before, or after, its shard's delayed flush. Only the coordinator has
	// them. Unless its Table is on the same side as all participants, the transaction ends with Elsewhere.
	BeforeFlush, AfterFlush bool
}

// straddlesFlush reports whether a delayed flush would remove some parts of the transaction, and keep others.
func (s *Span) straddlesFlush(pending bool) bool {
	return s.BeforeFlush && !pending || s.AfterFlush && pending
}

// A Step says where the keys of a request are.
type Step struct {
	Foreign [2]bool // of Key and Key2; with one key, both are the same
	Outcome Outcome // from the other Shards

	// Guess is what an Exchange between two Shards expects of its items: their Status, Value, flags and
	// marks. Each Shard checks its own item, and corrects the guess for the next attempt.
	Guess *[2]Outcome
}

// foreign reports whether the Key of request i belongs to another Shard.
func (s *Span) foreign(i int) bool { return s != nil && s.Steps[i].Foreign[0] }

// refused reports whether the Access forbids tx. Its stripes are locked.
func (w *work) refused(a *Access, tx *Transaction) bool {
	if a == nil {
		return false
	}
	if tx.Span == nil && (tx.Name != "" || w.coordinates && !a.Locks) {
		return true
	}
	if a.Closed && (w.coordinates || len(w.overlay.cells) > 0 || tx.Name != "") {
		return true
	}
	served := a.Served
	if tx.Span != nil {
		served = a.Spanned
	}
	for i := range w.overlay.cells {
		if c := &w.overlay.cells[i]; !c.foreign && !served.HasKey(c.key) {
			return true
		}
	}
	return false
}

// pinnerOf returns the promise that depends on a message of tx, or nil.
func (m *lockManager) pinnerOf(tx *Transaction) *Prepared {
	for i := range tx.Requests {
		if c := tx.Requests[i].Lock; c != nil && m.table.Decide(&c.Request, tx.Elapsed).Status == lock.Bound {
			tx.Failed = i + 1
			return m.ledger.pinner(&c.Request)
		}
	}
	return nil
}

// decideSpanned is decideStep for request i of a transaction with a Span.
func (t *Table) decideSpanned(w *work, tx *Transaction, i int, res *Result) Status {
	req, st, given := &tx.Requests[i], &w.steps[i], &tx.Span.Steps[i]
	if given.Foreign == [2]bool{} {
		return t.decideStep(w, req, st, res)
	}
	res.reset(res.Now)
	if *st = (step{cells: st.cells}); given.Foreign[0] != given.Foreign[1] {
		return t.decideHalf(w, tx.Span, given, req, st, res)
	}
	res.Outcome = given.Outcome
	st.fetch, st.value = len(res.Value) > 0, raw(res.Value)
	if w.read += len(res.Value); w.read > MaxTransaction {
		return TooLarge
	}
	return res.Status
}

// decideHalf decides this Shard's side of an Exchange.
func (t *Table) decideHalf(w *work, span *Span, given *Step, req *Request, st *step, res *Result) Status {
	own := 0
	if given.Foreign[0] {
		own = 1
	}
	c := &w.overlay.cells[st.cells[own]]
	var sides [2]*view
	sides[own] = c.current(res.Now)
	if g := &given.Guess[1-own]; g.Status == OK {
		sides[1-own] = &view{Item: g.Item, value: raw(g.Value)}
	}
	if t.correct(&given.Guess[own], sides[own]) {
		span.Wrong = true
	}
	if given.Outcome.Status == Elsewhere {
		return Elsewhere // the other guess was not checked
	}
	if decideExchange(sides[0], sides[1], req, res); res.Status != OK {
		return res.Status
	}
	if w.written += sides[own].value.len(); !w.note(t, c, &res.effects[own], Exchange) {
		return TooLarge
	}
	if st.insertions[own] = c.insertion; own == 0 {
		st.fresh, res.ID2 = true, given.Outcome.ID2
	} else {
		res.Item = given.Outcome.Item
	}
	return given.Outcome.Status
}

// correct makes guess describe v, which may be nil, and reports whether it was wrong.
func (t *Table) correct(guess *Outcome, v *view) bool {
	actual := Outcome{Status: NotFound}
	if v != nil {
		actual = Outcome{Item: Item{Flags: v.Flags, Stale: v.Stale, Won: v.Won}}
	}
	if guess.Status == actual.Status && guess.Item == actual.Item && (v == nil || t.arena.equal(v.value, guess.Value)) {
		return false
	}
	if *guess = actual; v != nil {
		guess.Value = t.arena.append(nil, v.value)
	}
	return true
}

// discard drops the changes of a part that has failed. Its promise still holds the keys, so that the
// failure is true at the instant at which the coordinator decides the requests before it.
func (w *work) discard() {
	w.overlay.insertions = 0
	for i := range w.overlay.cells {
		w.overlay.cells[i].changed, w.overlay.cells[i].insertion = false, 0
	}
	for i := range w.steps {
		w.steps[i].insertions = [2]int{}
	}
}

// itemGrowth returns how many more bytes of items a transaction adds than it removes, apart from CAS tokens.
func (w *work) itemGrowth() (grown int) {
	for i := range w.overlay.cells {
		c := &w.overlay.cells[i]
		if c.other() && c.present {
			grown += minItem + len(c.key) + c.now.value.len()
		}
		if c.other() && c.found {
			grown -= minItem + len(c.key) + c.was.value.len()
		}
	}
	return grown
}
