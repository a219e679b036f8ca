package load

import (
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// newSetter returns a worker that sends only sets, on idle connections of p.
func newSetter(t *testing.T, c Config, p poller) *worker {
	c.Reads = 0
	w := newWorker(c, grammars[Classic], 0, c.Connections, p)
	for range c.Connections {
		testutil.Must(t, w.adopt(nil))
	}
	w.began = time.Now()
	return w
}

// TestEndLosesNoConnection ends a run after feed has taken an idle connection. The connection
// must become idle again, or the worker waits for it until the timeout and blames the server.
func TestEndLosesNoConnection(t *testing.T) {
	for _, rate := range []float64{0, 400} {
		c := testConfig()
		c.Connections, c.Pipeline, c.Rate = 1, 4, rate
		w := newSetter(t, c, &instant{answer: []byte("STORED\r\n")})
		taken := <-w.idle
		w.until.Store(0)
		testutil.Must(t, w.sendBatch(taken))
		if len(taken.awaited) != 1 {
			t.Fatalf("rate %v: the connection awaits %d replies, want 1", rate, len(taken.awaited))
		}
		testutil.Must(t, w.serve(taken))
		if !w.allIdle() {
			t.Errorf("rate %v: the connection is not idle after its reply", rate)
		}
	}
}

// newEnding returns an open loop whose run has ended. Connection 0 awaits a reply, and connection 1 is idle.
func newEnding(t *testing.T, p poller) *worker {
	c := testConfig()
	c.Connections, c.Rate = 2, 400
	w := newSetter(t, c, p)
	testutil.Must(t, w.sendBatch(<-w.idle))
	w.until.Store(0)
	return w
}

func TestUnrequestedBytesQueueNoConnectionTwice(t *testing.T) {
	w := newEnding(t, &instant{answer: []byte("SERVER_ERR")})
	testutil.Must(t, w.serve(w.conns[1]))
	if len(w.idle) != 1 {
		t.Errorf("%d connections are queued as idle, want 1", len(w.idle))
	}
}

func TestEndOfOpenLoopDoesNotSpin(t *testing.T) {
	w := newEnding(t, &instant{})
	w.began = w.began.Add(-time.Second) // The next operation would be overdue.
	if got := w.pause(); got != tick {
		t.Errorf("the worker waits %v for the last reply, want %v", got, tick)
	}
}

// skipping is an instant poller with one connection. It advances its worker's clock instead of sleeping.
type skipping struct {
	instant
	worker *worker
}

func (p *skipping) wait(d time.Duration) ([]int32, error) {
	if !p.worker.allIdle() {
		return []int32{0}, nil
	}
	p.worker.began = p.worker.began.Add(-d)
	return nil, nil
}

func TestIdleTimeIsNoTimeout(t *testing.T) {
	c := testConfig()
	c.Connections, c.Rate, c.Patience = 1, 0.001, tick/2
	p := &skipping{instant: instant{answer: []byte("STORED\r\n")}}
	w := newSetter(t, c, p)
	p.worker = w
	w.until.Store(int64(2500 * time.Second))
	testutil.Must(t, w.run())
	if n := w.tally.latency.TotalCount(); n != 3 {
		t.Errorf("%d operations, want 3", n)
	}
}
