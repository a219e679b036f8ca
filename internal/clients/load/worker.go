package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// A worker is a thread with its connections.
type worker struct {
	Config
	*grammar
	poller
	keys     *keys
	keySizes sizes
	values   sizes
	content  content
	conns    []*conn
	idle     chan *conn // those that await nothing, as a ring: nobody else has it
	every    float64    // ns between two operations; 0: a closed loop
	began    time.Time

	due  float64 // when the next operation is, in ns since began; an open loop's
	now  int64   // ns since began
	in   []byte  // what was read last
	out  []byte  // what is written next
	room []byte  // to compare with

	until atomic.Int64 // what is due then or later, in ns since began, is not asked any more

	mu    sync.Mutex // guards what is below
	tally *tally
}

const (
	never    = math.MaxInt64
	readSize = 256 << 10
	tick     = 100 * time.Millisecond // the longest wait: then a worker looks whether it is to end
)

// newWorker makes worker number i, which has room for n connections.
func newWorker(c Config, g *grammar, i, n int, p poller) *worker {
	w := &worker{
		Config: c, grammar: g, poller: p, keys: newKeys(&c, i), tally: newTally(),
		idle: make(chan *conn, n), in: make([]byte, readSize), every: c.interval(),
	}
	w.keySizes, _ = newKeySizes(c.KeySize, c.Keys) // Validate has tried
	w.values, _ = newValueSizes(c.ValueSize)
	w.due = w.every * float64(i) / float64(c.Threads) // the threads take turns
	w.content = appendValue
	if c.Workload != "" {
		w.content = appendNoise
	}
	w.until.Store(never)
	return w
}

// connect opens as many connections as there is room for.
func (w *worker) connect(ctx context.Context, t Target) error {
	for len(w.idle) < cap(w.idle) {
		conn, err := t.dial(ctx, w.Patience)
		if err != nil {
			return err
		}
		if err := w.greeting.exchange(conn, w.Patience); err != nil {
			conn.Close()
			return err
		}
		if err := w.adopt(conn); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) adopt(socket net.Conn) error {
	if err := w.add(socket); err != nil {
		return err
	}
	c := &conn{id: int32(len(w.conns))}
	w.conns = append(w.conns, c)
	w.idle <- c
	return nil
}

func (w *worker) clock() int64 { return int64(time.Since(w.began)) }

// ErrBehind says that operations became due faster than they were answered. The
// slowest are not in the Result.
var ErrBehind = errors.New("the server cannot sustain the rate")

// run works until all that is due before w.until is answered.
func (w *worker) run() error {
	runtime.LockOSThread() // for good: the poller has changed the thread's timers
	heard := w.clock()
	for {
		wasIdle := w.allIdle()
		if err := w.feed(); err != nil {
			return err
		}
		if wasIdle {
			heard = w.now
		}
		if w.allIdle() && w.finished() {
			return nil
		}
		if end := w.until.Load(); w.now > end && w.now-end > int64(w.Patience) {
			return fmt.Errorf("%w: requests are still unanswered %v after the end of the run", ErrBehind, w.Patience)
		}
		ready, err := w.wait(w.pause())
		if err != nil {
			return err
		}
		for _, id := range ready {
			if err := w.serve(w.conns[id]); err != nil {
				return err
			}
			heard = w.now
		}
		unanswered := len(ready) == 0 && !w.allIdle()
		if silence := time.Duration(w.clock() - heard); unanswered && silence > w.Patience {
			return fmt.Errorf("no reply for %v", silence.Round(time.Millisecond))
		}
	}
}

// allIdle reports whether no connection awaits a reply.
func (w *worker) allIdle() bool { return len(w.idle) == len(w.conns) }

// hasResult reports whether an operation has ended since the last Take.
func (w *worker) hasResult() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.tally.latency.TotalCount() > 0 || w.tally.failed > 0
}

// finished reports whether nothing is to be asked any more.
func (w *worker) finished() bool {
	at := w.now
	if w.every > 0 {
		at = int64(w.due)
	}
	return at >= w.until.Load() || w.keys.exhausted()
}

// pause is how long there is nothing to do but to wait for replies.
func (w *worker) pause() time.Duration {
	if w.every == 0 || len(w.idle) == 0 || w.finished() {
		return tick
	}
	return min(max(time.Duration(w.due)-time.Duration(w.clock()), 0), tick)
}

// feed gives idle connections what is due. The one that has been idle for longest
// comes first.
func (w *worker) feed() error {
	w.now = w.clock()
	for len(w.idle) > 0 && w.hasDue() {
		if err := w.sendBatch(<-w.idle); err != nil {
			return err
		}
	}
	return nil
}

// hasDue reports whether an operation is to be sent now.
func (w *worker) hasDue() bool {
	early := w.every > 0 && int64(w.due) > w.now
	return !early && !w.finished()
}

// sendBatch sends up to w.Pipeline operations on a connection that was taken from w.idle.
// Only a reply returns the connection to w.idle, so the first operation is sent even if
// another goroutine has ended the run since the caller's check.
func (w *worker) sendBatch(c *conn) error {
	c.awaited, c.next = c.awaited[:0], 0
	w.out = w.out[:0]
	w.ask(c, w.nextDue())
	for n := 1; n < w.Pipeline && w.hasDue(); n++ {
		w.ask(c, w.nextDue())
	}
	return w.send(c)
}

// nextDue returns the time at which the next operation is due, and advances the schedule of an open loop.
func (w *worker) nextDue() int64 {
	if w.every == 0 {
		return w.now
	}
	due := int64(w.due)
	w.due += w.every
	return due
}

// serve reads what has come on a connection, and sends what can be sent.
func (w *worker) serve(c *conn) error {
	n, err := w.read(c.id, w.in)
	if err != nil {
		if errors.Is(err, io.EOF) {
			err = errors.New("the server closed a connection")
		}
		return err
	}
	w.now = w.clock()
	w.out = w.out[:0]
	wasIdle := c.idle() // It is then in w.idle already: the server has sent bytes without a request.
	w.mu.Lock()
	err = w.take(c, w.in[:n])
	w.mu.Unlock()
	if err != nil {
		return err
	}
	if len(w.out)+len(c.out) > 0 {
		if err := w.send(c); err != nil {
			return err
		}
	}
	if !wasIdle && c.idle() {
		w.idle <- c
		return w.feed()
	}
	return nil
}

// send writes what the socket had no room for before, and w.out behind it.
func (w *worker) send(c *conn) error {
	b := w.out
	if len(c.out) > 0 {
		c.out = append(c.out, b...)
		b = c.out
	}
	n, err := w.write(c.id, b)
	c.out = append(c.out[:0], b[n:]...)
	return err
}
