package store

import (
	"fmt"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

const burstSize = 10 * mostAtOnce

// burstTable returns a Table that has executed burstSize requests at time 0.
func burstTable(t *testing.T, request func(name string) lock.Request) *Table {
	tab := New(Options{
		Log: NewCounter(0), Arena: NewArena(64<<20, linearMaxItem), MaxItemSize: linearMaxItem, Mailboxes: &testMailboxes,
	})
	t.Cleanup(func() { tab.arena.Close() })
	for i := range burstSize {
		if status, answer := tab.ask(request(fmt.Sprint(i)), 0); status != OK || answer.Status != lock.OK {
			t.Fatal(status, answer.Status)
		}
	}
	return tab
}

func TestBurstDoesNotDelayRequests(t *testing.T) {
	testutil.Sequential(t)
	for _, op := range []lock.Op{lock.Lock, lock.SendAfter} {
		tab := burstTable(t, func(name string) lock.Request { return lock.Request{Op: op, Names: []string{name}, TTL: 10} })
		other, served := []string{"other"}, false
		waiter := &Coordination{Request: lock.Request{Op: lock.Receive, Names: other, Wait: 1000}}
		waiter.Answered = func() { served = waiter.Answer.Status == lock.OK }
		tab.Execute(&Request{Op: Coordinate, Lock: waiter}, linearNow, new(Result))

		const now, requests = 100, 20
		tab.clock.advance(linearNow + now)
		before := tab.latest()
		for range requests {
			tab.ask(lock.Request{Op: lock.Send, Names: other}, now)
			if !served {
				t.Fatalf("%v: the burst holds up the waiter of another mailbox", op)
			}
		}
		if records := tab.latest() - before; records > mostAtOnce+10*requests {
			t.Errorf("%v: %d requests have logged %d records", op, requests, records)
		}
		for range burstSize / mostAtOnce {
			tab.Proceed(now)
		}
		if tab.LocksDue() <= now {
			t.Errorf("%v: Proceed has not caught up", op)
		}
	}
}

// After a restart or a failover, all request IDs become due at the same time.
func TestBurstOfRequestIDsIsForgottenInBatches(t *testing.T) {
	testutil.Sequential(t)
	tab := burstTable(t, func(name string) lock.Request { return lock.Request{Op: lock.Send, Names: []string{name}, ID: "id"} })
	now, before := tab.LocksDue(), tab.latest()
	for range 5 {
		tab.ask(lock.Request{Op: lock.Peek, Names: []string{"other"}}, now)
	}
	if batches := tab.latest() - before; batches != 1 {
		t.Errorf("the requests have taken %d batches, want 1", batches)
	}
	if tab.Proceed(now) > now || tab.Proceed(now) <= now {
		t.Error("Proceed does not take one of the two other batches in each call")
	}
}
