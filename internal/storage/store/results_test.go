package store

import (
	"encoding/binary"
	"testing"

	"weensydb/internal/storage/lock"
)

// A resultClient sends requests whose IDs are numbers.
type resultClient struct {
	*Table
	id uint64 // of the latest new request
}

func receiptNumber(id uint64) *Receipt {
	r := new(Receipt)
	binary.BigEndian.PutUint64(r.ID[:], id)
	return r
}

func (c *resultClient) next() *Receipt {
	c.id++
	return receiptNumber(c.id)
}

func (c *resultClient) run(r Request) Status {
	var res Result
	c.Execute(&r, linearNow, &res)
	return res.Status
}

func (c *resultClient) once(receipt *Receipt, requests ...Request) Status {
	return c.run(Request{Op: Transact, Tx: &Transaction{Requests: requests, Outcomes: make([]Outcome, len(requests)), Receipt: receipt}})
}

func (c *resultClient) coordinate(receipt *Receipt, r lock.Request) (Status, *Coordination) {
	call := &Coordination{Request: r, Receipt: receipt, Answered: func() {}}
	return c.run(Request{Op: Coordinate, Lock: call}), call
}

func TestResultsKeepToTheirShare(t *testing.T) {
	const memory, eighth = 40 << 20, 5 << 20
	c := &resultClient{Table: New(Options{
		Log: NewCounter(0), Arena: NewArena(memory, 0), MaxItemSize: 1 << 20, Mailboxes: &lock.Options{MaxMessages: 10, MaxBytes: 1 << 20},
	})}
	defer c.arena.Close()
	expect := func(what string, got, want Status) {
		t.Helper()
		if got != want {
			t.Fatalf("%s: status %d, want %d", what, got, want)
		}
	}
	fill := func(what string, limit int64, request func() Status) {
		t.Helper()
		status := OK
		for status == OK {
			status = request()
		}
		expect(what, status, NoMemory)
		if used := c.Stats().Locks.ResultBytes; used > limit || used < limit-128<<10 {
			t.Fatalf("%s: refused at %d bytes, want %d", what, used, limit)
		}
	}
	ask := func(receipt *Receipt, r lock.Request) Status {
		status, _ := c.coordinate(receipt, r)
		return status
	}
	large, small := Request{Op: Get, Key: []byte("large")}, Request{Op: Get, Key: []byte("small")}
	c.run(Request{Op: Set, Key: large.Key, Value: make([]byte, 100_000)})
	c.run(Request{Op: Set, Key: small.Key, Value: make([]byte, 900)})
	name, box := []string{"lock"}, []string{"box"}
	first := lock.Request{Op: lock.Lock, Names: name, TTL: 1 << 30, ID: "first"}
	_, held := c.coordinate(nil, first)
	_, waiter := c.coordinate(c.next(), lock.Request{Op: lock.Lock, Names: name, TTL: 1 << 30, Wait: 1000, ID: "second"})
	_, receiver := c.coordinate(c.next(), lock.Request{Op: lock.Receive, Names: []string{"late"}, Wait: 1000})
	stored := c.id + 1

	fill("large results", 2*eighth, func() Status { return c.once(c.next(), large) })
	send := lock.Request{Op: lock.Send, Names: box, Body: make([]byte, 100_000)}
	expect("a large message", ask(nil, send), OK)
	expect("receiving it with an ID", ask(c.next(), lock.Request{Op: lock.Receive, Names: box}), OK)
	fill("small results", 3*eighth, func() Status { return c.once(c.next(), small) })
	ask(nil, send)
	expect("another large message", ask(c.next(), lock.Request{Op: lock.Receive, Names: box}), NoMemory)
	expect("receiving it without an ID", ask(nil, lock.Request{Op: lock.Receive, Names: box}), OK)
	send.Names = receiver.Names
	ask(nil, send)
	expect("a waiter for a large message", receiver.refusal, NoMemory)
	renew := lock.Request{Op: lock.Renew, Names: name, Number: held.Answer.Number, TTL: 1}
	fill("renewals", 4*eighth, func() Status { return ask(c.next(), renew) })

	position := c.latest()
	set := Request{Op: Set, Key: []byte("new")}
	expect("a write with an ID", c.once(c.next(), set), NoMemory)
	expect("a lock with an ID", ask(nil, lock.Request{Op: lock.Lock, Names: box, TTL: 1, ID: "id"}), NoMemory)
	expect("a wait with an ID", ask(nil, lock.Request{Op: lock.Lock, Names: name, TTL: 1, Wait: 1, ID: "id"}), NoMemory)
	expect("a message with an ID", ask(nil, lock.Request{Op: lock.Send, Names: box, ID: "id"}), NoMemory)
	expect("a retry", c.once(receiptNumber(stored), large), OK)
	expect("a retry of a lock", ask(nil, first), OK)
	if c.latest() != position {
		t.Error("a refused request or a retry was logged")
	}
	expect("a write", c.run(set), OK)
	expect("a prepare", prepare(c.Table, "prepared", nil), OK)
	expect("its commit", settle(c.Table, Commit, "prepared"), OK)
	expect("a renewal", ask(nil, renew), OK)
	expect("an unlock", ask(nil, lock.Request{Op: lock.Unlock, Names: name, Number: renew.Number}), OK)
	if waiter.refusal != OK || waiter.Answer.Status != lock.OK {
		t.Errorf("the earlier waiter got status %d and %+v", waiter.refusal, waiter.Answer)
	}

	if st := c.Stats(); st.Refused != 9 || st.RefusedResults != 9 {
		t.Errorf("%d requests were refused, %d of them for their results, want 9 and 9", st.Refused, st.RefusedResults)
	}

	c.Proceed(62_000)
	expect("after the results have expired", c.once(c.next(), large), OK)
}

func TestLargestResultFitsASmallDatabase(t *testing.T) {
	c := &resultClient{Table: newHolder(12 << 20)}
	defer c.arena.Close()
	c.run(Request{Op: Set, Key: []byte("key"), Value: make([]byte, MaxTransaction/MaxRequests)})
	gets := make([]Request, MaxRequests)
	for i := range gets {
		gets[i] = Request{Op: Get, Key: []byte("key")}
	}
	if status := c.once(c.next(), gets...); status != OK || c.Stats().Locks.ResultBytes < MaxTransaction {
		t.Errorf("status %d, with %d bytes of results", status, c.Stats().Locks.ResultBytes)
	}
}

// Earlier releases did not count padding, so their full databases exceed the limit.
func TestInheritedPaddingLetsClientsReceiveWithIDs(t *testing.T) {
	c := &resultClient{Table: newHolder(12 << 20)}
	defer c.arena.Close()
	box := []string{"box"}
	sent := Record{Effects: []Effect{{Kind: Kind(lock.Sent), Lock: &lock.Effect{Kind: lock.Sent, Names: box, Body: make([]byte, 4097)}}}}
	record := sent.AppendTo(nil)
	var position uint64
	for c.arena.Holds(8 << 10) {
		position++
		if err := c.Replay(position, record); err != nil {
			t.Fatal(err)
		}
	}
	c.Restart(0, position)
	status, _ := c.coordinate(c.next(), lock.Request{Op: lock.Receive, Names: box})
	if status != OK || c.arena.HasReserve(0) {
		t.Errorf("status %d; the reserve is intact: %v", status, c.arena.HasReserve(0))
	}
}
