package store

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// TestCoordinateMemory counts locks and mailboxes as memory: when there is none left
// they are refused, and once they are gone items can have it.
func TestCoordinateMemory(t *testing.T) {
	tab, _ := (&setting{pages: 64}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	var fences []uint64
	for i := 0; ; i++ {
		status, grant := tab.ask(lock.Request{Op: lock.Lock, Names: []string{fmt.Sprint(i)}, TTL: 1000}, linearNow)
		if status == NoMemory {
			break
		}
		if fences = append(fences, grant.Number); status != OK || i > 100_000 {
			t.Fatalf("lock %d: status %d", i, status)
		}
	}
	var res Result
	set := &Request{Op: Set, Key: []byte("key"), Value: make([]byte, 16*PageSize/8)}
	if tab.Execute(set, linearNow, &res); res.Status != NoMemory {
		t.Errorf("an item finds room: status %d", res.Status)
	}
	for i, fence := range fences {
		if status, _ := tab.ask(lock.Request{Op: lock.Unlock, Names: []string{fmt.Sprint(i)}, Number: fence}, linearNow); status != OK {
			t.Fatalf("unlock %d: status %d", i, status)
		}
	}
	if tab.Execute(set, linearNow, &res); res.Status != OK {
		t.Errorf("an item finds no room after %d locks: status %d", len(fences), res.Status)
	}
	if due := tab.Proceed(linearNow); due != math.MaxInt64 {
		t.Errorf("something is due at %d", due)
	}
}

// TestCoordinateFull: when memory is full, or more than full since the limit was lowered,
// whatever gives some back goes on.
func TestCoordinateFull(t *testing.T) {
	tab, _ := (&setting{pages: 256}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	name := []string{"name"}
	_, grant := tab.ask(lock.Request{Op: lock.Lock, Names: name, TTL: 1000}, linearNow)
	for range 3 {
		tab.ask(lock.Request{Op: lock.Send, Names: name, Body: make([]byte, 100)}, linearNow)
	}
	tab.arena.SetLimit(PageSize)
	refused := tab.refused.memory.Load()
	if status, _ := tab.ask(lock.Request{Op: lock.Send, Names: name}, linearNow); status != NoMemory || tab.refused.memory.Load() != refused+1 {
		t.Errorf("send: status %d", status)
	}
	if status, _ := tab.ask(lock.Request{Op: lock.Lock, Names: []string{"other"}, TTL: 1}, linearNow); status != NoMemory {
		t.Errorf("lock: status %d", status)
	}
	if status, _ := tab.ask(lock.Request{Op: lock.Lock, Names: name, TTL: 1, Wait: 1}, linearNow); status != NoMemory {
		t.Errorf("lock, to wait: status %d", status)
	}
	if status, d := tab.ask(lock.Request{Op: lock.Receive, Names: name, Wait: 1}, linearNow); status != OK || d.Number == 0 {
		t.Errorf("recv: status %d, %+v", status, d)
	}
	_, m := tab.ask(lock.Request{Op: lock.Take, Names: name, TTL: 1000}, linearNow)
	giveBack := lock.Request{Op: lock.Lease, Names: name, Number: m.Number, Token: m.Token}
	if status, d := tab.ask(giveBack, linearNow); status != OK || d.Status != lock.OK {
		t.Errorf("giving back: status %d, %+v", status, d)
	}
	_, m = tab.ask(lock.Request{Op: lock.Take, Names: name, TTL: 1000}, linearNow)
	for _, r := range []lock.Request{
		{Op: lock.Lease, Names: name, Number: m.Number, Token: m.Token, TTL: 2000},
		{Op: lock.Ack, Names: name, Number: m.Number, Token: m.Token},
		{Op: lock.Renew, Names: name, Number: grant.Number, TTL: 2000},
		{Op: lock.Unlock, Names: name, Number: grant.Number},
	} {
		if status, d := tab.ask(r, linearNow); status != OK || d.Status != lock.OK {
			t.Errorf("operation %d: status %d, %+v", r.Op, status, d)
		}
	}
}

// TestCoordinateSnapshot: messages that go into a snapshot wait for room in the sink, as items
// do: it holds one beyond its bound, and not many.
func TestCoordinateSnapshot(t *testing.T) {
	tab, _ := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	for range 10 {
		tab.ask(lock.Request{Op: lock.Send, Names: []string{"a"}, Body: make([]byte, 10_000)}, 0)
	}
	held, most := 0, 0
	tab.Snapshot(linearNow, Sink{
		Item:  func(_ uint64, r *Record) { held += r.Size(); most = max(most, held) },
		Room:  func() bool { return true },
		Await: func() { held = 0 },
	})
	if most < 10_000 || most > 20_000 {
		t.Errorf("%d bytes come before it waits", most)
	}
}

// TestCoordinateReplayMemory: what locks and mailboxes hold needs memory when the log is
// replayed, too.
func TestCoordinateReplayMemory(t *testing.T) {
	tab, rec := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	for range 50 {
		tab.ask(lock.Request{Op: lock.Send, Names: []string{"a"}, Body: make([]byte, 10_000)}, 0)
	}
	for _, pages := range []int64{32, 128} {
		after, _ := (&setting{pages: pages}).newTable(rand.New(rand.NewPCG(1, 1)))
		defer after.arena.Close()
		err := feed(after.Replay, rec.records)
		if want := map[int64]error{32: ErrMemory}[pages]; errors.Unwrap(err) != want {
			t.Errorf("replayed with %d pages: %v", pages, err)
		}
	}
}

// The receipt of a Take has no copy of the message, so redeliveries cannot fill the memory.
func TestReceiptsOfTakesAreSmall(t *testing.T) {
	tab, _ := (&setting{pages: 64}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	name, res := []string{"m"}, Result{}
	waiters := make([]Coordination, 32)
	for i := range waiters {
		waiters[i] = Coordination{
			Now: linearNow, Request: lock.Request{Op: lock.Take, Names: name, TTL: 1, Wait: 1000},
			Answered: func() {}, Receipt: &Receipt{ID: lock.ReceiptID{byte(i)}},
		}
		tab.Execute(&Request{Op: Coordinate, Lock: &waiters[i]}, linearNow, &res)
	}
	send := &Coordination{Now: linearNow, Request: lock.Request{Op: lock.Send, Names: name, Body: make([]byte, 4*PageSize)}}
	if tab.Execute(&Request{Op: Coordinate, Lock: send}, linearNow, &res); res.Status != OK || send.Answer.Status != lock.OK {
		t.Fatalf("send: status %d, %d", res.Status, send.Answer.Status)
	}
	statuses := map[Status]int{}
	for i := range waiters {
		tab.Proceed(linearNow + 2*int64(i))
		waiters[i].Complete(&res)
		statuses[res.Status]++
	}
	if used := tab.locks.table.Memory(); used > 6*PageSize || statuses[OK] != len(waiters) {
		t.Errorf("receipts take %d of 64 pages; statuses: %v", used/PageSize, statuses)
	}
}

// A quarter of the items of a full Table die, which empties no page.
func TestFreedMemoryServesEverything(t *testing.T) {
	testutil.Sequential(t)
	body := evictingValue[:1000]
	send := func(i int) lock.Request {
		return lock.Request{Op: lock.Send, Names: []string{fmt.Sprint("box", i)}, Body: body}
	}
	consumers := map[string]func(e *evictingTable, i int) Status{
		"locks": func(e *evictingTable, i int) Status {
			return e.coordinate(lock.Request{Op: lock.Lock, Names: []string{fmt.Sprintf("%0200d", i)}, TTL: 1000})
		},
		"messages": func(e *evictingTable, i int) Status { return e.coordinate(send(i)) },
		"results of waiters": func(e *evictingTable, i int) Status {
			waiter := &Coordination{
				Request:  lock.Request{Op: lock.Take, Names: send(i).Names, TTL: 1000, Wait: 1000},
				Answered: func() {}, Receipt: &Receipt{ID: lock.ReceiptID{byte(i)}},
			}
			if i == 0 { // a waiter does not search for expired items
				e.Sweep(evictingNow, Buckets, math.MaxInt)
			}
			if status := e.do(&Request{Op: Coordinate, Lock: waiter}); status != Waits {
				return status
			}
			e.coordinate(send(i))
			waiter.Complete(&e.res)
			return e.res.Status
		},
		"prepared transactions": func(e *evictingTable, i int) Status {
			req := inTransaction(Request{Op: Set, Key: fmt.Append(nil, "new", i), Value: body[:100]})
			req.Tx.Name = fmt.Sprint("tx", i)
			return e.do(&req)
		},
	}
	for name, consume := range consumers {
		for _, expiry := range []int64{Never, evictingNow + reclaimPause} {
			tab := New(Options{
				Log: NewCounter(0), Arena: NewArena(evictingMemory, 64<<10), MaxItemSize: 64 << 10,
				Mailboxes: &lock.Options{MaxMessages: 1000, MaxBytes: 1 << 20}, Hash: newSeededHash(t, 0),
			})
			e, stored := &evictingTable{Table: tab, t: t}, 0
			for e.set(fmt.Sprint(stored), 300, []int64{expiry, Never, Never, Never}[stored%4]) == OK {
				stored++
			}
			for i := 0; i < stored && expiry == Never; i += 4 {
				e.do(&Request{Op: Delete, Key: fmt.Append(nil, i)})
			}
			e.clock.advance(evictingNow + reclaimPause)
			for i := range 200 {
				if status := consume(e, i); status != OK {
					t.Errorf("%s, expiry %d: number %d has status %d", name, expiry, i, status)
					break
				}
			}
			tab.arena.Close()
		}
	}
}
