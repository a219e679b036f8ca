package engine

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// roundLog is a Log that behaves like a replicated one. Results wait for the round that
// is open, reads too, and rounds are numbered apart from positions.
type roundLog struct {
	cacheLog
	flaw func(position, round uint64) uint64 // replaces Barrier, if set

	mu       sync.Mutex
	complete uint64 // rounds
	waiters  []func()
	records  []record

	pledges atomic.Int32 // not yet redeemed
}

// Round numbers start above every position, so a position that is used in place of a round is
// stable at once.
func newRoundLog() *roundLog {
	return &roundLog{cacheLog: cacheLog{store.NewCounter(0)}, complete: 1000}
}

func (l *roundLog) Append(r store.Reservation, rec *store.Record) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	position := l.Counter.Append(r, rec)
	l.records = append(l.records, record{position, rec.AppendTo(nil)})
	return position
}

func (l *roundLog) Pledge(size int) (store.Reservation, store.Status) {
	l.pledges.Add(1)
	return store.Reservation{Bytes: int64(size)}, store.OK
}

func (l *roundLog) Redeem(store.Reservation) { l.pledges.Add(-1) }

func (l *roundLog) Barrier(position uint64) uint64 {
	open := l.Stable() + 1
	if l.flaw != nil {
		return l.flaw(position, open)
	}
	return open
}

func (l *roundLog) Stable() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.complete
}

func (l *roundLog) WhenStable(round uint64, wake func()) {
	l.mu.Lock()
	waits := round > l.complete
	if waits {
		l.waiters = append(l.waiters, wake)
	}
	l.mu.Unlock()
	if !waits {
		wake()
	}
}

func (l *roundLog) completeRound() {
	l.mu.Lock()
	l.complete++
	waiters := l.waiters
	l.waiters = nil
	l.mu.Unlock()
	for _, wake := range waiters {
		wake()
	}
}

// A leader is an Engine on a roundLog, in a synctest bubble.
type leader struct {
	*Engine
	t     *testing.T
	log   *roundLog
	calls backend.Host
}

func withLeader(t *testing.T, log *roundLog, test func(l leader)) {
	synctest.Test(t, func(t *testing.T) {
		e := New(testConfig(), log)
		defer e.Free()
		e.Start(0)
		defer e.Stop()
		test(leader{e, t, log, newLocal(e, nil).Calls})
	})
}

// awaitsRound runs call, and reports whether it returned only after the next round.
func (l leader) awaitsRound(call func()) bool {
	var done atomic.Bool
	go func() {
		call()
		done.Store(true)
	}()
	synctest.Wait()
	early := done.Load()
	l.log.completeRound()
	synctest.Wait()
	if !done.Load() {
		l.t.Fatal("the call has not returned after its round")
	}
	return !early
}

func (l leader) lock(ttl, wait time.Duration) lock.Status {
	c := &store.Coordination{Request: lock.Request{Op: lock.Lock, Names: []string{"l"}, TTL: ttl.Milliseconds(), Wait: wait.Milliseconds()}}
	if err := do(l.t.Context(), l.calls, store.Request{Op: store.Coordinate, Lock: c}); err != nil && err != errs.ErrBusy {
		l.t.Error(err)
	}
	return c.Answer.Status
}

// prepare returns a request that prepares a write of the key "k".
func prepare(name string) store.Request {
	tx := &store.Transaction{Name: name, Requests: []store.Request{setRequest("k", nil)}, Outcomes: make([]store.Outcome, 1)}
	return store.Request{Op: store.Transact, Tx: tx}
}

// earlyResults lists the kinds of result that do not wait for their round.
func earlyResults(t *testing.T, log *roundLog) (early []string) {
	withLeader(t, log, func(l leader) {
		ctx := l.t.Context()
		for _, c := range []struct {
			name string
			call func()
		}{
			{"miss", func() { do(ctx, l.calls, getRequest("k")) }},
			{"write", func() { do(ctx, l.calls, setRequest("k", nil)) }},
			{"hit", func() { do(ctx, l.calls, getRequest("k")) }},
			{"refusal", func() { do(ctx, l.calls, store.Request{Op: store.Add, Key: []byte("k")}) }},
			{"transaction", func() {
				tx := store.Transaction{Requests: []store.Request{getRequest("k")}, Outcomes: make([]store.Outcome, 1)}
				do(ctx, l.calls, store.Request{Op: store.Transact, Tx: &tx})
			}},
			{"page", func() { l.calls.Read(ctx, &backend.Query{Kind: backend.Page}) }},
			{"scan", func() { l.calls.Read(ctx, &backend.Query{Kind: backend.Scan}) }},
			{"prepared", func() { l.calls.Read(ctx, &backend.Query{Kind: backend.Prepared}) }},
			{"locks", func() { l.calls.Read(ctx, &backend.Query{Kind: backend.Locks}) }},
			{"mailboxes", func() { l.calls.Read(ctx, &backend.Query{Kind: backend.Mailboxes}) }},
			{"grant", func() { l.lock(time.Second, 0) }},
		} {
			if !l.awaitsRound(c.call) {
				early = append(early, c.name)
			}
		}

		// The round of a waiter is the one of its grant, not of its request.
		status := make(chan lock.Status, 1)
		go func() { status <- l.lock(time.Second, time.Minute) }()
		synctest.Wait()
		l.log.completeRound()
		time.Sleep(1500 * time.Millisecond)
		if !l.awaitsRound(func() {
			if s := <-status; s != lock.OK {
				l.t.Errorf("the waiter got %v", s)
			}
		}) {
			early = append(early, "grant to a waiter")
		}
	})
	return early
}

func TestEveryResultAwaitsItsRound(t *testing.T) {
	if early := earlyResults(t, newRoundLog()); early != nil {
		t.Errorf("returned before their round: %q", early)
	}
}

func TestEveryResultAwaitsItsRoundCatches(t *testing.T) {
	log := newRoundLog()
	log.flaw = func(position, _ uint64) uint64 { return position }
	if early := earlyResults(t, log); len(early) != 12 {
		t.Errorf("with positions in place of rounds, only these returned early: %q", early)
	}
}

// TestHeldAwaitsItsRound covers the refusals that the Engine makes without the Table.
func TestHeldAwaitsItsRound(t *testing.T) {
	testutil.Heavy(t)
	withLeader(t, newRoundLog(), func(l leader) {
		ctx := l.t.Context()
		l.awaitsRound(func() { do(ctx, l.calls, prepare("first")) })

		failed := make(chan error, 1)
		go func() { failed <- do(ctx, l.calls, getRequest("k")) }()
		synctest.Wait()
		l.log.completeRound()
		time.Sleep(testConfig().RequestTimeout)
		if !l.awaitsRound(func() {
			if err := <-failed; err != errs.ErrHeld {
				l.t.Errorf("the read got %v", err)
			}
		}) {
			l.t.Error("a timeout returned before its round")
		}

		// A new prepare is deferred while a woken waiter has its turn.
		waiter := getRequest("k")
		l.Execute(&waiter, new(store.Result), backend.NewTicket(func() {}))
		l.awaitsRound(func() { do(ctx, l.calls, store.Request{Op: store.Abort, Key: []byte("first")}) })
		req, res := prepare("second"), store.Result{}
		if l.Execute(&req, &res, &backend.Ticket{Impatient: true}); res.Status != store.TimedOut || res.Position <= l.Stable() {
			l.t.Errorf("a deferred prepare: status %v, round %d, of which %d are complete", res.Status, res.Position, l.Stable())
		}
		l.keys.Done(&waiter)
	})
}

// TestPreparedAcrossTerms starts terms while a snapshot is taken, for the race detector.
func TestPreparedAcrossTerms(t *testing.T) {
	withLeader(t, newRoundLog(), func(l leader) {
		l.awaitsRound(func() { do(l.t.Context(), l.calls, prepare("p")) })
		l.awaitsRound(func() { l.lock(time.Minute, 0) })
		var capture sync.WaitGroup
		capture.Go(func() { l.Capture(1, func([]byte) error { return nil }) })
		for range 2 {
			l.Stop()
			l.Start(2)
		}
		capture.Wait()
		l.awaitsRound(func() { do(l.t.Context(), l.calls, store.Request{Op: store.Commit, Key: []byte("p")}) })
		if n := l.log.pledges.Load(); n != 0 {
			l.t.Errorf("%d pledges outlive the transaction", n)
		}
	})
}

// TestNextTerm stops and starts an Engine, as a leader does between terms.
func TestNextTerm(t *testing.T) {
	withLeader(t, newRoundLog(), func(l leader) {
		held := func() bool {
			synctest.Wait()
			locks, _ := l.table.LocksIn(lock.Range{}, l.elapsed())
			return len(locks) == 1
		}
		l.awaitsRound(func() { l.lock(time.Minute, 0) })
		l.Stop()
		time.Sleep(time.Hour)
		if n := len(l.log.records); n != 1 {
			l.t.Errorf("%d records while stopped, want 1", n)
		}
		l.Start(1)
		if time.Sleep(59 * time.Second); !held() {
			l.t.Error("the lease did not get its full length")
		}
		if time.Sleep(2 * time.Second); held() || len(l.log.records) != 2 {
			l.t.Error("the lease did not end")
		}
	})
}

// TestSuccessor recovers a second Engine from the records of the first.
func TestSuccessor(t *testing.T) {
	first := newRoundLog()
	withLeader(t, first, func(l leader) {
		l.awaitsRound(func() { do(l.t.Context(), l.calls, setRequest("k", []byte("v"))) })
	})
	e := New(testConfig(), newRoundLog())
	defer e.Free()
	r := first.records[0]
	if err := e.Recover(func() error { return e.Table().Replay(r.position, r.payload) }); err != nil {
		t.Fatal(err)
	}
	e.Start(r.position)
	defer e.Stop()
	req, res := getRequest("k"), store.Result{}
	if e.Execute(&req, &res, nil); string(res.Value) != "v" || res.Item.CAS != r.position {
		t.Errorf("got %q with CAS token %d", res.Value, res.Item.CAS)
	}
}
