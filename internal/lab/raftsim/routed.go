package raftsim

import (
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A connection is a client that stays on its node, and pipelines requests through the node's Sender.
type connection struct {
	pipeline []*request // without a result yet
	windows  int        // in flight
}

// A request is an op as a connection sends it. Each time that a leader executes it is an op of its own.
type request struct {
	op
	number     int
	previous   *request // in its pipeline
	executions []*op

	answered bool
	refused  bool  // it was reported as not executed, or its client left before there was a leader
	unknown  int64 // the event at which its outcome was reported as unknown, or 0
}

// useConnections lets an idle connection send a pipeline, or a waiting one leave.
func (n *node) useConnections() {
	if n.calm() || len(n.run.mix.routed) == 0 {
		return
	}
	n.after(routedTimer, n.about(2*n.run.mix.pace))
	c := &n.conns[n.random.IntN(len(n.conns))]
	if c.windows > 0 || n.table == nil {
		return
	}
	var previous *request
	for range 1 + n.random.IntN(3) {
		kinds := n.run.mix.routed
		q := &request{op: *kinds[n.random.IntN(len(kinds))](n), number: len(n.run.requests), previous: previous}
		n.begin(&q.op)
		n.run.requests, c.pipeline, previous = append(n.run.requests, q), append(c.pipeline, q), q
	}
	n.disturbChannel(func() { n.sendWindow(c, c.pipeline) })
}

// travelling returns what stands for q in a window. The engine looks the rest up by its number.
func (q *request) travelling() store.Request {
	switch {
	case q.kind == store.Coordinate:
		return backend.Coordinate(lock.Request{Op: q.lock, Number: uint64(q.number), Wait: 1})
	case q.steps[0].op == store.Get:
		return store.Request{Op: store.Get, Flags: uint32(q.number)}
	}
	return store.Request{Op: store.Set, Flags: uint32(q.number)}
}

// sendWindow does what a session does.
func (n *node) sendWindow(c *connection, requests []*request) {
	waiter := requests[0].kind == store.Coordinate
	if end := slices.IndexFunc(requests, func(q *request) bool { return q.kind == store.Coordinate }); end >= 0 {
		requests = requests[:max(1, end)]
	}
	requests = slices.Clone(requests)
	w := &backend.Window{Brief: true, Patient: true}
	for _, q := range requests {
		req := q.travelling()
		w.Add(&req)
	}
	var t *backend.Ticket
	t = backend.NewTicket(func() { n.collect(c, requests, w, t) })
	stranded := n.sender.Term() == 0
	c.windows++
	if n.sender.Send(w, t, waiter); n.chance(8) {
		t.Cancel()
		for _, q := range requests {
			q.refused = stranded && w.Effects
		}
	}
}

func (n *node) collect(c *connection, requests []*request, w *backend.Window, t *backend.Ticket) {
	h := &n.run.history
	for i, q := range requests {
		req, res := q.travelling(), store.Result{}
		if i == 0 {
			t.Collect(&req, &res)
		} else if w.Left() > 0 {
			w.Next(&req, &res)
		} else {
			break
		}
		if res.Status != store.OK {
			n.giveUp(requests[i:], res.Status)
			c.pipeline = nil
			break
		}
		o := q.executions[res.Number]
		q.answered, o.returned, o.replied, h.term = true, h.event(), n.run.world.Now(), max(h.term, o.term)
		n.learnFrom(o)
		c.pipeline = slices.DeleteFunc(c.pipeline, func(other *request) bool { return other == q })
		if n.run.count("routed answer"); t.Delayed {
			n.run.count("window sent again")
		}
	}
	if c.windows--; c.windows == 0 && len(c.pipeline) > 0 {
		n.sendWindow(c, c.pipeline)
	}
}

func (n *node) giveUp(requests []*request, status store.Status) {
	for _, q := range requests {
		if status == backend.NoLeader {
			q.refused = true
			n.run.count("no leader")
		} else {
			q.unknown = n.run.history.event()
			n.run.count("routed outcome unknown")
		}
	}
}

// An engine is the route.Engine of a leader.
type engine struct{ *node }

func (engine) Prefetch([][]byte)                      {}
func (e engine) Now() int64                           { return e.wall() }
func (e engine) WhenStable(round uint64, wake func()) { e.log.WhenStable(round, wake) }

func (e engine) Prove(witness uint64) backend.Proof { return e.log.Prove(witness) }

func (e engine) Read(proof backend.Proof, req *store.Request, res *store.Result) bool {
	e.execute(proof, req, res, nil)
	return !res.Status.Again()
}

func (e engine) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	return e.execute(backend.Unproven, req, res, t)
}

func (e engine) execute(proof backend.Proof, req *store.Request, res *store.Result, t *backend.Ticket) bool {
	n, number := e.node, int(req.Flags)
	if req.Lock != nil {
		number = int(req.Lock.Number)
	}
	if n.chance(6) { // as if the round were full
		if res.Status, res.Position = store.LogBusy, n.log.Barrier(0); t != nil {
			n.crowded = append(n.crowded, t)
			n.log.Force()
		}
		return t == nil
	}
	q := n.run.requests[number]
	if p := q.previous; p != nil && !p.answered && !slices.ContainsFunc(p.executions, func(o *op) bool { return o.by == n.leader }) {
		n.run.fail(violated(InOrder, "%v overtakes %v", &q.op, &p.op))
	}
	o, execution, waits := new(q.op), uint64(len(q.executions)), false
	o.steps, o.by, o.origin, q.executions = slices.Clone(o.steps), n.leader, q, append(q.executions, o)
	o.done = func() {
		if res.Outcome = (store.Outcome{Number: execution}); n.proven(proof, o) {
			res.Position = 0
		} else {
			res.Position = n.log.Barrier(o.position)
		}
		if o.status == store.LogFailed {
			res.Status = o.status
		} else if req.Lock != nil {
			req.Lock.Answer.Status = o.answer
		}
		if waits {
			t.Complete()
		}
	}
	n.table.Proceed(n.elapsed()) // prepareTable omits this while the node resigns
	n.prepareTable()
	n.perform(o, res.Allowed)
	if waiter := o.waiter; waiter != nil {
		waits, t.Cancel = true, func() { n.table.Abandon(waiter, n.elapsed()) }
	}
	done := !waits
	n.proceed()
	return done
}

// checkRequests verifies what the connections were told. ops is the linearization.
func checkRequests(ops []*op) *violation {
	var latest int64
	written := map[*request]bool{}
	for _, o := range ops {
		q := o.origin
		switch {
		case q == nil || !o.wrote:
		case written[q]:
			return violated(AtMostOnce, "%v has taken effect twice", o)
		case q.refused:
			return violated(TrueRefusals, "%v has taken effect", o)
		case q.unknown != 0 && latest > q.unknown:
			return violated(NoLateWrites, "%v is ordered after a request that began when it had been given up", o)
		default:
			written[q] = true
		}
		latest = max(latest, o.called)
	}
	return nil
}
