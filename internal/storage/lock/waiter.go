package lock

import "container/list"

// A line is where one waits for a lock or a mailbox.
type line struct {
	name    string     // grants and messages share this copy
	open    bool       // the lock is free, the mailbox has a message
	waiting *list.List // of *Waiter, in the order of their arrival; nil if there is none
}

func (l *line) waiters() int {
	if l.waiting == nil {
		return 0
	}
	return l.waiting.Len()
}

// opensTo reports whether w can have what is there; nil is somebody who does not
// wait. Nobody passes one who does.
func (l *line) opensTo(w *Waiter) bool { return l.open && (l.waiters() == 0 || l.first() == w) }

// first returns the Waiter that is next, or nil.
func (l *line) first() *Waiter {
	if l.waiters() > 0 {
		return l.waiting.Front().Value.(*Waiter)
	}
	return nil
}

// A Waiter is a request that waits, in memory only: no log or snapshot knows it.
type Waiter struct {
	Handle any // the owner's

	timer   // when it gives up; its number is that of its arrival
	request Request
	since   int64
	arrived int64         // since, or that of the first request that it repeats
	places  []place       // none: it has left
	ready   *list.Element // in Table.ready, or nil
}

type place struct {
	line *line
	at   *list.Element
}

// canGo reports whether all that w wants is there for it.
func (w *Waiter) canGo() bool {
	for _, p := range w.places {
		if !p.line.opensTo(w) {
			return false
		}
	}
	return true
}

// Wait puts r, which was decided to be Busy, into the queue of each of its names,
// for r.Wait ms. Next will answer it, or the owner calls Leave. If r repeats a
// request that waits already, it takes over its place: the former Waiter has left,
// and the answer to it is Busy.
func (t *Table) Wait(r *Request, handle any, now int64) (w, former *Waiter) {
	t.arrivals++
	t.latest = max(now, t.latest)
	now = t.latest
	w = &Waiter{Handle: handle, timer: timer{due: now + r.Wait, number: t.arrivals}, request: *r, since: now}
	w.arrived = now
	t.patience.add(w)
	t.memory += w.cost()
	id := r.key()
	if former = t.repeated.all[id]; former != nil {
		t.replace(former, w)
	} else {
		t.join(w)
	}
	if id != "" {
		t.repeated.put(id, w)
	}
	return w, former
}

func (t *Table) join(w *Waiter) {
	w.places = make([]place, 0, len(w.request.Names))
	for _, name := range w.request.Names {
		l := t.line(w.request.Op, name)
		if l.waiting == nil {
			l.waiting = list.New()
		}
		w.places = append(w.places, place{l, l.waiting.PushBack(w)})
	}
	for _, name := range w.request.Names {
		t.update(name) // nobody may have asked whether it could go at once
	}
}

func (t *Table) line(op Op, name string) *line {
	if op == Lock {
		return &t.lock(name).line
	}
	return &t.box(name).line
}

// replace gives w the places of former.
func (t *Table) replace(former, w *Waiter) {
	w.places, w.ready = former.places, former.ready
	w.arrived = former.arrived
	for _, p := range w.places {
		p.at.Value = w
	}
	if w.ready != nil {
		w.ready.Value = w
	}
	former.places, former.ready = nil, nil
	t.patience.remove(former)
	t.memory -= former.cost()
}

// Leave takes w out of its queues, for example because its client has gone. If it
// has left already, nothing happens.
func (t *Table) Leave(w *Waiter) {
	if w.places == nil {
		return
	}
	for _, p := range w.places {
		p.line.waiting.Remove(p.at)
		if p.line.waiting.Len() == 0 {
			p.line.waiting = nil
		}
	}
	if w.ready != nil {
		t.ready.Remove(w.ready)
	}
	w.places, w.ready = nil, nil
	t.patience.remove(w)
	t.memory -= w.cost()
	t.repeated.remove(w.request.key())
	for _, name := range w.request.Names {
		t.update(name)
	}
}

// update is called for a name when something about it has changed: whoever is next
// may be able to go, and what nobody uses is forgotten.
func (t *Table) update(name string) {
	if l := t.locks.all[name]; l != nil {
		t.call(&l.line)
		if l.grant == nil && l.waiters() == 0 {
			t.locks.remove(name)
			t.charge(-lockCost-int64(len(name)), -namePadding)
		}
	}
	if b := t.boxes.all[name]; b != nil {
		t.unpackNext(b)
		t.call(&b.line)
		if b.count() == 0 && b.waiters() == 0 {
			t.boxes.remove(name)
			t.boxNames.remove(name)
			t.charge(-boxCost-int64(len(name)), -namePadding)
		}
	}
}

// call makes the first in l ready if it can go. It stays so until it has gone, since
// nobody else gets what it waits for.
func (t *Table) call(l *line) {
	if w := l.first(); w != nil && w.ready == nil && w.canGo() {
		w.ready = t.ready.PushBack(w)
	}
}

// Queued describes a request that waits for a lock.
type Queued struct {
	Waited, Left int64 // ms
	Locks        int   // that it has asked for
	Client       Client
}

// Queue returns the first n waiters of a lock, in order.
func (t *Table) Queue(name string, n int, now int64) (queue []Queued) {
	l := t.locks.all[name]
	if l == nil || l.waiting == nil {
		return nil
	}
	for e := l.waiting.Front(); e != nil && len(queue) < n; e = e.Next() {
		w := e.Value.(*Waiter)
		queue = append(queue, Queued{max(0, now-w.arrived), max(0, w.due-now), len(w.request.Names), w.request.Client})
	}
	return queue
}
