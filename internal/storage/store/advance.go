package store

// advanceStep is how many positions one Advance uses at most.
const advanceStep = 8192

// useUp uses positions up to req.NewCAS, so that no later write gets one of them as its CAS token.
// res.Number is the position that it has reached. Replicas accept no gaps, so each position
// takes a record: one that repeats when the delayed flush is due, and so changes nothing.
// With a NewCAS of 0, a Table without records reports 0, wherever its log begins: no item has had a token.
func (t *Table) useUp(req *Request, res *Result) {
	for n := 0; ; n++ {
		t.appendMu.Lock()
		position := max(t.last, t.given)
		if t.last == 0 && req.NewCAS == 0 {
			position = 0
		}
		more := position < req.NewCAS && n < advanceStep &&
			t.flushLocked(Effect{Kind: FlushAt, Item: Item{Expiry: t.flushDue.Load()}}, res)
		res.Position = t.last
		t.appendMu.Unlock()
		if !more {
			if res.Number = position; n > 0 {
				res.Status = OK // the next request meets the refusal
			}
			return
		}
	}
}
