package watch

import (
	"context"
	"iter"

	"weensydb/internal/base/chans"
)

// A Loan keeps the changes behind the stubs of an Event in memory. It is not safe for concurrent use.
type Loan struct {
	event  Event
	bodies []*body // one for each stub
}

// Missing returns how many bytes Load would add to the Budget now.
func (e Event) Missing() (size int64) {
	for i := range e.Changes {
		if s := e.Changes[i].Stub; s != nil && !s.Cache.has(s.StubID) {
			size += s.Size
		}
	}
	return size
}

// Load begins to fetch what is missing, and does not block. It charges that regardless of the limit, so
// the caller first makes sure that the Budget has room. wake is called whenever the Loan may have become Ready.
func (e Event) Load(wake func()) *Loan {
	l := &Loan{event: e}
	for i := range e.Changes {
		if s := e.Changes[i].Stub; s != nil {
			l.bodies = append(l.bodies, s.Cache.use(s, wake))
		}
	}
	return l
}

// Ready reports whether Event may be called.
func (l *Loan) Ready() bool {
	for _, b := range l.bodies {
		if _, complete, _ := b.result(); !complete {
			return false
		}
	}
	return true
}

// Event returns the event without stubs, or ErrLater, or the error that ends its watch. The event may be left
// without changes, and then reports progress.
func (l *Loan) Event() (Event, error) {
	whole, bodies := Event{Position: l.event.Position}, l.bodies
	for _, c := range l.event.Changes {
		if c.Stub == nil {
			whole.Changes = append(whole.Changes, c)
			continue
		}
		changes, _, err := bodies[0].result()
		if err != nil {
			return Event{}, err
		}
		bodies = bodies[1:]
		if len(l.event.Changes) == 1 {
			whole.Changes = changes
		} else {
			whole.Changes = append(whole.Changes, changes...)
		}
	}
	return whole, nil
}

// Share returns the size of the changes, divided among their users, in bytes. l may be nil.
func (l *Loan) Share() (size int64) {
	if l == nil {
		return 0
	}
	for _, b := range l.bodies {
		size += 1 + b.size/b.users.Load()
	}
	return size
}

// Release ends the Loan, which may be nil.
func (l *Loan) Release() {
	if l == nil {
		return
	}
	for _, b := range l.bodies {
		b.release()
	}
	l.bodies = nil
}

// Await is Load and Loan.Event for a goroutine. The caller releases the Loan, also after an error.
func (e Event) Await(ctx context.Context) (Event, *Loan, error) {
	if e.DeferredSize() == 0 {
		return e, nil, nil
	}
	woken := make(chan struct{}, 1)
	l := e.Load(func() { chans.Signal(woken) })
	for !l.Ready() {
		select {
		case <-woken:
		case <-ctx.Done():
			return Event{}, l, ctx.Err()
		}
	}
	whole, err := l.Event()
	return whole, l, err
}

// Whole replaces the stubs in a watch, for a consumer whose memory no Budget covers.
func Whole(ctx context.Context, events iter.Seq2[Event, error]) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		for event, err := range events {
			if err == nil {
				var loan *Loan
				event, loan, err = event.Await(ctx)
				loan.Release()
			}
			if !yield(event, err) || err != nil {
				return
			}
		}
	}
}
