package store

// refuse answers a request for which there is no memory. The value that a set should have replaced
// is known to be old, so it is removed if it could be evicted, unless the request forbids that.
func (t *Table) refuse(i int, tag uint32, short int, req *Request, res *Result) {
	op := Peek
	switch {
	case req.Op != Set, req.KeepIfRefused:
	case t.evicting:
		op = Delete
	case t.evicts() && !req.HasCompare:
		op = Evict
	}
	t.tryOne(i, tag, &Request{Op: op, Key: req.Key}, res, adding) // none of them needs room
	if op == Evict && res.Status.Again() {
		return
	}
	t.countRefusal(short, res)
	res.Status, res.Holder, res.n = NoMemory, nil, 0
}
