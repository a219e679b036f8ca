package backend

import (
	"slices"
	"strings"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/admission/order"
	"weensydb/internal/storage/store"
)

// A Journey is what a front end tells a Router about the request of a Ticket.
type Journey struct {
	Place *order.Place // of a write, or nil; a Router that sends the write takes it
	Quiet bool         // the client awaits no reply

	Deadline time.Time // see Window.Deadline
}

// Detach removes the Place from j, and returns it.
func (j *Journey) Detach() *order.Place {
	place := j.Place
	j.Place = nil
	return place
}

// WaitsForRoom reports whether the pending request of t waits for a disk or for earlier writes, not for another client.
func WaitsForRoom(t *Ticket) bool { return t.NotExecuted && t.Cancel == nil }

// Writes reports whether req changes items or sends a message, and so keeps its order among the writes of a node.
func Writes(req *store.Request) bool {
	switch req.Op {
	case store.Get:
		return req.Touch || req.Vivify
	case store.Coordinate:
		return req.Lock.Op.Sends()
	case store.Transact:
		return slices.ContainsFunc(req.Tx.Requests, func(step store.Request) bool { return Writes(&step) })
	}
	return req.Op.OnItems() && !req.Op.Properties().ReadOnly || req.Op == store.Flush
}

// AppendKeys appends the keys that req writes, for order.Queue.Enter. A flush has none.
func AppendKeys(keys []string, req *store.Request) []string {
	switch {
	case req.Op == store.Transact:
		// Transactions on different items often share a mailbox. With shards, that would serialize them.
		onItems := slices.ContainsFunc(req.Tx.Requests, func(r store.Request) bool { return r.Lock == nil && Writes(&r) })
		for i := range req.Tx.Requests {
			if step := &req.Tx.Requests[i]; step.Lock == nil || !onItems {
				keys = AppendKeys(keys, step)
			}
		}
	case req.Op == store.Flush, !Writes(req):
	case req.Op == store.Coordinate:
		keys = append(keys, order.Mailbox+strings.Join(req.Lock.Names, ""))
	case req.Op == store.Exchange:
		keys = append(keys, string(req.Key), string(req.Key2))
	default:
		keys = append(keys, string(req.Key))
	}
	return keys
}

// Preceded reports whether the write req, which has no Place, shares a key with one that has.
func Preceded(q *order.Queue, req *store.Request) bool {
	return !q.Empty() && (req.Op == store.Flush || slices.ContainsFunc(AppendKeys(nil, req), q.Has))
}

// MinRefused is the size from which any write is worth refusing, in bytes. A smaller one costs the log less than
// its client's new connection costs the server.
const MinRefused = 1 << 10

// A Shedder is a Backend with the doors of package overload.
type Shedder interface {
	// Overloaded reports whether the door for req is shut.
	Overloaded(req *store.Request) bool
}

// Overloaded reports whether req is a write or a get that b would answer too late, while clients are giving up.
func Overloaded(b Backend, gate *admission.Gate, req *store.Request) bool {
	if t, ok := b.(*Term); ok {
		b = t.Router
	}
	shedder, ok := b.(Shedder)
	overloaded := ok && (req.Op == store.Get || Writes(req)) && shedder.Overloaded(req)
	if overloaded {
		gate.Overloads.Add(1)
	}
	return overloaded
}

// Refuse makes res the result of a request that does not enter, because of an overload.
func Refuse(gate *admission.Gate, req *store.Request, res *store.Result) {
	res.Outcome, res.Position = store.Outcome{Status: ShardBusy}, 0
	if req.Op != store.Get {
		res.Status = Dropped
		gate.Dropped.Add(1)
	}
}
