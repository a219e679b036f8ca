package shardsim

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// A flight is one transmission of a window. It executes at most once, and not after its channel has ended.
type flight struct {
	client          *client
	number          int // client.windows when it was sent
	window          *backend.Window
	arrived, closed bool
	answer          func(results []byte)

	// On the leader:
	term      *term
	in, out   backend.Codec
	allowance int
	lacked    int
	req       store.Request
	res       store.Result
	ticket    backend.Ticket
}

// route implements shard.Splitter.Route.
func (c *client) route(to *shard.Shard, w *backend.Window, t *backend.Ticket, _ bool) {
	c.transmit(c.groups[to.ID], w, t, c.world.Now()+wait, c.windows)
}

func (c *client) transmit(g *group, w *backend.Window, t *backend.Ticket, giveUp time.Duration, number int) {
	if c.world.Now() >= giveUp {
		w.Deliver(t, nil, true, backend.NoLeader)
		return
	}
	f := &flight{client: c, number: number, window: w, in: backend.Decoder(w.Requests.Data), allowance: w.Allowance}
	f.ticket.Impatient = t.Impatient
	f.answer = func(results []byte) {
		catalog := g.catalog
		c.send(c.front(), "ANSWER", func() {
			if catalog != nil && catalog.Version > c.catalog.Version && !c.chance(2) {
				c.catalog = catalog
			}
			if !f.closed {
				f.closed = true
				w.Deliver(t, results, true, store.OK)
			}
		})
	}
	c.send(g.host, "REQUEST", func() {
		if !f.arrived && !f.closed {
			f.arrived = true
			f.begin(g.reached())
		}
	})
	c.front().after(c.about(2*resend), func() {
		if f.closed {
			return
		}
		if f.closed = true; f.arrived && w.Effects {
			w.Deliver(t, nil, true, backend.Unsettled)
		} else {
			c.transmit(g, w, t, giveUp, number)
		}
	})
}

func (f *flight) begin(t *term) {
	if f.term = t; f.number != f.client.windows && f.window.Effects && t.Lesson == Stress {
		t.fail(InOrder, "a write executes after its window was answered")
	}
	f.res.Allowed = func() bool { return !f.closed }
	f.res.Room = func(n int) []byte {
		if f.lacked = n; n > f.allowance {
			return nil
		}
		return make([]byte, 0, n)
	}
	f.ticket.SetWake(func() { t.after(0, f.proceed) })
	f.in.Request(&f.req)
	f.executeFirst()
}

func (f *flight) executeFirst() {
	if f.ticket.Reset(); !f.term.ended && !f.closed && f.term.leader.Execute(&f.req, &f.res, &f.ticket) {
		f.proceed()
	}
}

func (f *flight) noteSuccess() {
	if f.res.Status == store.OK {
		f.client.succeeded[f.number] = true
	}
}

// proceed takes the first result, and executes the other requests as long as none has to wait.
func (f *flight) proceed() {
	t, res := f.term, &f.res
	if backend.Again(res.Status) {
		t.after(2*roundTime, f.executeFirst)
		return
	}
	for {
		f.noteSuccess()
		refused := backend.Again(res.Status) || res.Status == store.LogFailed || res.Status == backend.CoordinatorStopped
		if t.ended || refused {
			break
		}
		if res.Status == store.NoRoom {
			res.Outcome = store.Outcome{Status: backend.Skipped, ValueLen: f.lacked}
		}
		f.out.Result(&f.req, res, f.window.Brief)
		if f.allowance -= len(res.Value); len(f.in.Data) == 0 || backend.StatusOf(&f.req, res.Status).Stage != backend.Executed {
			break
		}
		f.req = store.Request{}
		f.in.Request(&f.req)
		t.leader.Execute(&f.req, res, nil)
	}
	if len(f.out.Data) > 0 {
		t.confirm(func() { f.answer(f.out.Data) })
	}
}
