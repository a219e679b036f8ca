package load

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
)

// A Run is a load that is on.
type Run struct {
	target  Target
	filling bool // it ends by itself
	workers []*worker
	ended   sync.WaitGroup
	errs    []error       // why each worker ended; read after ended
	failed  chan struct{} // closed when the first worker ends with an error
	once    sync.Once     // closes failed

	taken       time.Time     // when Take was called last
	own, server time.Duration // processor time until then
	written     int64         // bytes that the server had written to disk
}

// Start puts a load on a target. The target must have the keys, or reads miss:
// see Fill. Errors are a mistake in c, a protocol that cannot do what it asks for,
// and those of connecting.
func Start(ctx context.Context, t Target, c Config) (*Run, error) {
	return start(ctx, t, c, newPoller, false)
}

// ErrRefused says that a target has not stored what it was sent.
var ErrRefused = errors.New("refused")

// Fill sets each key once, as fast as the target takes them, and returns when it
// has answered. The error is ErrRefused if it did not take all. It does nothing for
// counters, jobs and retries.
func Fill(ctx context.Context, t Target, c Config) error {
	if !c.needsKeys() {
		return nil
	}
	values, err := newValueSizes(c.ValueSize)
	if err != nil {
		return err
	}
	const batch = 64 << 10 // bytes
	c.Rate, c.Reads, c.Transaction, c.Locks = 0, 0, 0, false
	c.Pipeline = min(max(batch/(values.mean+1), 1), 100)
	if t.Security.TLS != nil {
		c.Pipeline = 1 // memcached 1.6.18 stalls if a pipelined value spans two TLS records
	}
	r, err := start(ctx, t, c, newPoller, true)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, r.end)
	defer stop()
	result, err := r.Stop()
	if err = errors.Join(err, context.Cause(ctx)); err == nil && result.Failed > 0 {
		err = fmt.Errorf("%w: %d of %d keys were not set: %s", ErrRefused, result.Failed, c.Keys, result.Explain())
	}
	if err != nil {
		return fmt.Errorf("filling %s: %w", t.Name, err)
	}
	if c.Workload != "" && t.PID != 0 {
		awaitDisk(ctx, t.PID)
	}
	return nil
}

// start connects, and starts the workers.
func start(ctx context.Context, t Target, c Config, newPoller func(int) (poller, error), filling bool) (*Run, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	g, err := c.grammar(t.Protocol)
	if err != nil {
		return nil, err
	}
	if c.Workload == sessions && !filling {
		c.Reads = 1
	}
	r := &Run{target: t, filling: filling, errs: make([]error, c.Threads), failed: make(chan struct{})}
	for i := range c.Threads {
		n := (c.Connections + i) / c.Threads // the remainder goes to the last ones
		p, err := newPoller(n)
		if err == nil {
			if t.Security.TLS != nil {
				p = &tlsPoller{poller: p}
			}
			r.workers = append(r.workers, newWorker(c, g, i, n, p))
			err = r.workers[i].connect(ctx, t)
		}
		if err != nil {
			r.close()
			return nil, err
		}
		w := r.workers[i]
		if filling {
			w.keys.next, w.keys.step = i, c.Threads
		}
	}
	r.mark()
	for i, w := range r.workers {
		w.began = r.taken
		r.ended.Go(func() {
			if r.errs[i] = w.run(); r.errs[i] != nil {
				r.once.Do(func() { close(r.failed) })
			}
		})
	}
	return r, nil
}

// Operations returns how many have succeeded since the last Take.
func (r *Run) Operations() (n int64) {
	for _, w := range r.workers {
		w.mu.Lock()
		n += w.tally.latency.TotalCount()
		w.mu.Unlock()
	}
	return n
}

// Take returns what has been measured since the last Take, or since Start.
func (r *Run) Take() Result {
	sum := newTally()
	for _, w := range r.workers {
		fresh := newTally()
		w.mu.Lock()
		last := w.tally
		w.tally = fresh
		w.mu.Unlock()
		sum.merge(last)
	}
	before, own, server, written := r.taken, r.own, r.server, r.written
	r.mark()
	result := newResult(sum, r.taken.Sub(before), r.own-own, r.server-server)
	if result.Operations > 0 && r.written > written {
		result.DiskBytes = float64(r.written-written) / float64(result.Operations)
	}
	return result
}

// mark reads the clocks.
func (r *Run) mark() {
	r.taken = time.Now()
	r.own, _ = ProcessorTime(os.Getpid()) // where the system does not tell, it is not shown
	if r.target.PID != 0 {
		r.server, _ = ProcessorTime(r.target.PID)
		r.written = bytesWritten(r.target.PID)
	}
}

// Failed is closed if the load ends before it is told to; Stop says why.
func (r *Run) Failed() <-chan struct{} { return r.failed }

// end lets no more operations become due.
func (r *Run) end() {
	for _, w := range r.workers {
		w.until.Store(w.clock())
	}
}

// Stop waits until all that was due is answered, and returns what has been
// measured since the last Take, also with an error. One is ErrBehind, others are
// that the server went away, or speaks another protocol.
func (r *Run) Stop() (Result, error) {
	if !r.filling {
		r.end()
	}
	r.ended.Wait()
	result := r.Take()
	r.close()
	return result, errors.Join(r.errs...)
}

func (r *Run) close() {
	for _, w := range r.workers {
		w.close()
	}
}
