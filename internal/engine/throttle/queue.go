package throttle

import (
	"container/list"
	"slices"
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

	behind   int           // the number of its keys that have an earlier waiter
	ready    *list.Element // in queue.ready, or nil
	admitted bool          // it has its turn
	reserved int64         // bytes of the window that are kept for it
	idle     int           // ticks since it was woken
}

// A queue orders the waiters.
type queue struct {
	waiters map[*backend.Ticket]*waiter
	byKey   map[string][]*waiter // in the order of arrival
	ready   list.List            // of the waiters that lack only room, oldest first
}

func (q *queue) add(w *waiter) {
	if q.waiters == nil {
		q.waiters = map[*backend.Ticket]*waiter{}
		q.byKey = map[string][]*waiter{}
	}
	q.waiters[w.ticket] = w
	for _, key := range w.keys {
		if len(q.byKey[key]) > 0 {
			w.behind++
		}
		q.byKey[key] = append(q.byKey[key], w)
	}
	q.offer(w)
}

func (q *queue) remove(w *waiter) {
	delete(q.waiters, w.ticket)
	q.unlist(w)
	for _, key := range w.keys {
		line := q.byKey[key]
		i := slices.Index(line, w)
		line = slices.Delete(line, i, i+1)
		if len(line) == 0 {
			delete(q.byKey, key)
			continue
		}
		q.byKey[key] = line
		if i == 0 {
			line[0].behind--
			q.offer(line[0])
		}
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
	q.unlist(w)
	return w
}

// simultaneous is the time within which two writes cannot be an attempt and its successor. Without it,
// two pipelines on one key would keep waiting for each other.
const simultaneous = 10 * time.Millisecond

// blocks reports whether req would pass an earlier waiter for one of its keys.
func (q *queue) blocks(req *store.Request) (blocked bool) {
	eachKey(req, func(key []byte) {
		line := q.byKey[string(key)]
		blocked = blocked || len(line) > 0 && time.Since(line[0].since) >= simultaneous
	})
	return blocked
}
