package server

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/storage/store"
)

// A fakeFlight lets every window be chained.
type fakeFlight struct{ *fakeRouter }

func (f fakeFlight) Chain(next *backend.Window, t *backend.Ticket) bool {
	f.Send(next, t)
	next.Flight = f
	return true
}

// overlap sends requests that must become a window at once, and returns that.
func (r *fakeRouter) overlap(c *routedClient, in string, requests int) *sentWindow {
	c.t.Helper()
	c.ask(in, "")
	w := r.take(c.t, requests)
	w.Flight = fakeFlight{r}
	return w
}

const incrA = "incr a 1\r\n"

func TestChainedWindowsAreAnsweredInOrder(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	first := r.overlap(c, setA+"get b", 1)
	second := r.overlap(c, " c\r\nget d\r\nmn\r\n", 3)
	r.answer(second, 3)
	c.ask(incrA, "")
	wantNoWindow(t, r) // it must not pass the mn
	r.answer(first, 1)
	c.ask("", "STORED\r\nEND\r\nEND\r\nMN\r\n")
	r.answer(r.take(t, 1), 1)
	c.ask("", "2\r\n")
}

func TestChainedRequestIsTimedFromItsArrival(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	first := r.overlap(c, setA, 1)
	c.meter.polled = 1
	c.ask(incrA, "")
	c.meter.polled = 2
	c.ask(incrA, "")
	r.answer(first, 1)
	c.ask("", "STORED\r\n")
	if got := c.meter.open.arrived; got != 1 {
		t.Errorf("it is timed from %d, want 1", got)
	}
}

func TestBrokenChainIsSentAgain(t *testing.T) {
	for _, resent := range []bool{false, true} {
		r := newFakeRouter()
		c := r.connect(t)
		first, second := r.overlap(c, setA+incrA, 2), r.overlap(c, "get a\r\n", 1)
		r.answer(second, 1) // a miss, which the client must not see
		if resent {
			first.Resent = true
			r.answer(first, 2)
			c.ask("", "STORED\r\n2\r\n")
			r.answer(r.take(t, 1), 1)
			c.ask("", "VALUE a 0 1\r\n2\r\nEND\r\n")
		} else {
			r.answer(first, 1)
			c.ask("", "STORED\r\n")
			r.answer(r.take(t, 2), 2)
			c.ask("", "2\r\nVALUE a 0 1\r\n2\r\nEND\r\n")
		}
	}
}

func TestChainInAnOutage(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	first, second, third := r.overlap(c, setA, 1), r.overlap(c, incrA, 1), r.overlap(c, incrA, 1)
	r.answer(first, 1)
	second.fail(backend.Skipped)
	third.fail(backend.Skipped)
	c.ask("", "STORED\r\n")
	r.take(t, 2).fail(backend.NoLeader)
	c.wantEnd(notLeaderLine)
}

func TestDismissedSessionAnswersItsChain(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	first, second := r.overlap(c, setA, 1), r.overlap(c, incrA, 1)
	c.client.dismissed.Store(true)
	c.ask(incrA, "")
	r.answer(first, 1)
	c.ask("", "STORED\r\n")
	r.answer(second, 1)
	c.wantEnd("2\r\n" + notLeaderLine)
	wantNoWindow(t, r)
}

func TestDismissalEndsAWaitWithAChain(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	held, refused := r.overlap(c, setA, 1), r.overlap(c, incrA, 1)
	c.client.dismissed.Store(true)
	refused.fail(backend.Skipped)
	held.fail(store.TimedOut)
	c.wantEnd(notLeaderLine)
	wantNoWindow(t, r)
}

// TestShortChainOutlastsAnElection: a stalled session would be closed when another needs memory.
func TestShortChainOutlastsAnElection(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	for range 5 {
		w := r.overlap(c, setA, 1)
		defer w.fail(backend.NoLeader)
	}
	if stall := c.stall(); stall != admission.NotStalled {
		t.Errorf("a session that waits for the leader has stall %v", stall)
	}
}

func TestChainOutlastsTheInputBuffer(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	const size = 128 // of a request; it divides that of the buffer
	key := func(i int) string { return fmt.Sprintf("%0*d", size-len("mg  k\r\n"), i) }
	previous := r.overlap(c, "mg "+key(0)+" k\r\n", 1)
	for i := range 3 * maxInput / size {
		next := r.overlap(c, "mg "+key(i+1)+" k\r\n", 1)
		r.answer(previous, 1)
		c.ask("", "EN k"+key(i)+"\r\n")
		previous = next
	}
	r.answer(previous, 1)
}

func TestChainOfAStalledClientIsLimitedAndCharged(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	budget := c.pool.env.Buffers
	first := r.overlap(c, setA, 1)
	for range 200 {
		c.ask("get a\r\n", "")
	}
	var allowed int64
	for _, w := range r.windows {
		allowed += int64(w.Allowance)
	}
	if allowed == 0 || allowed > maxChain || c.account.total < allowed || c.account.total != budget.Used() {
		t.Fatalf("allowances of %d bytes; the session holds %d of %d", allowed, c.account.total, budget.Used())
	}
	r.answer(first, 1)
	c.Step()
	if c.stall() != admission.StallReply {
		t.Error("the memory of a client that does not read cannot be reclaimed")
	}
	c.Close()
	if budget.Used() < allowed-highWater {
		t.Errorf("%d bytes are charged while the Router has the chain", budget.Used())
	}
	for _, w := range r.windows {
		if !w.abandoned {
			t.Fatal("a window may go on waiting for a client that has left")
		}
	}
}

func TestRequestsThatAreNotChained(t *testing.T) {
	for name, test := range map[string]struct {
		in   string
		used int64 // bytes of the budget
	}{
		"oversized":     {in: "set a 0 0 2000000\r\n" + strings.Repeat(incrA, 100)},
		"malformed":     {in: "incr a x\r\n" + incrA},
		"transaction":   {in: "begin\r\n" + incrA},
		"many keys":     {in: "get" + strings.Repeat(" a", 2000) + "\r\n"},
		"scarce memory": {in: incrA, used: 4 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFakeRouter()
			c := r.connect(t)
			r.overlap(c, setA, 1)
			c.env.Buffers.Force(test.used)
			defer c.env.Buffers.Refund(test.used)
			c.ask(test.in, "")
			c.ask(incrA, "")
			wantNoWindow(t, r)
		})
	}
}
