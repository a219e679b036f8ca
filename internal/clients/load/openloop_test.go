package load

import (
	"errors"
	"net"
	"testing"
	"time"
)

// waited counts the operations that took longer than d when the first reply of
// the server came after stall.
func waited(t *testing.T, rate float64, stall, d time.Duration) (n int64) {
	t.Helper()
	first := true
	server := lines(t, func(line string) string {
		if first {
			time.Sleep(stall)
			first = false
		}
		return three(line)
	})
	c := testConfig()
	c.Connections, c.Reads, c.ValueSize, c.Rate = 1, 1, "3", rate
	r, err := Start(t.Context(), server, c)
	if err != nil {
		t.Fatal(err)
	}
	await(t, r, func() bool { return r.Operations() > 0 })
	r.end()
	r.ended.Wait()
	for _, bar := range r.workers[0].tally.latency.Distribution() {
		if bar.From > int64(d) {
			n += bar.Count
		}
	}
	if _, err := r.Stop(); err != nil {
		t.Error(err)
	}
	return n
}

// TestStallIsChargedToAll: all operations that are due while a server stalls say
// so, and not only the one that was under way, as in a closed loop. A slower
// machine makes it more.
func TestStallIsChargedToAll(t *testing.T) {
	const stall = 200 * time.Millisecond
	if n := waited(t, 1000, stall, stall/4); n < 100 { // of the 150 that are due in the time before
		t.Errorf("%d operations waited", n)
	}
	if n := waited(t, 0, stall, stall*9/10); n == 0 || n > 10 { // a busy machine may stall, too
		t.Errorf("%d operations waited in a closed loop", n)
	}
}

// TestRateIsKept: as many operations are due as are asked for, whatever the server
// does. The clock of this test is the worker's own.
func TestRateIsKept(t *testing.T) {
	c := testConfig()
	c.Connections, c.Rate, c.Reads = 1, 50, 0
	w := newWorker(c, grammars[Classic], 0, 1, &instant{answer: []byte("STORED\r\n")})
	w.adopt(nil)
	w.began = time.Now().Add(-10 * time.Second)
	w.until.Store(int64(10 * time.Second))
	err := w.feed()
	for !w.finished() && err == nil {
		err = w.serve(w.conns[0])
	}
	if n := w.tally.latency.TotalCount(); err != nil || n < 498 || n > 500 {
		t.Errorf("%d operations of 500 (error: %v)", n, err)
	}
}

// slowPoller has a reply after every wait, so that a pause of the process cannot
// look like a silent server.
type slowPoller struct{ *instant }

func (slowPoller) add(c net.Conn) error { return c.Close() }
func (slowPoller) close()               {}

func (slowPoller) wait(time.Duration) ([]int32, error) {
	time.Sleep(time.Millisecond)
	return []int32{0}, nil
}

// TestServerThatDoesNotKeepUp: the load ends all the same, and says so.
func TestServerThatDoesNotKeepUp(t *testing.T) {
	c := testConfig()
	c.Connections, c.Rate, c.Reads, c.Patience = 1, 1e6, 0, 50*time.Millisecond
	slow := func(int) (poller, error) { return slowPoller{&instant{answer: []byte("STORED\r\n")}}, nil }
	r := startInTime(t, func() (*Run, error) { return start(t.Context(), lines(t, three), c, slow, false) })
	await(t, r, func() bool { return r.Operations() >= 10 })
	if result, err := r.Stop(); !errors.Is(err, ErrBehind) || result.Operations < 10 {
		t.Errorf("%+v (error: %v)", result, err)
	}
}
