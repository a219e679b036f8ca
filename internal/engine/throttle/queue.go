package throttle

import (
	"cmp"
	"container/list"
	"time"

	"weensydb/internal/backend"
	"weensydb/store"
)

// A waiter is a write from when it first has to wait until it is executed or dropped.
type waiter struct {
	ticket *backend.Ticket
	result *store.Result
	since  time.Time
	size   int64 // bytes, with the requests that follow it in a window
	keys   []string

	added    time.Time
	places   []*list.Element // in the line of each key
	behind   int             // the number of those lines in which it is held
	ready    *list.Element   // in queue.ready, or nil
	admitted bool            // it has its turn
	reserved int64           // bytes of the window that are kept for it
	idle     int             // ticks since it was woken
}

// simultaneous is the time within which two writes cannot be an attempt and its successor, because no client gives
// up so soon. They are admitted in order, but neither waits until the other has been executed.
const simultaneous = 50 * time.Millisecond

// A line has the waiters for one key, in the order of arrival. Those that came simultaneously with the first may go.
type line struct {
	list.List
	held *list.Element // the first of the others, or nil
}

func (l *line) firstAdded() time.Time { return l.Front().Value.(*waiter).added }

// A queue orders the waiters.
type queue struct {
	waiters map[*backend.Ticket]*waiter
	byKey   map[string]*line
	ready   list.List // of the waiters that lack only room, oldest first
}

func (q *queue) add(w *waiter) {
	if q.waiters == nil {
		q.waiters = map[*backend.Ticket]*waiter{}
		q.byKey = map[string]*line{}
	}
	q.waiters[w.ticket] = w
	w.added = time.Now()
	for _, key := range w.keys {
		l := q.byKey[key]
		if l == nil {
			l = new(line)
			q.byKey[key] = l
		}
		place := l.PushBack(w)
		w.places = append(w.places, place)
		if w.added.Sub(l.firstAdded()) >= simultaneous {
			w.behind++
			l.held = cmp.Or(l.held, place)
		}
	}
	q.offer(w)
}

func (q *queue) remove(w *waiter) {
	delete(q.waiters, w.ticket)
	q.unlist(w)
	for i, key := range w.keys {
		l := q.byKey[key]
		if l.held == w.places[i] {
			l.held = l.held.Next()
		}
		l.Remove(w.places[i])
		if l.Len() == 0 {
			delete(q.byKey, key)
		}
		q.release(l)
	}
}

// release offers the waiters that a line no longer holds.
func (q *queue) release(l *line) {
	for ; l.held != nil; l.held = l.held.Next() {
		w := l.held.Value.(*waiter)
		if w.added.Sub(l.firstAdded()) >= simultaneous {
			return
		}
		w.behind--
		q.offer(w)
	}
}

// offer adds w to the ready list, if it lacks only room.
func (q *queue) offer(w *waiter) {
	if w.behind > 0 || w.admitted {
		return
	}
	for at := q.ready.Back(); at != nil; at = at.Prev() {
		if !at.Value.(*waiter).since.After(w.since) {
			w.ready = q.ready.InsertAfter(w, at)
			return
		}
	}
	w.ready = q.ready.PushFront(w)
}

func (q *queue) unlist(w *waiter) {
	if w.ready != nil {
		q.ready.Remove(w.ready)
		w.ready = nil
	}
}

// take removes the oldest or the newest waiter from the ready list, which is not empty.
func (q *queue) take(newest bool) *waiter {
	at := q.ready.Front()
	if newest {
		at = q.ready.Back()
	}
	w := at.Value.(*waiter)
	for earlier := w.readyPredecessor(); earlier != nil; earlier = w.readyPredecessor() {
		w = earlier
	}
	q.unlist(w)
	return w
}

// readyPredecessor returns the waiter before w in one of its lines, if that lacks only room. Writes that arrive
// together may have been sent far apart, if a channel has held them up.
func (w *waiter) readyPredecessor() *waiter {
	for _, place := range w.places {
		if before := place.Prev(); before != nil && before.Value.(*waiter).ready != nil {
			return before.Value.(*waiter)
		}
	}
	return nil
}

// blocks reports whether req would pass an earlier waiter for one of its keys.
func (q *queue) blocks(req *store.Request) (blocked bool) {
	eachKey(req, func(key []byte) {
		l := q.byKey[string(key)]
		blocked = blocked || l != nil && time.Since(l.Front().Value.(*waiter).since) >= simultaneous
	})
	return blocked
}
