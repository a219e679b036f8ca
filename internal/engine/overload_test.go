package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/errs"
	"weensydb/internal/testutil"
	"weensydb/lock"
	"weensydb/store"
)

// A refusingLog is a roundLog whose Reserve can fail.
type refusingLog struct {
	*roundLog
	status atomic.Uint32
	rooms  chan func()
}

func (l *refusingLog) Reserve(size, inserts int) (store.Reservation, store.Status) {
	if status := store.Status(l.status.Load()); status != store.OK {
		return store.Reservation{}, status
	}
	return l.roundLog.Reserve(size, inserts)
}

func (l *refusingLog) WhenRoom(_, _ int, wake func()) { l.rooms <- wake }

// An overloaded is an Engine in a synctest bubble, whose window is full until its log completes a round.
type overloaded struct {
	*Engine
	t       *testing.T
	log     *refusingLog
	dropped atomic.Uint64
}

func withOverloaded(t *testing.T, test func(o *overloaded)) {
	testutil.Bubble(t, func(t *testing.T) {
		o := &overloaded{t: t, log: &refusingLog{roundLog: newRoundLog(), rooms: make(chan func(), 10)}}
		config := testConfig()
		config.Dropped = &o.dropped
		o.Engine = New(config, o.log)
		defer o.Free()
		o.Start(0)
		defer o.Stop()
		o.submit(setOf("filler", 500<<10)).want(store.OK)
		test(o)
	})
}

func setOf(key string, size int) store.Request {
	return store.Request{Op: store.Set, Key: []byte(key), Value: make([]byte, size)}
}

// A write is a request that a test executes step by step, as a session does.
type write struct {
	backend.Call
	o    *overloaded
	done bool
}

func (o *overloaded) submit(req store.Request) *write {
	w := &write{o: o, Call: backend.Call{Request: req}}
	w.Ticket.SetWake(func() {})
	w.done = o.Execute(&w.Request, &w.Result, &w.Ticket)
	return w
}

// resume continues w if it has been woken, and reports whether it has its result.
func (w *write) resume() bool {
	synctest.Wait()
	if !w.done && w.Ticket.Done() {
		w.Ticket.Reset()
		w.done = !backend.Again(w.Result.Status) || w.o.Execute(&w.Request, &w.Result, &w.Ticket)
	}
	return w.done
}

func (w *write) want(status store.Status) {
	w.o.t.Helper()
	if !w.resume() || w.Result.Status != status {
		w.o.t.Fatalf("%s: done is %t, and the status %d; want %d", w.Request.Key, w.done, w.Result.Status, status)
	}
}

func (w *write) wantWaiting() *write {
	w.o.t.Helper()
	if w.resume() {
		w.o.t.Fatalf("%s: got the status %d, want a wait", w.Request.Key, w.Result.Status)
	}
	return w
}

func (o *overloaded) wantAbsent(key string) {
	o.t.Helper()
	o.submit(store.Request{Op: store.Get, Key: []byte(key)}).want(store.NotFound)
}

func coordination(op lock.Op) store.Request {
	request := lock.Request{Op: op, Names: []string{"name"}, TTL: 1000}
	return store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: request}}
}

func transactionOf(steps ...store.Request) store.Request {
	return store.Request{Op: store.Transact, Tx: &store.Transaction{Requests: steps, Outcomes: make([]store.Outcome, len(steps))}}
}

func TestOnlyWritesOfClientsWait(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		get := store.Request{Op: store.Get, Key: []byte("filler"), MayWin: true, NoValue: true}
		for _, req := range []store.Request{get, transactionOf(get), coordination(lock.Lock), coordination(lock.Take)} {
			o.submit(req).want(store.OK)
		}
		var res store.Result
		if o.Execute(new(transactionOf(setOf("of the coordinator", 1))), &res, nil); res.Status != store.OK {
			o.t.Errorf("the coordinator got the status %d", res.Status)
		}
		var waiters []*write
		for _, req := range []store.Request{setOf("a", 1), transactionOf(get, setOf("b", 1)), coordination(lock.Send)} {
			waiters = append(waiters, o.submit(req).wantWaiting())
		}
		time.Sleep(time.Minute)
		o.log.completeRound()
		for _, w := range waiters {
			w.want(store.OK)
		}
	})
}

func TestCancelledCallIsDropped(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		ctx, cancel := context.WithTimeout(o.t.Context(), time.Second)
		defer cancel()
		err := newLocal(o.Engine, nil).Calls.Do(ctx, ctx, &backend.Call{Request: setOf("k", 1)})
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errs.ErrUnknownOutcome) || o.dropped.Load() != 1 {
			o.t.Errorf("got %v, and %d dropped writes", err, o.dropped.Load())
		}
		o.log.completeRound()
		o.wantAbsent("k")
		o.submit(setOf("k", 1)).want(store.OK)
	})
}

// In the weaker durability modes, a write waits only for the log's own limit.
func TestWriteIsDroppedAtBusyLog(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		o.log.completeRound()
		o.log.status.Store(uint32(store.LogBusy))
		w := o.submit(setOf("k", 1)).wantWaiting()
		backend.JourneyOf(&w.Ticket).Withdraw()
		time.Sleep(backend.MinDropWait)
		o.log.status.Store(uint32(store.OK))
		(<-o.log.rooms)()
		w.want(backend.Dropped)
		o.wantAbsent("k")
	})
}

// A session does not use its turn while its client does not read.
func TestStalledWaiterDelaysOthersBriefly(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		for _, key := range "klmnopqr" { // they fill the next window
			o.submit(setOf(string(key), 900<<10)).wantWaiting()
		}
		time.Sleep(4 * time.Second)
		otherKey, sameKey := o.submit(setOf("other", 1)), o.submit(setOf("k", 1))
		o.log.completeRound()
		time.Sleep(100 * time.Millisecond)
		o.log.completeRound()
		otherKey.want(store.OK)
		time.Sleep(100 * time.Millisecond)
		o.log.completeRound()
		sameKey.wantWaiting()
		time.Sleep(time.Second)
		sameKey.want(store.OK)
	})
}

func TestBurstOnOneKeyKeepsItsOrder(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		var order []int
		for i := range 3 {
			o.Execute(new(setOf("k", 1)), new(store.Result), backend.NewTicket(func() { order = append(order, i) }))
		}
		backend.JourneyOf(&o.submit(setOf("other", 1)).Ticket).Withdraw() // so that the newest go first
		time.Sleep(100 * time.Millisecond)
		o.log.completeRound()
		if !slices.Equal(order, []int{0, 1, 2}) {
			o.t.Errorf("the writes were woken in the order %v", order)
		}
	})
}

// Otherwise each write to a hot key would need its own wake-up, long after the log has room.
func TestHotKeyFormsNoConvoy(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		first, simultaneous := o.submit(setOf("k", 1)), o.submit(setOf("k", 1))
		time.Sleep(100 * time.Millisecond)
		successor := o.submit(setOf("k", 1))
		o.log.completeRound()
		simultaneous.want(store.OK)
		successor.wantWaiting()
		o.submit(setOf("k", 1)).wantWaiting()
		time.Sleep(300 * time.Millisecond) // in which the first does not use its turn
		o.submit(setOf("k", 1)).want(store.OK)
		first.want(store.OK)
		successor.want(store.OK)
	})
}

func TestWaitersLearnOfFullDisk(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		w := o.submit(setOf("k", 1)).wantWaiting()
		o.log.status.Store(uint32(store.NoDisk))
		time.Sleep(100 * time.Millisecond)
		w.want(store.NoDisk)
	})
}

// A write that is refused gives its part of the window back.
func TestWaitersLearnOfFullDatabase(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		var waiters []*write
		for i := range 2 * minMemory >> 20 {
			waiters = append(waiters, o.submit(setOf(fmt.Sprint(i), 1000<<10)).wantWaiting())
		}
		time.Sleep(time.Minute)
		o.log.completeRound()
		for _, w := range waiters {
			if !w.resume() {
				o.t.Fatalf("write %s still waits", w.Request.Key)
			}
			if w.Result.Status == store.OK {
				o.log.completeRound()
			}
		}
		waiters[len(waiters)-1].want(store.NoMemory)
	})
}

func TestResignationEndsWaits(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		first, second := o.submit(setOf("k", 1)).wantWaiting(), o.submit(setOf("k", 1)).wantWaiting()
		o.RefuseWrites()
		first.want(store.LogFailed)
		second.want(store.LogFailed)
		o.Stop()
		o.Start(1)
		o.submit(setOf("k", 1)).want(store.OK)
	})
}

// A window that a follower has sent again is as old as its first attempt.
func TestResentWriteKeepsItsAge(t *testing.T) {
	withOverloaded(t, func(o *overloaded) {
		var order []time.Duration
		for _, age := range []time.Duration{0, time.Second} {
			ticket := backend.NewTicket(func() { order = append(order, age) })
			backend.JourneyOf(ticket).Waited = age
			o.Execute(new(setOf(age.String(), 1)), new(store.Result), ticket)
		}
		o.log.completeRound()
		if len(order) != 2 || order[0] != time.Second {
			o.t.Errorf("the writes were woken in the order %v", order)
		}
	})
}

func TestOverloadChecksCatchMutants(t *testing.T) {
	testutil.SkipInPlainRun(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a lock waits", Test: "TestOnlyWritesOfClientsWait",
			File: "../backend/journey.go", Old: "req.Lock.Op.Sends()", New: "req.Lock.Op.Sends() || active",
		},
		{
			Name: "the coordinator waits", Test: "TestOnlyWritesOfClientsWait",
			File: "throttle/request.go", Old: "return t == nil &&", New: "return !active && t == nil &&",
		},
		{
			Name: "a line outlasts the overload", Test: "TestHotKeyFormsNoConvoy",
			File: "throttle/throttle.go", Old: "return overloaded &&", New: "return (overloaded || active) &&",
		},
		{
			Name: "a stalled waiter keeps its keys", Test: "TestStalledWaiterDelaysOthersBriefly",
			File: "throttle/throttle.go", Old: "w.idle >= turnTicks", New: "w.idle >= turnTicks && !active",
		},
		{
			Name: "a stalled waiter keeps the window", Test: "TestStalledWaiterDelaysOthersBriefly",
			File: "throttle/throttle.go", Old: "w.idle >= reservedTicks", New: "w.idle >= reservedTicks && !active",
		},
		{
			Name: "waiters miss a full disk", Test: "TestWaitersLearnOfFullDisk",
			File: "throttle/throttle.go", Old: "return th.refusing ||", New: "return th.refusing && !active ||",
		},
		{
			Name: "a resent write is new", Test: "TestResentWriteKeepsItsAge",
			File: "throttle/queue.go", Old: "if !at.Value", New: "if active || !at.Value",
		},
	})
}
