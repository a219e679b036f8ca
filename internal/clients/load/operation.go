package load

// request describes one for a key.
func (w *worker) request(key uint64) request {
	return request{key: key, keySize: w.keySizes.draw(key), valueSize: w.values.draw(key)}
}

// ask writes an operation to w.out and awaits its replies.
func (w *worker) ask(c *conn, due int64) {
	switch reads := w.set == nil || w.keys.random.Float64() < w.Reads; {
	case w.script != nil:
		w.askStep(c, 0, due)
	case w.Locks:
		w.askLock(c)
	case w.Transaction > 0:
		w.askTransaction(c, reads)
	case !reads:
		w.askSet(c)
	case w.Page > 1:
		w.askPage(c)
	default:
		w.askGet(c)
	}
	last := &c.awaited[len(c.awaited)-1]
	last.due, last.ends = due, true
}

func (w *worker) askSet(c *conn) {
	r := w.request(w.keys.draw())
	w.out = w.set.append(w.out, &r)
	c.await(stored, r.key)
}

func (w *worker) askGet(c *conn) {
	r := w.request(w.keys.draw())
	w.out = w.get.append(w.out, &r)
	first := len(c.awaited)
	c.await(value, r.key)
	w.awaitEnd(c, first)
}

// awaitEnd expects the end of a get whose values are awaited from first on.
func (w *worker) awaitEnd(c *conn, first int) {
	if w.begins[end] != "" {
		c.await(end, 0)
	}
	c.together(first)
}

// askPage reads many keys, in one request if the protocol has one.
func (w *worker) askPage(c *conn) {
	if w.each == nil {
		for range w.Page {
			w.askGet(c)
		}
		return
	}
	first := len(c.awaited)
	w.out = w.page.append(w.out, &request{count: 1 + w.Page})
	if w.begins[array] != "" {
		c.await(array, uint64(w.Page))
	}
	for range w.Page {
		r := w.request(w.keys.draw())
		w.out = w.each.append(w.out, &r)
		c.await(value, r.key)
	}
	w.out = w.last.append(w.out, nil)
	w.awaitEnd(c, first)
}

// askTransaction reads some keys, or sets them, at one instant.
func (w *worker) askTransaction(c *conn, reads bool) {
	w.out = w.begin.append(w.out, nil)
	c.await(opened, 0)
	for range w.Transaction {
		c.await(queued, 0)
	}
	first := len(c.awaited)
	if w.begins[array] != "" {
		c.await(array, uint64(w.Transaction))
	}
	for range w.Transaction {
		if reads {
			w.askGet(c)
		} else {
			w.askSet(c)
		}
	}
	w.out = w.commit.append(w.out, nil)
	if w.begins[committed] != "" {
		c.await(committed, 0)
	}
	c.together(first)
}

// askLock takes a lock; its reply has the fence that releases it.
func (w *worker) askLock(c *conn) {
	r := w.request(w.keys.draw())
	w.out = w.lock.append(w.out, &r)
	c.await(locked, r.key)
}
