package admission

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// A call that queues while nobody else does needs no turn, and so can have the overdraft without one.
func TestOverdraftDoesNotWaitForTheTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		budget, counters := NewBudget(size), new(Counters)
		budget.SetMaxRequest(4 * size)
		meter := NewMeter(NewBudget(size), nil, func() {})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		newCall := func() *Account { return &Account{Budget: budget, Counters: counters, Meter: meter} }
		withTurn, withOverdraft := newCall(), newCall()
		withTurn.takeTurn()
		if !withOverdraft.Reserve(ctx, nil, size) {
			t.Fatal("the first call gets no overdraft")
		}
		granted := make(chan bool, 1)
		go func() { granted <- withTurn.Reserve(ctx, nil, size) }()
		synctest.Wait()

		if !withOverdraft.Reserve(ctx, nil, size) {
			t.Error("the call with the overdraft gets no further memory")
		}
		withOverdraft.Release()
		if !<-granted {
			t.Error("the call with the turn gets no memory")
		}
		withTurn.Release()
		time.Sleep(time.Minute) // for the budget's timer
	})
}

// A call can be charged for a pooled buffer that is as large as an earlier message.
func TestQueueDoesNotWaitForCallsThatWaitForTheTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		budget, counters := NewBudget(4*size), new(Counters)
		meter := NewMeter(NewBudget(size), nil, func() {})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		budget.Force(5 * size) // of a running request, so that all calls wait
		granted := make(chan bool)
		for range 6 {
			call := &Account{Budget: budget, Counters: counters, Meter: meter}
			call.Force(size)
			go func() {
				ok := call.Reserve(ctx, nil, size)
				call.Release()
				granted <- ok
			}()
			synctest.Wait()
		}
		budget.Refund(5 * size)
		for range 6 {
			if !<-granted {
				t.Error("a call gets no memory")
			}
		}
		time.Sleep(time.Minute) // for the budget's timer
	})
}
