package watch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A memoryLog is a Log whose barriers are rounds, as in a cluster.
type memoryLog struct {
	*store.Counter
	failed  chan struct{}
	reading atomic.Int32 // Readers in progress
	reads   atomic.Int32
	onRead  func() error // may be nil

	mu       sync.Mutex // guards the rest
	records  []Record
	paused   bool
	waiters  []func()
	barriers uint64
}

func (l *memoryLog) Append(room store.Reservation, r *store.Record) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	position := l.Counter.Append(room, r)
	l.records = append(l.records, Record{position, position - 1, r.AppendTo(nil)})
	return position
}

func (l *memoryLog) Failed() <-chan struct{} { return l.failed }

func (l *memoryLog) Barrier(uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.barriers++
	return 1<<50 + l.barriers
}

func (l *memoryLog) WhenSynced(barrier uint64, wake func()) {
	l.mu.Lock()
	waits := l.paused && barrier > 1<<50 // a position in place of a barrier passes at once
	if waits {
		l.waiters = append(l.waiters, wake)
	}
	l.mu.Unlock()
	if !waits {
		wake()
	}
}

// pause stops or resumes the completion of barriers.
func (l *memoryLog) pause(paused bool) {
	l.mu.Lock()
	waiters := l.waiters
	l.paused, l.waiters = paused, nil
	l.mu.Unlock()
	for _, wake := range waiters {
		wake()
	}
}

// compact drops the records up to a position.
func (l *memoryLog) compact(through uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = l.records[through+1-l.records[0].Position:]
}

func (l *memoryLog) ReadFrom(from uint64) Reader {
	return func(visit func(Record) bool) error {
		l.reads.Add(1)
		l.reading.Add(1)
		defer l.reading.Add(-1)
		if l.onRead != nil {
			if err := l.onRead(); err != nil {
				return err
			}
		}
		l.mu.Lock()
		records := l.records
		l.mu.Unlock()
		for _, r := range records {
			if r.Position >= from {
				if !visit(r) {
					break
				}
				from = r.Position + 1
			}
		}
		return nil
	}
}

type testBudget struct{ limit, used atomic.Int64 }

func (b *testBudget) Limit() int64    { return b.limit.Load() }
func (b *testBudget) Refund(n int64)  { b.used.Add(-n) }
func (b *testBudget) Force(n int64)   { b.used.Add(n) }
func (b *testBudget) Scarce() bool    { return b.used.Load() > b.Limit()/2 }
func (b *testBudget) Exhausted() bool { return b.used.Load() > b.Limit()/4*3 }

func (b *testBudget) Borrow(n int64) bool {
	if b.used.Load()+n > b.Limit() {
		return false
	}
	b.used.Add(n)
	return true
}

// A fixture is a Hub in a synctest bubble.
type fixture struct {
	*Hub
	t      *testing.T
	log    *memoryLog
	budget *testBudget
}

// withHub runs a test whose queues may use so many bytes together.
func withHub(t *testing.T, queues int64, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, log: &memoryLog{Counter: store.NewCounter(0), failed: make(chan struct{})}, budget: new(testBudget)}
		f.budget.limit.Store(queues * budgetShare)
		arena := store.NewArena(64<<20, 1<<20)
		defer arena.Close()
		table := store.New(store.Options{Log: f.log, Arena: arena, MaxItemSize: 2 << 20, Mailboxes: &lock.Options{MaxMessages: 1, MaxBytes: 1 << 20}})
		f.Hub = Start(Config{Table: table, Log: f.log, Budget: f.budget, Logger: slog.New(slog.DiscardHandler)})
		defer f.Stop()
		test(f)
	})
}

// queued returns what the queues have borrowed.
func (f *fixture) queued() int64 {
	f.cache.mu.Lock()
	defer f.cache.mu.Unlock()
	return f.budget.used.Load() - f.cache.unusedSize
}

func setRequest(key string, size int) store.Request {
	return store.Request{Op: store.Set, Key: []byte(key), Value: make([]byte, size)}
}

func (f *fixture) execute(req store.Request) uint64 {
	f.t.Helper()
	var res store.Result
	if f.config.Table.Execute(&req, 1, &res); res.Status != store.OK {
		f.t.Fatalf("request %d has status %d", req.Op, res.Status)
	}
	return f.config.Table.Position()
}

func (f *fixture) set(key string, size int) uint64 { return f.execute(setRequest(key, size)) }

func (f *fixture) transact(name string, requests ...store.Request) uint64 {
	return f.execute(store.Request{Op: store.Transact, Tx: &store.Transaction{Name: name, Requests: requests, Outcomes: make([]store.Outcome, len(requests))}})
}

// A consumer takes events on demand. Between two of them it is a blocked consumer.
type consumer struct {
	t    *testing.T
	next func() (Event, error, bool)
}

func (f *fixture) watch(r Request) *consumer {
	next, stop := iter.Pull2(Whole(f.t.Context(), f.Watch(f.t.Context(), r)))
	f.t.Cleanup(stop)
	return &consumer{f.t, next}
}

// follow starts a watch of a prefix, and takes its first event.
func (f *fixture) follow(prefix string) *consumer {
	c := f.watch(Request{Key: []byte(prefix)})
	c.want(f.config.Table.Position(), 0)
	return c
}

func (c *consumer) want(position uint64, changes int) Event {
	c.t.Helper()
	e, err, _ := c.next()
	if err != nil || e.Position != position || len(e.Changes) != changes {
		c.t.Fatalf("position %d with %d changes (%v), want %d with %d", e.Position, len(e.Changes), err, position, changes)
	}
	return e
}

func (c *consumer) wantError(want error, text string) {
	c.t.Helper()
	if e, err, _ := c.next(); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		c.t.Fatalf("position %d (%v), want %v with %q", e.Position, err, want, text)
	}
}

// count runs a prompt watcher, and returns the number of changes that it has received.
func (f *fixture) count(prefix string) *atomic.Int32 {
	n := new(atomic.Int32)
	go func() {
		for e, err := range f.Watch(context.Background(), Request{Key: []byte(prefix)}) {
			if n.Add(int32(len(e.Changes))); err != nil && err != ErrStopped {
				f.t.Errorf("a prompt watcher has ended with %v", err)
			}
		}
	}()
	synctest.Wait()
	return n
}

func TestEventsWaitForTheirBarrier(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		n := f.count("a")
		f.log.pause(true)
		f.set("a", 1)
		if time.Sleep(time.Minute); n.Load() != 0 {
			f.t.Error("an event was delivered before it was durable")
		}
		f.log.pause(false)
		if synctest.Wait(); n.Load() != 1 || f.budget.used.Load() != 0 {
			f.t.Errorf("%d changes, %d bytes queued", n.Load(), f.budget.used.Load())
		}
	})
}

func TestProgressSharesOneBarrier(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		var consumers []*consumer
		for i := range 100 {
			consumers = append(consumers, f.follow(fmt.Sprint("prefix", i)))
		}
		before, began, position := f.log.Barrier(0), time.Now(), f.set("other", 1)
		for range 2 {
			for _, c := range consumers {
				c.want(position, 0)
			}
		}
		if n := f.log.Barrier(0) - before - 1; n != 2 || time.Since(began) != 2*ProgressInterval {
			f.t.Errorf("%d barriers in %v", n, time.Since(began))
		}
	})
}

func TestStopDeliversOnlyWhatIsDurable(t *testing.T) {
	for name, stop := range map[string]func(*fixture){"stop": (*fixture).Stop, "failure": func(f *fixture) { close(f.log.failed) }} {
		t.Run(name, func(t *testing.T) {
			withHub(t, 1<<20, func(f *fixture) {
				c := f.follow("a")
				f.set("a", 1)
				f.set("b", 1)
				f.Position(f.t.Context())
				f.log.pause(true)
				f.set("a", 1)
				synctest.Wait()
				stop(f)
				f.log.pause(false) // as a round of the next term would
				if synctest.Wait(); f.budget.used.Load() != 0 {
					f.t.Errorf("%d bytes are still borrowed", f.budget.used.Load())
				}
				c.want(1, 1)
				c.want(2, 0)
				c.wantError(ErrStopped, "")
				f.watch(Request{}).wantError(ErrStopped, "")
				if f.budget.used.Load() != 0 {
					f.t.Errorf("the budget has changed by %d bytes", f.budget.used.Load())
				}
			})
		})
	}
}

func TestWritesOfOtherKeysAllocateNothing(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		f.follow("ab")
		effects := []store.Effect{{Kind: store.Put, Key: []byte("ac")}}
		if n := testing.AllocsPerRun(10, func() { f.observe(1, effects) }); n != 0 {
			f.t.Errorf("%v allocations", n)
		}
	})
}

func TestStalledWatcherIsSlow(t *testing.T) {
	withHub(t, 64<<20, func(f *fixture) {
		stalled, prompt := f.follow("a"), f.count("a")
		for range 5 {
			f.set("a", 1<<20)
			synctest.Wait()
		}
		if used := f.queued(); used != 0 || prompt.Load() != 5 || f.log.reads.Load() != 0 {
			f.t.Errorf("%d bytes are queued; the prompt watcher has %d changes after %d reads", used, prompt.Load(), f.log.reads.Load())
		}
		time.Sleep(2 * MaxStall)
		stalled.wantError(ErrSlow, "")
	})
}

func TestWatcherThatStaysBehindIsSlow(t *testing.T) {
	withHub(t, 4<<10, func(f *fixture) {
		c, began := f.follow("a"), time.Now()
		for position := uint64(0); time.Since(began) < 4*maxBehind; time.Sleep(MaxStall / 2) {
			f.set("a", 1<<10)
			f.set("a", 1<<10)
			e, err, _ := c.next()
			if err == ErrSlow && time.Since(began) > maxBehind {
				return
			}
			if position += uint64(len(e.Changes)); err != nil || e.Position != position {
				f.t.Fatalf("position %d (%v) after %v, want %d", e.Position, err, time.Since(began), position)
			}
		}
		f.t.Error("the watcher was never dropped")
	})
}

func TestSlowWatchersAreDroppedFirst(t *testing.T) {
	const queues = 64 << 10
	withHub(t, queues, func(f *fixture) {
		prompt := f.count("prompt")
		for i := range 100 {
			f.follow(fmt.Sprint(i, "/"))
			f.set(fmt.Sprint(i, "/"), 8<<10)
			f.set("prompt", 8<<10)
			if synctest.Wait(); f.queued() > queues {
				f.t.Fatalf("%d bytes are queued", f.queued())
			}
		}
		if prompt.Load() != 100 || f.log.reads.Load() != 0 {
			f.t.Errorf("the prompt watcher has %d changes after %d reads", prompt.Load(), f.log.reads.Load())
		}
	})
}

func TestOverflowContinuesFromTheLog(t *testing.T) {
	for _, queues := range []int64{0, 16 << 10, 1 << 20} {
		withHub(t, queues, func(f *fixture) {
			c := f.follow("a")
			for range 300 {
				f.set("a", 4<<10)
			}
			for i := range uint64(600) {
				if c.want(i+1, 1); i < 300 {
					f.set("a", 4<<10)
				}
			}
			if f.log.reads.Load() == 0 || f.queued() != 0 {
				f.t.Errorf("%d reads, %d bytes are queued", f.log.reads.Load(), f.queued())
			}
		})
	}
}

func TestPositionsThatAreNotInTheLog(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		after := func(position uint64) *consumer { return f.watch(Request{Resume: true, After: position}) }
		for range 4 {
			f.set("a", 1)
		}
		f.log.compact(2)
		*f.log.Counter = *store.NewCounter(100)
		f.set("a", 1)
		f.log.records[2].Previous = 4
		after(1).wantError(ErrCompacted, "1 is older than the log")
		after(50).wantError(ErrCompacted, "50 is in a gap between 4 and 101")
		after(102).wantError(ErrCompacted, "102 is ahead of the log")
		after(1<<64-1).wantError(ErrCompacted, "ahead")
		c := after(2)
		c.want(2, 0)
		for _, position := range []uint64{3, 4, 101} {
			c.want(position, 1)
		}
		f.log.onRead = func() error { return errors.New("disk error") }
		after(2).wantError(ErrCompacted, "cannot be read")
	})
}

func TestCompactionWhileAWatcherReadsTheLog(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		for range 3 {
			f.set("a", pageSize)
		}
		c := f.watch(Request{Resume: true})
		c.want(0, 0)
		f.log.compact(2)
		c.want(1, 1)
		c.wantError(ErrCompacted, "1 is older than the log")
	})
}

func TestCommitIsResolvedFromItsPrepareRecord(t *testing.T) {
	for _, size := range []int{1, 2 * maxKeptPromises} {
		withHub(t, 1<<20, func(f *fixture) {
			commit := func(name string) uint64 { return f.execute(store.Request{Op: store.Commit, Key: []byte(name)}) }
			fill := func() uint64 {
				for range 2 * firstLookBack {
					f.set("other", 1)
				}
				return f.config.Table.Position()
			}
			f.transact("flushed", setRequest("a1", size))
			fill()
			f.execute(store.Request{Op: store.Flush})
			prepared := f.transact("kept", setRequest("a2", size), setRequest("b", 1))
			r := Request{Key: []byte("a"), Resume: true, After: fill()}
			first, second := commit("kept"), commit("flushed")
			for _, compacted := range []bool{false, true} {
				c := f.watch(r)
				c.want(r.After, 0)
				if got := c.want(first, 1).Changes[0]; got.Kind != Put || got.CAS != prepared || len(got.Value) != size {
					f.t.Errorf("kind %d, CAS %d, %d bytes", got.Kind, got.CAS, len(got.Value))
				}
				if compacted {
					c.wantError(ErrCompacted, "prepared before the log begins")
				} else if got := c.want(second, 1).Changes[0]; got.Kind != Delete {
					f.t.Errorf("a transaction that was prepared before a flush has kind %d", got.Kind)
				}
				f.log.compact(1)
			}
		})
	}
}

func TestReadersTakeTurns(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		f.set("a", pageSize)
		f.set("a", pageSize)
		for range 2 * maxReaders {
			f.watch(Request{Resume: true}).want(0, 0) // stalls in the middle of its catch-up
		}
		disk := make(chan struct{})
		f.log.onRead = func() error { <-disk; return nil }
		var watchers sync.WaitGroup
		for range 3 * maxReaders {
			watchers.Go(func() {
				for e, err := range f.Watch(f.t.Context(), Request{Resume: true}) {
					if err != nil {
						f.t.Error(err)
					} else if e.Position == 2 {
						return
					}
				}
			})
		}
		if synctest.Wait(); f.log.reading.Load() != maxReaders {
			f.t.Errorf("%d watchers are reading", f.log.reading.Load())
		}
		close(disk)
		watchers.Wait()
	})
}

func TestQuietWatcherFollowsAGrowingLog(t *testing.T) {
	withHub(t, 1<<20, func(f *fixture) {
		f.config.ReportBytes = 10_000
		c, began := f.follow("quiet"), time.Now()
		f.set("other", 6000)
		c.want(f.set("other", 6000), 0)
		send := store.Request{Op: store.Coordinate, Lock: new(store.Coordination)}
		send.Lock.Request = lock.Request{Op: lock.Send, Names: []string{"box"}, Body: make([]byte, 12_000)}
		c.want(f.execute(send), 0)
		if waited := time.Since(began); waited != reportPause {
			t.Errorf("two progress events took %v", waited)
		}
	})
}
