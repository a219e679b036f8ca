package store

import (
	"fmt"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// A jobClient works on the mailbox "jobs".
type jobClient struct {
	resultClient
	t *testing.T
}

var jobBox = []string{"jobs"}

func newJobClient(t *testing.T, memory int64, jobs, size int) *jobClient {
	c := &jobClient{t: t}
	c.Table = New(Options{
		Log: NewCounter(0), Arena: NewArena(memory, 0), MaxItemSize: 1 << 20,
		Mailboxes: &lock.Options{MaxMessages: 1 << 20, MaxBytes: 1 << 30},
	})
	t.Cleanup(c.arena.Close)
	c.run(Request{Op: Set, Key: []byte("small"), Value: make([]byte, 900)})
	c.run(Request{Op: Set, Key: []byte("large"), Value: make([]byte, 5000)})
	for range jobs {
		c.must("a send", c.run(sending("jobs", size, 0)))
	}
	return c
}

func (c *jobClient) must(what string, status Status) {
	c.t.Helper()
	if status != OK {
		c.t.Fatalf("%s: status %d, with %d bytes of results", what, status, c.Stats().Locks.ResultBytes)
	}
}

// take returns the request that acknowledges the job.
func (c *jobClient) take(receipt *Receipt) (ack lock.Request, _ Status) {
	status, call := c.coordinate(receipt, lock.Request{Op: lock.Claim, Names: jobBox, TTL: 1 << 30})
	if status == OK && call.Answer.Status != lock.OK {
		c.t.Fatal("no job is left")
	}
	return lock.Request{Op: lock.Ack, Names: jobBox, Number: call.Answer.Number, Token: call.Answer.Token}, status
}

func (c *jobClient) ask(r lock.Request) Status {
	status, _ := c.coordinate(c.next(), r)
	return status
}

func getting(key string) Request { return Request{Op: Get, Key: []byte(key)} }

// workUntilRefused takes jobs without a request ID, and finishes each with a stored result of almost smallResult.
func (c *jobClient) workUntilRefused() (jobs int) {
	c.t.Helper()
	for ; ; jobs++ {
		ack, status := c.take(nil)
		if status == NoMemory {
			return jobs
		}
		c.must("a taken job", c.once(c.next(), coordinating(ack), getting("small")))
	}
}

// finishInEveryWay takes jobs with and without a request ID, calls meanwhile, and then finishes them with one.
func (c *jobClient) finishInEveryWay(meanwhile func()) {
	c.t.Helper()
	with := func(r lock.Request, op lock.Op, ttl int64) Status {
		r.Op, r.TTL = op, ttl
		return c.ask(r)
	}
	ways := map[string]func(ack lock.Request) Status{
		"an ack":            c.ask,
		"an extension":      func(r lock.Request) Status { return with(r, lock.Lease, 1000) },
		"a release":         func(r lock.Request) Status { return with(r, lock.Lease, 0) },
		"a delayed release": func(r lock.Request) Status { return with(r, lock.Release, 1<<30) },
		"a dead letter":     func(r lock.Request) Status { return c.once(c.next(), coordinating(r), sending("jobs:dead", 1, 0)) },
		"a small result":    func(r lock.Request) Status { return c.once(c.next(), coordinating(r), getting("small")) },
		"a result on another shard": func(r lock.Request) Status {
			tx := together("", coordinating(r), storing("foreign", 1, Never))
			tx.Tx.Receipt, tx.Tx.Span = c.next(), &Span{Steps: []Step{{}, {Foreign: [2]bool{true, true}}}}
			return c.run(tx)
		},
		"a yield": func(r lock.Request) Status { return with(r, lock.Yield, 0) },
		"a conflict": func(r lock.Request) Status {
			if status := c.once(c.next(), Request{Op: Delete, Key: []byte("absent")}, coordinating(r)); status != NotFound {
				c.t.Errorf("a failed condition: status %d", status)
			}
			return c.once(c.next(), coordinating(r))
		},
	}
	taken := map[string][]lock.Request{}
	for name := range ways {
		for _, receipt := range []*Receipt{nil, c.next()} {
			ack, status := c.take(receipt)
			c.must("a take", status)
			taken[name] = append(taken[name], ack)
		}
	}
	meanwhile()
	for name, finish := range ways {
		for _, ack := range taken[name] {
			c.must(name, finish(ack))
		}
	}
}

func TestProducersCannotStopWorkers(t *testing.T) {
	testutil.Heavy(t)
	const memory = 40 << 20
	c := newJobClient(t, memory, 30_000, 1)
	for c.once(c.next(), getting("small")) == OK {
	}
	for c.ask(lock.Request{Op: lock.Send, Names: []string{"other"}}) == OK {
	}
	c.finishInEveryWay(func() {})
	ack, _ := c.take(nil)
	c.must("a large result", c.once(c.next(), coordinating(ack), getting("large")))
	if status := c.ask(lock.Request{Op: lock.Take, Names: []string{"empty"}, TTL: 1, Wait: 1}); status != Waits {
		t.Errorf("a wait: status %d", status)
	}

	c.workUntilRefused()
	if used := c.Stats().Locks.ResultBytes; used < memory*10/16-64<<10 || used > memory*10/16+64<<10 {
		t.Errorf("takes are refused at %d bytes of results", used)
	}
}

func TestLostLeasesCannotStopWorkers(t *testing.T) {
	testutil.SoakOnly(t) // see TestProducersCannotStopWorkers
	stale := lock.Request{Op: lock.Ack, Names: jobBox, Number: 1, Token: 1}
	for _, flood := range []func(*jobClient) Status{
		func(c *jobClient) Status { return c.ask(stale) },
		func(c *jobClient) Status { return c.once(c.next(), coordinating(stale)) },
	} {
		const memory = 40 << 20
		c := newJobClient(t, memory, 100, 1)
		for flood(c) != NoMemory {
		}
		if used := c.Stats().Locks.ResultBytes; used > memory/2 {
			t.Errorf("the results occupy %d bytes", used)
		}
		c.finishInEveryWay(func() {})
	}
}

func TestWorkersAreRefusedBeforeTheirWork(t *testing.T) {
	testutil.Heavy(t)
	const memory = 40 << 20
	c := newJobClient(t, memory, 30_000, 1)
	late := []string{"late"}
	_, plain := c.coordinate(nil, lock.Request{Op: lock.Take, Names: late, TTL: 1000, Wait: 1000})
	_, withID := c.coordinate(c.next(), lock.Request{Op: lock.Claim, Names: late, TTL: 1000, Wait: 1000})
	c.finishInEveryWay(func() { c.workUntilRefused() })
	if used := c.Stats().Locks.ResultBytes; used < memory*7/16 || used > memory*7/16+64<<10 {
		t.Errorf("takes are refused at %d bytes of results", used)
	}
	if _, status := c.take(c.next()); status != NoMemory {
		t.Errorf("a take with an ID: status %d", status)
	}
	c.must("a lock", c.ask(lock.Request{Op: lock.Lock, Names: late, TTL: 1}))
	c.must("a send", c.ask(lock.Request{Op: lock.Send, Names: late}))
	if plain.refusal != NoMemory || withID.refusal != NoMemory || len(c.messages("late")) != 1 {
		t.Errorf("the waiters got the statuses %d and %d", plain.refusal, withID.refusal)
	}
	if st := c.Stats(); st.Refused != 4 || st.RefusedResults != 4 {
		t.Errorf("%d requests were refused, %d of them for their results, want 4 and 4", st.Refused, st.RefusedResults)
	}

	later := coordinating(lock.Request{Op: lock.Take, Names: jobBox, TTL: 1})
	later.Lock.Now = 70_000
	c.must("a take after the results have expired", c.run(later))
}

func TestFullDatabaseFinishesWhatItLetsTake(t *testing.T) {
	testutil.SoakOnly(t) // see TestWorkersAreRefusedBeforeTheirWork
	const memory = 16 << 20
	for _, limit := range []int64{memory, memory / 4} {
		c := newJobClient(t, memory, 20_000, 1)
		for c.once(nil, sending("other", 1000, 0)) == OK {
		}
		for key := 0; c.run(storing(fmt.Sprint(key), 1000, Never)) == OK; key++ {
		}
		c.arena.SetLimit(limit)
		before := c.arena.used() + c.arena.held()
		first, _ := c.take(nil)
		if jobs := c.workUntilRefused(); jobs < 100 {
			t.Errorf("limit %d: only %d jobs were taken", limit, jobs)
		}
		extend := first
		extend.Op, extend.TTL = lock.Lease, 1000
		c.must("an extension", c.ask(extend))
		c.must("an ack", c.ask(first))
		if grown := c.arena.used() + c.arena.held() - before; grown > ackSlack {
			t.Errorf("limit %d: the memory has grown by %d pages", limit, grown)
		}
	}
}

// The results of producers do not count against workers.
func TestWorkersWithoutIDsDrainAnyDatabase(t *testing.T) {
	testutil.SoakOnly(t) // see TestProducersCannotStopWorkers
	const memory, jobs = 16 << 20, 20_000
	c := newJobClient(t, memory, 0, 0)
	for range jobs {
		c.must("a send", c.ask(lock.Request{Op: lock.Send, Names: jobBox, Body: make([]byte, 100)}))
	}
	c.arena.SetLimit(1 << 20)
	for range jobs {
		ack, status := c.take(nil)
		c.must("a take", status)
		c.must("an ack", c.run(coordinating(ack)))
	}
}
