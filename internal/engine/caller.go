package engine

import (
	"context"
	"fmt"
	"sync"
	"time"

	"weensydb/client"
	"weensydb/lock"
	"weensydb/lockcheck"
	"weensydb/server"
	"weensydb/store"
)

// A Caller executes requests for goroutines, which wait for their results. Its errors
// are those of package client.
type Caller struct {
	engine *Engine

	// closeMu guards closed. A method holds it for reading while it is in the
	// Table, whose memory is freed after Close, and not while it waits for anything.
	closeMu lockcheck.RWMutex
	closed  bool

	life    context.Context // ends when Close begins
	end     context.CancelFunc
	waiting sync.WaitGroup // methods that wait for a lock or a message: Close waits for them
}

// NewCaller returns a Caller for e.
func NewCaller(e *Engine) *Caller {
	cr := &Caller{engine: e}
	cr.life, cr.end = context.WithCancel(context.Background())
	cr.closeMu.SetRank(lockcheck.Outermost)
	return cr
}

// Close refuses new calls and cancels those that wait for a lock, a message or a key.
// When it returns, no call uses the Table. It may be called more than once.
func (cr *Caller) Close() {
	cr.closeMu.Lock()
	cr.closed = true
	cr.closeMu.Unlock()
	cr.end()
	cr.waiting.Wait()
}

// Closed reports whether Close has been called.
func (cr *Caller) Closed() bool {
	cr.closeMu.RLock()
	defer cr.closeMu.RUnlock()
	return cr.closed
}

// Life returns a context that ends when Close is called.
func (cr *Caller) Life() context.Context { return cr.life }

// inVain is the error of who has waited for a key that is still held: why the wait has ended.
func (cr *Caller) inVain(ctx context.Context) error {
	switch {
	case cr.life.Err() != nil:
		return client.ErrClosed
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w", client.ErrHeld, ctx.Err())
	}
	return client.ErrHeld
}

// Wait is Perform for a request about locks or mailboxes, or a transaction with one: it may
// have to wait for more than room. began is when it was executed the last time.
func (cr *Caller) Wait(ctx, patience context.Context, req *store.Request) (began time.Time, err error) {
	// Close gives the memory back when nobody is here any more. To hold closeMu until then
	// would be to hold a lock while others are woken.
	cr.closeMu.RLock()
	closed := cr.closed
	if !closed {
		cr.waiting.Add(1)
		defer cr.waiting.Done()
	}
	cr.closeMu.RUnlock()
	if closed {
		return began, client.ErrClosed
	}
	if err := check(req, cr.engine.maxItemSize); err != nil {
		return began, err
	}
	res := new(store.Result) // it is the Table's if ctx ends first
	for err == nil && (began.IsZero() || res.Status.Again()) {
		began = time.Now()
		if err = cr.executeWaiting(ctx, patience, req, res); err == nil {
			req.Lock.Complete(res)
		}
	}
	if err != nil && req.GiveUp != 0 {
		cr.engine.keys.Done(req) // it may have been woken, and not executed
	}
	if err == nil {
		err = await(ctx, cr.engine, cr.engine.log.Failed(), res.Position)
	}
	if err == nil {
		err = errorOf(res.Status)
	}
	if err == client.ErrHeld {
		err = cr.inVain(ctx)
	}
	return began, err
}

// executeWaiting lets the Table answer req, and waits until it has. When patience ends, or
// Close begins, it ends the wait, and the answer says whether that was in time.
func (cr *Caller) executeWaiting(ctx, patience context.Context, req *store.Request, res *store.Result) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	answered := make(chan struct{})
	t := server.NewTicket(func() { close(answered) })
	if cr.engine.Execute(req, res, t) {
		return nil
	}
	select {
	case <-answered:
		return nil
	case <-cr.engine.log.Failed():
	case <-ctx.Done():
	case <-patience.Done():
	case <-cr.life.Done():
	}
	cr.engine.Abandon(t)
	select {
	case <-answered:
		return nil
	case <-cr.engine.log.Failed():
		return fmt.Errorf("%w: %w", client.ErrUnknownOutcome, client.ErrFailed)
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", client.ErrUnknownOutcome, ctx.Err())
	}
}

// NextPage moves the cursor on, and waits until what it found is stable. If a prepared transaction
// holds the next key it first waits for its end.
func (cr *Caller) NextPage(ctx context.Context, cursor *store.Cursor) (more bool, err error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}
	cr.closeMu.RLock()
	if cr.closed {
		cr.closeMu.RUnlock()
		return false, client.ErrClosed
	}
	more = cr.engine.Next(cursor)
	cr.closeMu.RUnlock()
	err = await(ctx, cr.engine, cr.engine.log.Failed(), cursor.Position)
	if err == nil && cursor.Holder != nil && len(cursor.Page) == 0 {
		c := NewCall("All", store.Get, "")
		defer c.Free()
		c.Result.Status, c.Result.Holder = store.Held, cursor.Holder
		if err = cr.awaitRoom(ctx, c); err == nil {
			cr.engine.keys.Done(&c.Request)
			if c.Result.Status != store.Held { // or else the key has been released
				err = errorOf(c.Result.Status)
			}
		}
	}
	return more, err
}

// Prepared lists the prepared transactions, oldest first.
func (cr *Caller) Prepared(ctx context.Context) ([]store.Holding, error) {
	return listLogged(ctx, cr, cr.engine.Prepared)
}

// Locks lists the held locks whose names begin with prefix.
func (cr *Caller) Locks(ctx context.Context, prefix string) ([]lock.Held, error) {
	return listLogged(ctx, cr, func() ([]lock.Held, uint64) { return cr.engine.Locks(prefix) })
}

// listLogged returns a list of state that a cache does not have, once that state is durable.
func listLogged[T any](ctx context.Context, cr *Caller, list func() ([]T, uint64)) ([]T, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	cr.closeMu.RLock()
	if cr.closed {
		cr.closeMu.RUnlock()
		return nil, client.ErrClosed
	}
	if cr.engine.cache {
		cr.closeMu.RUnlock()
		return nil, client.ErrNoLog
	}
	held, position := list()
	cr.closeMu.RUnlock()
	return held, await(ctx, cr.engine, cr.engine.log.Failed(), position)
}

// errorOf returns the error that a status stands for. Only OK is a success.
func errorOf(status store.Status) error {
	switch {
	case status == store.OK:
		return nil
	case int(status) < len(failures) && failures[status] != nil:
		return failures[status]
	}
	return fmt.Errorf("%w: unexpected status %d", client.ErrUnknownOutcome, status)
}

var failures = [...]error{
	store.NotFound:   client.ErrNotFound,
	store.NotStored:  client.ErrNotStored,
	store.Exists:     client.ErrExists,
	store.NonNumeric: client.ErrNotNumber,
	store.NoMemory:   client.ErrNoMemory,
	store.NoDisk:     client.ErrNoDisk,
	store.LogFailed:  client.ErrFailed,
	store.TooLarge:   client.ErrTooLarge,
	store.Lost:       client.ErrLost,
	store.NoLog:      client.ErrNoLog,
	store.TimedOut:   client.ErrHeld,
	store.NameUsed:   client.ErrDecided,
	store.TooMany:    client.ErrNoMemory,
	store.Decided:    client.ErrDecided,
}
