package backend_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

func TestEveryCommandHasAnOperation(t *testing.T) {
	op := wire.Op(0)
	for ; op.Valid(); op++ {
		switch o := backend.Operations[op]; {
		case o.Names == backend.Undefined:
			t.Errorf("%v is not in Operations, so it is denied to every user", op)
		case o.Names >= backend.OneKey && o.Names != backend.Prefix && o.Class == counters.Other:
			t.Errorf("%v names a key, and has no latency class", op)
		}
	}
	if op > counters.MaxOps {
		t.Error("raise counters.MaxOps, and widen the sets of operations")
	}
	if backend.Permits(&auth.Grant{Rights: auth.Read | auth.Write | auth.Admin}, wire.Memcache, &wire.Request{Op: op}) {
		t.Error("a command that is not in Operations is permitted")
	}
}

func TestOnlyOKIsASuccess(t *testing.T) {
	for i := range 256 {
		coordinate := backend.Coordinate(lock.Request{Op: lock.Lock})
		coordinate.Lock.Answer.Status = lock.Status(i)
		for _, c := range []struct {
			status *backend.Status
			known  bool
		}{
			{backend.StatusOf(&coordinate, store.Status(i)), i <= int(store.Forgotten) && i != int(store.Waits) || i == int(backend.SSDTimedOut) || i == int(backend.NoLeader) || i == int(backend.Unavailable) || i == int(backend.ShardBusy) || i == int(backend.Dropped) || i == int(backend.OldFormat) || backend.Again(store.Status(i))},
			{backend.StatusOf(&coordinate, store.OK), i <= int(lock.Denied)},
		} {
			s := c.status
			if ok := i == 0; (s.Err == nil) != ok || (s.Reply == "") != ok || (s.Reason == "") != ok {
				t.Errorf("status %d: %+v", i, s)
			}
			if (s.Stage != backend.Unknown) != c.known || errors.Is(s.Err, errs.ErrUnknownOutcome) == c.known {
				t.Errorf("status %d, known %t: %+v", i, c.known, s)
			}
		}
		if status := store.Status(i); (backend.StatusOf(&coordinate, status).Stage == backend.Retry) != (backend.Again(status) || status == store.NoRoom) {
			t.Errorf("the table and Again disagree about %d", i)
		}
	}
}

// A manual backend completes a request, and makes it stable, when the test says so.
type manual struct {
	backend.Backend
	notExecuted         bool
	ticket              *backend.Ticket
	executed, abandoned int
	stable              uint64 // beyond 7
	stabilize           func()
}

func (m *manual) Execute(_ *store.Request, _ *store.Result, t *backend.Ticket) bool {
	m.executed++
	m.ticket, t.NotExecuted = t, m.notExecuted
	return false
}

func (m *manual) Abandon(*backend.Ticket) { m.abandoned++ }
func (m *manual) Stable() uint64          { return max(7, m.stable) }

func (m *manual) WhenStable(barrier uint64, wake func()) {
	m.stabilize = func() {
		m.stable = barrier
		wake()
	}
}

func (m *manual) answer(status store.Status, barrier uint64) {
	m.ticket.Deliver(func(_ *store.Request, res *store.Result) { res.Status, res.Position = status, barrier })
}

func TestDo(t *testing.T) {
	type rig struct {
		*manual
		cancel, losePatience, fail, stop, awaitCallers func()
	}
	ok, unstable := func(r rig) { r.answer(store.OK, 7) }, func(r rig) { r.answer(store.OK, 8) }
	cancel, stop, fail := func(r rig) { r.cancel() }, func(r rig) { r.stop() }, func(r rig) { r.fail() }
	impatient := func(r rig) { r.losePatience() }
	for name, c := range map[string]struct {
		notExecuted         bool
		steps               []func(rig) // Do must return after the last one, and not before
		want                []error
		executed, abandoned int
		pending             bool
	}{
		"stable":                {steps: []func(rig){ok}, executed: 1},
		"barrier":               {steps: []func(rig){unstable, stop, func(r rig) { r.stabilize() }}, executed: 1},
		"miss":                  {steps: []func(rig){func(r rig) { r.answer(store.NotFound, 8) }, func(r rig) { r.stabilize() }}, want: []error{errs.ErrNotFound}, executed: 1},
		"retry":                 {steps: []func(rig){func(r rig) { r.answer(store.LogBusy, 9) }, ok}, executed: 2},
		"skipped":               {steps: []func(rig){func(r rig) { r.answer(backend.Skipped, 9) }, ok}, executed: 2},
		"never stable":          {steps: []func(rig){unstable, cancel}, want: []error{errs.ErrUnknownOutcome, context.Canceled}, executed: 1},
		"closing ends the wait": {steps: []func(rig){unstable, stop, func(r rig) { r.awaitCallers() }, fail}, want: []error{errs.ErrUnknownOutcome, errs.ErrFailed}, executed: 1},
		"log fails":             {steps: []func(rig){unstable, fail}, want: []error{errs.ErrUnknownOutcome, errs.ErrFailed}, executed: 1},

		"done before it was abandoned": {steps: []func(rig){impatient, ok}, executed: 1, abandoned: 1},
		"abandoned at a stop":          {steps: []func(rig){stop, func(r rig) { r.answer(store.TimedOut, 8) }}, want: []error{errs.ErrClosed}, executed: 1, abandoned: 1},
		"no answer":                    {steps: []func(rig){cancel}, want: []error{errs.ErrUnknownOutcome, context.Canceled}, executed: 1, abandoned: 1, pending: true},
		"not executed":                 {notExecuted: true, steps: []func(rig){cancel}, want: []error{context.Canceled}, executed: 1, abandoned: 1, pending: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			patience, losePatience := context.WithCancel(t.Context())
			defer cancel()
			defer losePatience()
			failed, m := make(chan struct{}), &manual{notExecuted: c.notExecuted}
			host, call, result := backend.Host{Backend: m, Callers: backend.NewCallers(failed)}, new(backend.Call), make(chan error, 1)
			go func() { result <- host.Do(ctx, patience, call) }()
			for i, step := range c.steps {
				if synctest.Wait(); len(result) > 0 {
					t.Fatalf("%s: returned %v before step %d", name, <-result, i)
				}
				step(rig{m, cancel, losePatience, func() { close(failed) }, host.Stop, host.Wait})
			}
			err := <-result
			for _, target := range []error{errs.ErrUnknownOutcome, errs.ErrFailed, errs.ErrClosed, errs.ErrNotFound, context.Canceled} {
				if errors.Is(err, target) != errors.Is(errors.Join(c.want...), target) {
					t.Errorf("%s: got %v, want %v", name, err, c.want)
				}
			}
			if m.executed != c.executed || m.abandoned != c.abandoned || call.Recycle() == c.pending {
				t.Errorf("%s: executed %d times, abandoned %d times, reusable: %t", name, m.executed, m.abandoned, call.Recycle())
			}
		})
	}
}

func TestCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, left := backend.NewCallers(nil), make(chan bool, 1)
		go func() {
			c.Wait()
			left <- true
		}()
		c.Enter()
		c.Leave()
		c.Enter()
		c.Stop()
		c.Stop()
		if synctest.Wait(); c.Enter() || len(left) > 0 || c.Life.Err() == nil {
			t.Fatal("after Stop a caller could enter, or Wait returned before the last had left, or Life went on")
		}
		c.Leave()
		<-left
	})
}
