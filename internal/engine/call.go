package engine

import (
	"context"
	"fmt"
	"sync"

	"weensydb/client"
	"weensydb/server"
	"weensydb/store"
	"weensydb/wire"
)

// A Call is one operation on its way to the Table and back. It is kept for the
// next one, so that nothing is allocated but what the caller gets.
type Call struct {
	Request store.Request
	Result  store.Result

	op         string
	key, key2  string
	raw1, raw2 [wire.MaxKeyLen + 1]byte // the keys; what is longer is cut, and refused for its length
}

var calls = sync.Pool{New: func() any { return new(Call) }}

// NewCall returns a call to be freed.
func NewCall(op string, what store.Op, key string) *Call {
	c := calls.Get().(*Call)
	c.op, c.key, c.key2 = op, key, ""
	c.Request.Op = what
	c.Request.Key = c.raw1[:copy(c.raw1[:], key)]
	return c
}

// Key returns the key that NewCall was given.
func (c *Call) Key() string { return c.key }

// Free gives the call back, and lets go of what it points to.
func (c *Call) Free() {
	c.Request, c.Result = store.Request{}, store.Result{}
	calls.Put(c)
}

// SetKey2 gives an Exchange its other key.
func (c *Call) SetKey2(key string) {
	c.key2 = key
	c.Request.Key2 = c.raw2[:copy(c.raw2[:], key)]
}

// Do performs c and says what has failed.
func (cr *Caller) Do(ctx context.Context, c *Call) error {
	err := cr.Perform(ctx, c)
	if err == nil {
		return nil
	}
	failed := &client.OpError{Op: c.op, Key: c.key, Err: err}
	if c.Request.Op == store.Exchange {
		failed.Key += " " + c.key2
	}
	return failed
}

// Perform executes c, again and again as long as there is no room for it. Its
// result stands when the log is stable up to all that it rests on, failures
// included.
func (cr *Caller) Perform(ctx context.Context, c *Call) error {
	err := cr.execute(ctx, c)
	for err == nil && c.Result.Status.Again() {
		if err = cr.awaitRoom(ctx, c); err == nil && c.Result.Status.Again() {
			err = cr.execute(ctx, c)
		}
	}
	if err != nil && c.Request.GiveUp != 0 {
		cr.engine.keys.Done(&c.Request) // it may have been woken, and not executed
	}
	if err == nil {
		err = await(ctx, cr.engine, cr.engine.log.Failed(), c.Result.Position)
	}
	if err == nil {
		err = errorOf(c.Result.Status)
	}
	return err
}

// execute lets the Table answer c, unless c cannot be asked.
func (cr *Caller) execute(ctx context.Context, c *Call) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	cr.closeMu.RLock()
	defer cr.closeMu.RUnlock()
	if cr.closed {
		return client.ErrClosed
	}
	err := check(&c.Request, cr.engine.maxItemSize)
	if err == client.ErrTooLarge && c.Request.Op == store.Set && !c.Request.HasCompare && cr.engine.cache {
		// A cache must not go on serving what the new value would have replaced.
		drop := store.Request{Op: store.Delete, Key: c.Request.Key}
		cr.engine.Execute(&drop, &c.Result, nil)
	}
	if err != nil {
		return err
	}
	cr.engine.Execute(&c.Request, &c.Result, nil) // at once: it waits for no condition
	return nil
}

// check says what is wrong with a request before anything is done for it.
func check(req *store.Request, maxItemSize int64) error {
	if req.Op == store.Transact {
		if name := req.Tx.Name; name != "" {
			if err := wire.CheckKey(wire.Memcache, []byte(name)); err != nil {
				return fmt.Errorf("%w: %w", client.ErrKey, err)
			}
		}
		for i := range req.Tx.Requests {
			if err := check(&req.Tx.Requests[i], maxItemSize); err != nil {
				return err
			}
		}
		return nil
	}
	keys := [][]byte{req.Key, req.Key2}
	if req.Op != store.Exchange {
		keys = keys[:1]
	}
	for _, key := range keys {
		if err := wire.CheckKey(wire.Memcache, key); err != nil {
			return fmt.Errorf("%w: %w", client.ErrKey, err)
		}
	}
	if int64(len(req.Value)) > maxItemSize-int64(len(req.Key)) {
		return client.ErrTooLarge
	}
	return nil
}

// awaitRoom returns when there may be room for c, or ctx ends, or Close begins.
func (cr *Caller) awaitRoom(ctx context.Context, c *Call) error {
	room, held := make(chan struct{}), c.Result.Status == store.Held
	var cancel func()
	cr.engine.whenAgain(&c.Request, &c.Result, &cancel, func() { close(room) })
	select {
	case <-room:
		return nil
	case <-ctx.Done():
	case <-cr.life.Done():
	}
	if cancel != nil {
		cancel()
		<-room // from now on nobody else touches c
	}
	if held || ctx.Err() == nil {
		return cr.inVain(ctx)
	}
	return ctx.Err()
}

// await returns when the log is stable up to position. If ctx ends or the log
// fails before, the outcome is unknown.
func await(ctx context.Context, log server.Executor, failed <-chan struct{}, position uint64) error {
	if log.Stable() >= position {
		return nil
	}
	stable := make(chan struct{})
	log.WhenStable(position, func() { close(stable) })
	select {
	case <-stable:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", client.ErrUnknownOutcome, ctx.Err())
	case <-failed:
		return fmt.Errorf("%w: %w", client.ErrUnknownOutcome, client.ErrFailed)
	}
}
