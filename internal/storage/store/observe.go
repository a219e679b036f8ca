package store

// Observe sets the function that is called for each appended record about items, locks or mailboxes, in the
// order of positions. A nil f removes it. For the commit of a prepared transaction f receives the
// effects that the commit applies; for the prepare record it is not called. Only effects of the kinds
// Put, Remove and FlushIt change items.
//
// f runs under the Table's locks, before the record is durable. It must not block, call the Table,
// or keep the effects.
func (t *Table) Observe(f func(position uint64, effects []Effect)) {
	if f == nil {
		t.observer.Store(nil)
		return
	}
	t.observer.Store(&f)
}

// notify reports the record that was just appended. The caller holds appendMu.
func (t *Table) notify(effects []Effect) {
	if t.tracker != nil {
		t.track(effects)
	}
	t.disorder.note(t.last, effects)
	if f := t.observer.Load(); f != nil {
		(*f)(t.last, effects)
	}
}

// Position returns the position of the newest record. The observer has seen all records up to it,
// and a request that begins afterwards reflects them. It does not use the Arena.
func (t *Table) Position() uint64 {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	return t.last
}
