package route

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

func (testLog) WhenSynced(_ uint64, wake func()) { wake() }

func TestPullsGetWhatTheirAllowanceHasRoomFor(t *testing.T) {
	cases := []struct {
		allowance int64
		size      int
		wantStub  bool
	}{{watch.SmallEvent, 10 << 10, true}, {watchAllowance, 10 << 10, false}, {watchAllowance, 100 << 10, true}}
	run(t, nil, func(r *rig) {
		for i, c := range cases {
			pull := &call{kind: watchCall, stream: uint64(i + 1), allowance: c.allowance}
			r.follower.exchange(r.t.Context(), pull)
			r.direct(set("k", c.size))
			answer, _ := r.follower.exchange(r.t.Context(), pull)
			var pieces []piece
			codePieces(new(backend.Decoder(answer)), &pieces)
			if len(pieces) != 1 || (pieces[0].Stub() != nil) != c.wantStub || (len(answer) < c.size) != c.wantStub {
				r.t.Errorf("%+v: %d pieces in %d bytes", c, len(pieces), len(answer))
			}
		}
	})
}

func TestLeaderKeepsToTheAllowanceOfAQuery(t *testing.T) {
	run(t, nil, func(r *rig) {
		r.direct(set("k", 100<<10))
		q := &backend.Query{Kind: backend.Page, Allowance: 50 << 10}
		err := backend.Host{Backend: r.follower, Callers: backend.NewCallers(nil)}.Read(r.t.Context(), q)
		if !errors.Is(err, backend.ErrAllowance) || q.Need < 100<<10 || len(q.Cursor.Page) > 0 || q.Cursor.After != "" {
			r.t.Errorf("%v: it needs %d bytes, and has %d items after %q", err, q.Need, len(q.Cursor.Page), q.Cursor.After)
		}
	})
}

func TestChannelIsChargedToTheLeader(t *testing.T) {
	budget := admission.NewBudget(16 << 20)
	run(t, func(c *Config) { c.Budget = budget }, func(r *rig) {
		const size = 512 << 10
		r.direct(store.Request{Op: store.Transact, Tx: &store.Transaction{Name: "t", Requests: []store.Request{set("p", 1)}, Outcomes: make([]store.Outcome, 1)}})
		waiting := r.start(set("p", size))
		if budget.Used() != size {
			r.t.Errorf("%d bytes are charged for a request that waits", budget.Used())
		}
		r.direct(store.Request{Op: store.Commit, Key: []byte("t")})
		r.want(store.OK, waiting())

		r.rate.Store(size)
		slow := r.start(get("p"))
		if time.Sleep(timeout / 5); budget.Used() < size/2 {
			r.t.Errorf("%d bytes are charged for an answer on a slow link", budget.Used())
		}
		r.want(store.OK, slow())
		if time.Sleep(timeout); budget.Used() != 0 {
			r.t.Errorf("%d bytes stay charged", budget.Used())
		}
	})
}

func TestWaiterOfAnOverloadedNodeLeavesALargeMessage(t *testing.T) {
	run(t, func(c *Config) { c.Budget = admission.NewBudget(16 << 20) }, func(r *rig) {
		const size = 100 << 10
		coordinate := func(request lock.Request) store.Request {
			request.Names = []string{"box"}
			return store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: request}}
		}
		send := func() {
			r.engine.Execute(new(coordinate(lock.Request{Op: lock.Send, Body: make([]byte, size)})), new(store.Result), nil)
		}
		hasRoom := false
		c := &backend.Call{Request: coordinate(lock.Request{Op: lock.Receive, Wait: 10_000})}
		c.Result.Room = func(n int) []byte {
			if !hasRoom {
				return nil
			}
			return make([]byte, 0, n)
		}
		do := func() {
			host := backend.Host{Backend: r.follower, Callers: backend.NewCallers(nil)}
			host.Do(r.t.Context(), r.t.Context(), c)
		}

		began, budget := time.Now(), r.follower.config.Budget
		budget.Force(2 * budget.Limit())
		time.AfterFunc(timeout, send)
		do()
		if messages := r.engine.Stats().Locks.Messages; c.Result.Status != store.NoRoom || c.Ticket.Need != size || messages != 1 {
			r.t.Fatalf("status %d, a need of %d bytes, and %d messages in the mailbox", c.Result.Status, c.Ticket.Need, messages)
		}

		r.direct(coordinate(lock.Request{Op: lock.Receive}))
		hasRoom = true
		do()
		if waited := time.Since(began); c.Request.Lock.Answer.Status != lock.Busy || waited > 10100*time.Millisecond {
			r.t.Errorf("a wait of 10 s has ended after %v with %+v", waited, c.Request.Lock.Answer)
		}

		budget.Refund(budget.Limit()) // a budget that is only used up changes nothing
		c.Request, hasRoom = coordinate(lock.Request{Op: lock.Receive, Wait: 10_000}), false
		time.AfterFunc(timeout, send)
		if do(); len(c.Request.Lock.Answer.Body) != size {
			r.t.Errorf("without overload: status %d", c.Result.Status)
		}
	})
}

// A waiter keeps the allowance of its last attempt, but not the memory.
func TestAllowanceOfAWaiterDoesNotCountInAnOverload(t *testing.T) {
	run(t, func(c *Config) { c.Budget = admission.NewBudget(16 << 20) }, func(r *rig) {
		const size = 100 << 10
		request := func(q lock.Request) *store.Request {
			q.Names = []string{"box"}
			return &store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: q}}
		}
		r.direct(*request(lock.Request{Op: lock.Send, Body: make([]byte, size)}))
		r.follower.config.Budget.Force(32 << 20)
		time.Sleep(timeout)
		answered := make(chan struct{})
		receive, ticket := request(lock.Request{Op: lock.Receive, Wait: 1000}), backend.NewTicket(func() { close(answered) })
		w := &backend.Window{Allowance: 2 * size}
		w.Add(receive)
		r.follower.Route(w, ticket, true)
		<-answered
		var res store.Result
		if ticket.Collect(receive, &res); res.Status != backend.Skipped || ticket.Need != size {
			r.t.Errorf("status %d, and a need of %d bytes", res.Status, ticket.Need)
		}

		// The overload lasts, but the wait does not.
		r.rate.Store(1 << 20)
		c := r.start(*request(lock.Request{Op: lock.Receive, Wait: 100}))()
		if len(c.Request.Lock.Answer.Body) != size {
			r.t.Errorf("after its wait: status %d", c.Result.Status)
		}
	})
}

// A busyLog gives each first attempt of a receive a larger message than the second.
type busyLog struct {
	countingEngine
	ticket *backend.Ticket
}

func (e *busyLog) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	e.countingEngine.Execute(req, res, t)
	if e.executed == 1 {
		res.Room(1 << 20)
		res.Status, e.ticket = store.LogBusy, t
		return false
	}
	req.Lock.Answer.Body = append(res.Room(20<<10), make([]byte, 20<<10)...)
	return true
}

// An answerLink keeps the last message.
type answerLink struct {
	nullLink
	last []byte
}

func (l *answerLink) Send(_, body []byte) { l.last = bytes.Clone(body) }

func TestAckCoversAMessageThatHasChanged(t *testing.T) {
	window := backend.Codec{Data: appendMessage(nil, windowKind, 1)}
	(&head{effects: true, allowance: 2 << 20}).code(&window)
	window.Request(&store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: lock.Request{Op: lock.Receive, Names: []string{"box"}, Wait: 1000}}})
	e, link := new(busyLog), new(answerLink)
	l := NewLeader(LeaderConfig{
		Engine: e, Reader: plainReader{}, Completed: func() uint64 { return 0 }, Force: func() {}, NextID: func() ID { return ID{} },
		Now: func() time.Duration { return 0 }, Wake: func() {}, Limit: 1 << 20,
	})
	ch := l.Open(link, Hello{}, 0)
	ch.Receive(window.Data)
	e.ticket.Complete()
	l.Advance()
	_, _, answer := parseMessage(link.last)
	if got := ch.unreceived.Load(); got != int64(len(answer.Data)) || got < 20<<10 {
		t.Errorf("%d bytes await an ack of %d", got, len(answer.Data))
	}
}
