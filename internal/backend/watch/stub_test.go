package watch

import (
	"errors"
	"fmt"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/storage/store"
)

// stubs starts a watch whose large events are not loaded, and takes its first event.
func (f *fixture) stubs(r Request) *consumer {
	next, stop := iter.Pull2(f.Watch(f.t.Context(), r))
	f.t.Cleanup(stop)
	c := &consumer{f.t, next}
	c.want(f.config.Table.Position(), 0)
	return c
}

func (f *fixture) load(e Event) (Event, *Loan) {
	f.t.Helper()
	whole, loan, err := e.Await(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	return whole, loan
}

func TestLargestTransactionIsHeldOnce(t *testing.T) {
	for name, queues := range map[string]int64{"from the queue": 64 << 20, "from the log": 1 << 20} {
		t.Run(name, func(t *testing.T) {
			withHub(t, queues, func(f *fixture) {
				first, second := f.stubs(Request{Key: []byte("a")}), f.stubs(Request{Key: []byte("ab")})
				var requests []store.Request
				for i := range store.MaxRequests {
					requests = append(requests, setRequest(fmt.Sprint("ab", i), store.MaxTransaction/store.MaxRequests))
				}
				f.transact("", requests...)
				a, loanA := f.load(first.want(1, 1))
				stub := second.want(1, 1)
				if stub.Missing() != 0 {
					f.t.Errorf("the second watcher needs %d bytes", stub.Missing())
				}
				b, loanB := f.load(stub)
				if len(a.Changes) != store.MaxRequests || &a.Changes[9].Value[0] != &b.Changes[9].Value[0] {
					f.t.Error("each watcher has its own copy")
				}
				loanA.Release()
				if time.Sleep(2 * linger); f.budget.used.Load() != b.Size() {
					f.t.Errorf("%d bytes are charged for an event of %d", f.budget.used.Load(), b.Size())
				}
				loanB.Release()
				if time.Sleep(longLinger + linger); f.budget.used.Load() != 0 {
					f.t.Errorf("%d bytes stay charged", f.budget.used.Load())
				}
			})
		})
	}
}

// The key of a stub must not select more than its watcher may see, also when it is read from the log.
func TestStubSelectsOnlyItsOwnChanges(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		cases := []struct {
			Request
			want string
		}{
			{Request{Key: []byte("ab"), Exact: true}, "ab "},
			{Request{Key: []byte("ab")}, "ab abc "},
			{Request{Key: []byte("abc")}, "abc "},
			{Request{Key: []byte("a")}, "ab abc ax "},
			{Request{}, "ab abc ax b "},
		}
		var consumers []*consumer
		for _, c := range cases {
			consumers = append(consumers, f.stubs(c.Request))
		}
		f.transact("", setRequest("ab", 5000), setRequest("abc", 5000), setRequest("ax", 5000), setRequest("b", 5000))
		for i, c := range cases {
			stub := consumers[i].want(1, 1)
			for _, wantReads := range []int32{0, 1} {
				before := f.log.reads.Load()
				event, loan := f.load(stub)
				got := ""
				for _, change := range event.Changes {
					got += string(change.Key) + " "
				}
				if reads := f.log.reads.Load() - before; got != c.want || reads != wantReads {
					f.t.Errorf("watcher %d has %q after %d reads, want %q after %d", i, got, reads, c.want, wantReads)
				}
				loan.Release()
				time.Sleep(longLinger + linger)
			}
		}
	})
}

func TestFetchThatFailsOrIsAbandonedLeavesNothing(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		c := f.stubs(Request{})
		f.set("a", 5000)
		stub := c.want(1, 1)
		time.Sleep(longLinger + linger)

		disk := make(chan error)
		f.log.onRead = func() error { return <-disk }
		abandoned := stub.Load(func() {})
		if synctest.Wait(); abandoned.Ready() || f.budget.used.Load() != stub.DeferredSize() {
			f.t.Errorf("%d bytes are charged during the fetch", f.budget.used.Load())
		}
		abandoned.Release()
		disk <- errors.New("disk error") // or the Hub would keep what it has read
		if synctest.Wait(); f.budget.used.Load() != 0 {
			f.t.Errorf("%d bytes are charged for an abandoned fetch", f.budget.used.Load())
		}

		failing := stub.Load(func() {})
		disk <- errors.New("disk error")
		synctest.Wait()
		if _, err := failing.Event(); !failing.Ready() || !errors.Is(err, ErrCompacted) {
			f.t.Errorf("the error is %v", err)
		}
		failing.Release()
		if time.Sleep(2 * linger); f.budget.used.Load() != 0 {
			f.t.Errorf("%d bytes stay charged", f.budget.used.Load())
		}
	})
}

func TestReadAheadHasAShare(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		a, b, share := ReadAhead{Cache: f.cache}, ReadAhead{Cache: f.cache}, f.budget.Limit()/readAheadShare
		if !a.Resize(share) || b.Resize(1) || !a.Resize(share-1) || !b.Resize(1) || f.budget.used.Load() != share {
			f.t.Errorf("%d bytes are charged, and the share is %d", f.budget.used.Load(), share)
		}
	})
}

func TestStubOutlastsAPauseAndACompaction(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		c := f.stubs(Request{})
		f.set("a", 5000)
		stub := c.want(1, 1)
		f.log.compact(1)
		time.Sleep(longLinger / 2)
		_, loan := f.load(stub)
		loan.Release()
	})
}

func TestStalledWatcherLosesScarceReadAhead(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		share := f.budget.Limit() / readAheadShare
		for _, c := range []struct {
			size  int64
			stall time.Duration
			want  error
		}{{share, MaxStall / 2, nil}, {share / 2, 10 * MaxStall, nil}, {share, 2 * MaxStall, ErrSlow}} {
			r, dropped := ReadAhead{Cache: f.cache}, false
			r.Resize(c.size)
			err := r.Deliver(func() { time.Sleep(c.stall) }, func() { dropped = true })
			if err != c.want || dropped != (err != nil) || dropped != (f.budget.used.Load() == 0) {
				f.t.Errorf("%+v: %v, with %d bytes charged", c, err, f.budget.used.Load())
			}
			r.Resize(0)
		}
	})
}

func TestUnusedEventsYieldScarceMemory(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		f.budget.Force(f.budget.Limit() / 2)
		for position := range uint64(10) {
			f.cache.offer(StubID{Position: position}, nil, 5000)
		}
		if f.cache.unusedSize != 2*5000 || !f.cache.has(StubID{Position: 9}) {
			f.t.Errorf("%d bytes are kept", f.cache.unusedSize)
		}
	})
}
