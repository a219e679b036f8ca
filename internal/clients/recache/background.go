package recache

import (
	"context"
	"sync"
	"time"

	"weensydb/internal/base/chans"
)

// closeGrace is how long Background.Close lets work continue.
const closeGrace = time.Second

// A Background runs the releases that outlast their Fetch, so that the Close of a cache can wait for
// them. The zero value is ready for use.
type Background struct {
	running sync.WaitGroup

	mu     sync.Mutex      // guards the rest
	life   context.Context // nil until there is work
	end    context.CancelFunc
	closed bool
}

// Go runs work with the values of ctx, unless b is closed. If b is nil, nothing waits for work.
func (b *Background) Go(ctx context.Context, work func(context.Context)) {
	ctx = context.WithoutCancel(ctx)
	if b == nil {
		go work(ctx)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	if b.life == nil {
		b.life, b.end = context.WithCancel(context.Background())
	}
	b.running.Go(func() {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(b.life, cancel)()
		work(ctx)
	})
}

// Close waits for the work to finish, and cancels it after closeGrace.
func (b *Background) Close() {
	b.mu.Lock()
	b.closed = true
	end := b.end
	b.mu.Unlock()
	if end == nil {
		return
	}
	done := make(chan struct{})
	go func() {
		b.running.Wait()
		close(done)
	}()
	for range 2 { // the second wait is limited too, because the caller may be a hook of that work
		chans.ClosedWithin(done, closeGrace)
		end()
	}
}
