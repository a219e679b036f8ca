package store

import (
	"fmt"
	"slices"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

func sending(box string, size int, delay int64) Request {
	r := lock.Request{Op: lock.Send, Names: []string{box}, Body: make([]byte, size)}
	if delay > 0 {
		r.Op, r.TTL = lock.SendAfter, delay
	}
	return coordinating(r)
}

// claim leases a message, with a request ID unless id is 0. It returns the request that acknowledges it.
func (e *evictingTable) claim(box string, id int) (ack Request) {
	e.t.Helper()
	claim := coordinating(lock.Request{Op: lock.Claim, Names: []string{box}, TTL: 1000})
	if id != 0 {
		claim.Lock.Receipt = &Receipt{ID: lock.ReceiptID{1, byte(id), byte(id >> 8)}}
	}
	d := &claim.Lock.Answer
	if status := e.do(&claim); status != OK || d.Status != lock.OK {
		e.t.Fatalf("claim %d: status %d, %d", id, status, d.Status)
	}
	return coordinating(lock.Request{Op: lock.Ack, Names: []string{box}, Number: d.Number, Token: d.Token})
}

func (e *evictingTable) commit(requests ...Request) (status Status, failed int) {
	tx := together("", requests...)
	return e.do(&tx), tx.Tx.Failed
}

// messages describes the messages of a mailbox as NUMBER:LENGTH:STATE.
func (t *Table) messages(box string) (all []string) {
	for d := t.locks.peek([]string{box}, 1, 0); d.Status == lock.OK; d = t.locks.peek([]string{box}, d.Number+1, 0) {
		all = append(all, fmt.Sprintf("%d:%d:%v", d.Number, len(d.Body), d.State))
	}
	return all
}

// A crash or a failover after any record leaves all of the transaction or none of it.
func TestSendsOfATransactionAreAtomic(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	e.commit(sending("in", 1, 0))
	ack := e.claim("in", 0)
	if status, _ := e.commit(sending("out", 1, 0), ack, sending("out", 2, 50), storing("result", 1, Never), sending("out", 3, 0)); status != OK {
		t.Fatalf("status %d", status)
	}
	want, follower := []string{"3:1:ready", "4:2:delayed", "5:3:ready"}, e.log.follower
	for _, record := range e.log.records {
		if in, out := follower.messages("in"), follower.messages("out"); len(out) > 0 || follower.Position() > 0 && len(in) != 1 {
			t.Errorf("at position %d, the mailboxes have %v and %v", follower.Position(), in, out)
		}
		testutil.Must(t, follower.Apply(follower.Position()+1, record))
	}
	e.log.records = nil
	for _, table := range []*Table{e.Table, follower} {
		if in, out := table.messages("in"), table.messages("out"); len(in) > 0 || !slices.Equal(out, want) {
			t.Errorf("the mailboxes have %v and %v", in, out)
		}
	}
}

// Releases before 0.6.0 can replay its record.
func TestSinglePlainSendLogsNoNewKind(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	e.commit(storing("key", 1, Never), sending("box", 1, 0))
	r, err := ParseRecord(e.log.records[0])
	if err != nil || len(e.log.records) != 1 || r.Effects[1].Kind != Kind(lock.Sent) {
		t.Errorf("%d records; the first is %+v (%v)", len(e.log.records), r, err)
	}
}

func TestLimitsApplyToSendsMinusAcks(t *testing.T) {
	restoring := sending("full", 1, 0)
	restoring.Uncounted = true
	for name, c := range map[string]struct {
		steps  func(ack Request) []Request
		failed int
	}{
		"a send":             {func(Request) []Request { return []Request{storing("key", 1, Never), sending("full", 1, 0)} }, 2},
		"a delayed send":     {func(Request) []Request { return []Request{sending("other", 1, 0), sending("full", 1, 5)} }, 2},
		"a send, and an ack": {func(ack Request) []Request { return []Request{sending("full", 1, 0), ack} }, 0},
		"two for one":        {func(ack Request) []Request { return []Request{ack, sending("full", 0, 0), sending("full", 0, 0)} }, 3},
		"too many bytes":     {func(Request) []Request { return []Request{sending("other", 1<<20, 0), sending("other", 1, 0)} }, 2},
		"a restore":          {func(Request) []Request { return []Request{restoring} }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEvictingTable(t, EvictNone)
			e.commit(slices.Repeat([]Request{sending("full", 1, 0)}, 1000)...)
			steps := c.steps(e.claim("full", 0))
			before := e.Position()
			status, failed := e.commit(steps...)
			refused := status == MailboxFull && e.Position() == before && e.Stats().FullMailboxes == 1
			if failed != c.failed || c.failed == 0 && status != OK || c.failed != 0 && !refused {
				t.Errorf("status %d at step %d, and %d records", status, failed, e.Position()-before)
			}
		})
	}
}

func TestMessageMovesInAFullQuota(t *testing.T) {
	for size, want := range map[int]Status{1000: OK, 1001: NoMemory} {
		e, ack := fullTenant(t, EvictNone)
		if status, _ := e.commit(ack, sending("a:dead", size, 0)); status != want {
			t.Errorf("%d bytes for 1000: status %d", size, status)
		}
	}
}

// fillWithMessages sends messages of that size to the mailboxes 0, 1 and so on, until the memory is full.
func (e *evictingTable) fillWithMessages(size int) {
	for box := 0; ; {
		switch status, _ := e.commit(sending(fmt.Sprint(box), size, 0)); status {
		case MailboxFull:
			box++
		case NoMemory:
			return
		}
	}
}

// The results go to empty stripes, whose first pages are far more than the acknowledgements and the reserve provide.
func TestFullDatabaseDrains(t *testing.T) {
	testutil.Heavy(t)
	const size = 1000
	for name, result := range map[string]func(job int) Request{
		"a smaller result": func(job int) Request { return storing(fmt.Sprint("result", job), size-100, Never) },
		"a dead letter":    func(int) Request { return sending("dead", size, 0) },
	} {
		e := newEvictingTable(t, EvictNone)
		e.fillWithMessages(size)
		for job := 1; job <= 300; job++ {
			e.arena.SetExcess(0) // as after a restart or a failover
			tx := together("", e.claim("0", job), result(job))
			tx.Tx.Receipt = &Receipt{ID: lock.ReceiptID{2, byte(job), byte(job >> 8)}}
			if status := e.do(&tx); status != OK {
				t.Fatalf("%s, job %d: status %d", name, job, status)
			}
		}
		if over := e.arena.used() + e.arena.held() - e.arena.limit(); over > mailboxSlack {
			t.Errorf("%s: %d pages above the limit", name, over)
		}
		for _, more := range []Request{storing("large", 64<<10, Never), sending("other", 2*size, 0)} {
			if status, _ := e.commit(e.claim("0", 0), more); status != NoMemory {
				t.Errorf("%s, and then a transaction that grows: status %d", name, status)
			}
		}
	}
}

// The stored results of a take and an ack exceed what a tiny message frees.
func TestTakenJobCanBeFinished(t *testing.T) {
	testutil.SoakOnly(t) // see TestWorkersAreRefusedBeforeTheirWork
	for name, steps := range map[string]func(job int) []Request{
		"an ack":        func(int) []Request { return nil },
		"a result":      func(job int) []Request { return []Request{storing(fmt.Sprint("result", job), 50, Never)} },
		"a dead letter": func(job int) []Request { return []Request{sending(fmt.Sprint("dead", job/999), 8, 0)} },
	} {
		e := newEvictingTable(t, EvictNone)
		for box := range 30 {
			e.commit(sending(fmt.Sprint("dead", box), 0, 0))
		}
		e.fillWithMessages(8)
		for job := 1; ; job++ {
			box := []string{fmt.Sprint(job / 1000)}
			take := coordinating(lock.Request{Op: lock.Take, Names: box, TTL: 1000})
			take.Lock.Receipt = &Receipt{ID: lock.ReceiptID{1, byte(job), byte(job >> 8)}}
			if status := e.do(&take); status != OK {
				if job < 5000 {
					t.Errorf("%s, take %d: status %d", name, job, status)
				}
				break
			}
			receipt := &Receipt{ID: lock.ReceiptID{2, byte(job), byte(job >> 8)}}
			finish := coordinating(lock.Request{Op: lock.Ack, Names: box, Number: take.Lock.Answer.Number, Token: take.Lock.Answer.Token})
			if steps := steps(job); steps == nil {
				finish.Lock.Receipt = receipt
			} else {
				finish = together("", append(steps, finish)...)
				finish.Tx.Receipt = receipt
			}
			if status := e.do(&finish); status != OK {
				t.Fatalf("%s, job %d: status %d", name, job, status)
			}
		}
	}
}

// A reply to a new mailbox takes more than its job has freed.
func TestNewMailboxesAreBounded(t *testing.T) {
	testutil.SoakOnly(t) // see TestProducersCannotStopWorkers
	const quota = 100 << 10
	for _, quotas := range []sizes{{"0": quota}, nil} {
		e := newEvictingTable(t, EvictNone)
		quotas.apply(e.Table)
		e.fillWithMessages(8)
		status, job := OK, 0
		for ; status == OK; job++ {
			status, _ = e.commit(e.claim(fmt.Sprint(job/1000), 0), sending(fmt.Sprint("0/reply", job), 8, 0))
		}
		if status != NoMemory || job < 2 || quotas != nil && e.usageOf("0").Unevictable > quota+moveSlack+1024 {
			t.Errorf("status %d at job %d, with quotas %v", status, job, quotas)
		}
		if status, _ := e.commit(e.claim(fmt.Sprint(job/1000), 1)); status != OK {
			t.Errorf("a job without a reply: status %d", status)
		}
	}
}

func TestRetriedTakeReportsItsLease(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	e.commit(sending("box", 7, 0))
	retry := func(now int64) lock.Decision {
		claim := coordinating(lock.Request{Op: lock.Claim, Names: []string{"box"}, TTL: 1000})
		claim.Lock.Now, claim.Lock.Receipt = now, &Receipt{ID: lock.ReceiptID{1}}
		if status := e.do(&claim); status != OK {
			t.Fatalf("status %d", status)
		}
		return claim.Lock.Answer
	}
	first := retry(0)
	if d := retry(900); d.TTL != 100 || d.Token != first.Token || d.Number != first.Number || d.Deliveries != 1 || len(d.Body) != 7 {
		t.Errorf("within the lease: %+v, after %+v", d, first)
	}
	if d := retry(1001); d.Status != lock.Lost || d.Body != nil {
		t.Errorf("after the lease: %+v", d)
	}
	e.claim("box", 0)
	if d := retry(1002); d.Status != lock.Lost {
		t.Errorf("while another worker has the message: %+v", d)
	}
}

// A pledgingLog counts the pledges that are open.
type pledgingLog struct {
	evictingLog
	open, limit int
}

func (l *pledgingLog) Pledge(int) (Reservation, Status) {
	if l.open == l.limit {
		return Reservation{}, NoDisk
	}
	l.open++
	return Reservation{Bytes: 1}, OK
}

func (l *pledgingLog) Redeem(Reservation) { l.open-- }

func TestRefusedSendsKeepNoPledge(t *testing.T) {
	for want, log := range map[Status]*pledgingLog{
		NoDisk:  {limit: 1},
		LogBusy: {limit: 2, evictingLog: evictingLog{refuse: func() Status { return LogBusy }}},
	} {
		e := &evictingTable{Table: newQuotaTable(t, evictingMemory, log, nil), t: t}
		status, _ := e.commit(sending("box", 1, 0), storing("key", 1, Never), sending("box", 1, 0), sending("box", 1, 0))
		if status != want || log.open != 0 || len(log.records) != 0 {
			t.Errorf("status %d, %d open pledges, %d records", status, log.open, len(log.records))
		}
		testutil.Must(t, e.checkInvariants())
	}
}
