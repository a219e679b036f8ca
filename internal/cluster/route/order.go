package route

import (
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission/order"
)

// A window with an order.Place stays in the Sender's queue while an earlier write to one of its keys is unfinished,
// unless that was sent on the same channel. It then names that window, and the Leader refuses it unless it has
// executed all of that without a wait. The order therefore survives refusals, elections and moves of slots.
//
// The coordinator of shards keeps the order of its requests, so one of those only needs another to have arrived.

// followsLocked reports whether f may be the next window of l, and then notes that it is.
func (l *Line) followsLocked(f *Flight) (ok bool) {
	if !f.head.placed {
		return true
	}
	lane := order.Lane{Channel: l, Part: f.window.Part}
	f.head.follows, ok = f.window.Place.Send(lane, l.number+1, f.window.HasKey, l.sender.flush)
	return ok
}

// inOrder reports whether the windows that h names allow it to be executed.
func (ch *Channel) inOrder(h *head) bool {
	done := ch.executed
	if h.coordinated {
		done = ch.coordinated
	}
	behind := slices.ContainsFunc(h.follows, func(number uint64) bool { return !done.has(number) })
	return !behind && (h.after == 0 || ch.executed.has(h.after))
}

// announceWait tells the Sender if j waits for another client or shard, which is no sign of an overload. A write
// that waits for a held key gives up its Place, so that each of the later ones keeps its own timeout.
func (j *job) announceWait() {
	switch {
	case j.ticket.Cancel != nil && j.head.placed:
		j.channel.link.Send(appendMessage(nil, heldKind, j.number), nil)
	case j.head.timed && !backend.WaitsForRoom(&j.ticket):
		j.channel.link.Send(appendMessage(nil, untimedKind, j.number), nil)
	}
}

// takeNotice applies a message about a pending window. It returns a Place that the caller must leave, or nil.
func (l *Line) takeNotice(k kind, number uint64) *order.Place {
	l.sender.mu.Lock()
	defer l.sender.mu.Unlock()
	f := l.pending[number]
	if f == nil || f.window == nil || l.settling != nil {
		return nil
	}
	f.cancelProbeLocked()
	switch {
	case k == heldKind && f.window.HasKey != nil && !f.window.Place.Await(nil): // another part may still have to follow
	case k == heldKind:
		return f.window.Place
	case k == executedKind && f.window.HasKey == nil:
		f.window.Place.SetExecuted(true)
	}
	return nil
}
