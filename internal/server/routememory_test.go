package server

import (
	"strings"
	"testing"

	"weensydb/internal/backend"
)

// A client that sends and disconnects must not fill the Router's queues with memory that nothing counts.
func TestRouterMemoryStaysChargedAfterClose(t *testing.T) {
	const size = 30_000
	requests := map[string]struct {
		text   string
		finish func(*fakeRouter)
	}{
		"window":  {"set k 0 0 30000\r\n" + strings.Repeat("v", size) + "\r\n", func(r *fakeRouter) { r.take(t, 1).fail(backend.NoLeader) }},
		"listing": {"prepared\r\n", func(r *fakeRouter) { r.query.Complete() }},
	}
	for name, request := range requests {
		r := newFakeRouter()
		c := r.connect(t)
		budget := c.pool.env.Buffers
		c.ask(request.text, "")
		c.Close()
		c.pool.close()
		if budget.Used() < size {
			t.Errorf("%s: %d bytes are charged while the Router has it", name, budget.Used())
		}
		request.finish(r)
		if budget.Used() != 0 {
			t.Errorf("%s: %d bytes are charged afterwards", name, budget.Used())
		}
	}
}

func TestListingWaitsForMemoryBeforeItAsks(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	budget := c.pool.env.Buffers
	budget.Force(2 * budget.Limit())
	c.ask("locks\r\n", "")
	if r.query != nil || c.blocked != forMemory {
		t.Errorf("the query was sent without memory; the session is blocked for reason %d", c.blocked)
	}
	budget.Refund(2 * budget.Limit())
}
