package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"weensydb/internal/backend/admission/order"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// maxSteps is how many deletions by prefix hold a page of keys at a time. The others wait for
// their turn without one.
const maxSteps = 2

// A Deletion is a request to delete the items with a prefix.
type Deletion struct {
	Prefix    string
	Impatient bool         // see Ticket
	Place     *order.Place // is set if the request has already entered

	// Attended ends when the client may have left. The deletion then gives up waits for held keys, as other
	// requests do. It may be nil.
	Attended context.Context

	// The front end has authorized the request under Grant. It fails if User loses any of that.
	User  *auth.User
	Grant *auth.Grant
}

// DeletePrefix lists the keys page by page, and deletes them with ordinary requests. It succeeds only
// after a complete listing, which has every item that exists throughout. It returns how many items it
// has deleted, and why it has failed, or nil. Those deletes are stable unless the Stage is Unknown.
//
// When patience ends, it stops after the requests in flight. When ctx ends, it returns at once.
func (h Host) DeletePrefix(ctx, patience context.Context, request Deletion) (deleted int, failure *Status) {
	if refusal := CheckDeletion(request.Prefix); refusal != nil {
		return 0, refusal
	}
	if t, ok := h.Backend.(*Term); ok {
		h.Backend = t.Router // it may outlast the term
	}
	if request.Place == nil && h.Gate != nil {
		request.Place = h.Gate.Order.Enter(nil, request.Prefix)
	}
	d := &deletion{Deletion: request, host: h, waiter: contextWaiter{ctx, patience, h.Callers}}
	failure = d.run()
	for failure == nil && d.Place.Displaced() { // its listing has missed the writes that a deposed leader repeats
		failure = d.run()
	}
	d.Place.Leave()
	if err := Await(h.Backend, d.barrier, &d.waiter); err != nil {
		failure = unknownAfter(err)
	}
	return d.deleted, failure
}

// A deletion is a Deletion in progress.
type deletion struct {
	Deletion
	host   Host
	waiter contextWaiter
	call   Call
	query  Query

	deleted int
	barrier uint64
}

func (d *deletion) run() *Status {
	if !d.host.Enter() {
		return statusOfError(errs.ErrClosed)
	}
	defer d.host.Leave() // before the wait for the barrier, as in Do
	if turn := make(chan struct{}); !d.Place.Await(func() { close(turn) }) {
		if err := d.waiter.Wait(ForResult, turn); err != nil {
			return statusOfError(err)
		}
	}
	d.query = Query{Kind: Page, Cursor: store.Cursor{Prefix: d.Prefix, KeysOnly: true}}
	var pacer Pacer
	for {
		pacer.Step()
		failure := d.step()
		if failure != nil && failure.Err == errs.ErrHeld && !d.Impatient {
			failure = d.deleteHeld() // between steps, so that it delays no other deletion
		}
		if failure != nil || d.query.Cursor.Done {
			return failure
		}
	}
}

// interruption returns why no further request may begin, or nil.
func (d *deletion) interruption() *Status {
	if !d.User.Grant().Covers(d.Grant) {
		return &statuses[store.Denied]
	}
	return statusOfError(cmp.Or(d.waiter.Err(), d.waiter.patience.Err()))
}

// step deletes the keys of the next page. It fails at one that a prepared transaction holds, and
// leaves the cursor after that.
func (d *deletion) step() *Status {
	if err := d.waiter.Wait(ForResult, d.host.steps); err != nil {
		return statusOfError(err)
	}
	defer func() { d.host.steps <- struct{}{} }()
	if failure := d.interruption(); failure != nil {
		return failure
	}
	q := &d.query
	if err := Ask(d.host.Backend, q, &d.waiter); err != nil {
		return statusOfError(err)
	}
	page := q.Cursor.Page
	q.Cursor.Page, d.barrier = nil, max(d.barrier, q.Barrier)
	for now := d.host.Now(); len(page) > 0; {
		first, failure := page[0], d.interruption()
		switch router, routed := d.host.Backend.(Router); {
		case failure != nil:
		case routed:
			page, failure = d.deleteWindow(router, page)
		default:
			page, failure = page[1:], d.deleteOne(first.Key, now, true)
		}
		if failure != nil {
			q.Cursor.Pass(first.Key)
			return failure
		}
	}
	return nil
}

// request returns the request that deletes key. It is valid until the next call.
func (d *deletion) request(key string) *store.Request {
	req := &d.call.Request
	*req = store.Request{Op: store.Delete, Key: append(req.Key[:0], key...), NoValue: true}
	return req
}

// deleteHeld waits for the held key, and deletes it.
func (d *deletion) deleteHeld() *Status {
	d.Place.Leave()
	if d.Attended != nil {
		patience := d.waiter.patience
		briefer, cancel := context.WithCancel(patience)
		defer cancel()
		defer context.AfterFunc(d.Attended, cancel)()
		d.waiter.patience = briefer
		defer func() { d.waiter.patience = patience }()
	}
	return d.deleteOne(d.query.Cursor.Passed(), 0, false)
}

// deleteOne deletes key. now is store.Request.Now.
func (d *deletion) deleteOne(key string, now int64, impatient bool) *Status {
	d.request(key).Now = now
	d.call.Ticket.Impatient = impatient
	if unknown, err := d.call.execute(d.host.Backend, &d.waiter); unknown {
		return unknownAfter(err)
	} else if err != nil {
		return statusOfError(err)
	}
	return d.count(&d.call.Result)
}

// deleteWindow sends the deletes of a page together, and returns the keys that remain. A held key is
// a failure only if it is the first.
func (d *deletion) deleteWindow(r Router, page []store.Copied) (rest []store.Copied, failure *Status) {
	w, done := &Window{Brief: true}, make(chan struct{})
	for _, it := range page[:min(len(page), MaxWindow)] {
		w.Add(d.request(it.Key))
	}
	t := NewTicket(func() { close(done) })
	t.Impatient = true
	if r.Send(w, t); d.waiter.Wait(ForResult, done) != nil {
		r.Abandon(t)
		if err := d.waiter.Wait(ForAbandoned, done); err != nil {
			t.Discard()
			return nil, unknownAfter(err)
		}
	}
	req, res := &d.call.Request, &d.call.Result
	t.Collect(req, res)
	for i := 0; ; i++ {
		if Again(res.Status) || res.Status == store.TimedOut && i > 0 {
			rest = append(rest, page[i])
		} else if failed := d.count(res); failure == nil || failed != nil && failed.Stage == Unknown {
			failure = failed
		}
		if w.Left() == 0 || i == w.Count-1 {
			return append(rest, page[i+1:]...), failure
		}
		w.Next(req, res)
	}
}

// count takes the result of a delete, and returns nil if the item is gone.
func (d *deletion) count(res *store.Result) *Status {
	switch d.barrier = max(d.barrier, res.Position); res.Status {
	case store.OK:
		d.deleted++
	case store.NotFound:
	default:
		return StatusOf(&d.call.Request, res.Status)
	}
	return nil
}

// statusOfError translates the error of a query or a contextWaiter, which may be nil.
func statusOfError(err error) *Status {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrNoLeader):
		return &noLeader
	case err == errs.ErrClosed:
		return &Status{Refused, "SERVER_ERROR shutting down", "", err, "UNAVAILABLE", "the server is stopping"}
	}
	return &Status{Refused, "SERVER_ERROR " + err.Error(), "", err, "UNAVAILABLE", err.Error()}
}

func unknownAfter(err error) *Status {
	return &Status{Unknown, wire.ErrOutcome, "", fmt.Errorf("%w: %w", errs.ErrUnknownOutcome, err), "UNAVAILABLE", err.Error()}
}
