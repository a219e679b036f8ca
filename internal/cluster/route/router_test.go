package route

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/config"
	"weensydb/internal/backend/watch"
	"weensydb/internal/engine"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// The tests run in a bubble, whose clock advances only when all goroutines are blocked.

const timeout = time.Second

// A testLog completes every round at once.
type testLog struct {
	engine.Log
	*store.Counter
}

func (l testLog) Reserve(size, inserts int) (store.Reservation, store.Status) {
	return l.Counter.Reserve(size, inserts)
}
func (l testLog) Release(r store.Reservation)                            { l.Counter.Release(r) }
func (l testLog) NextID(r store.Reservation) (uint64, store.Reservation) { return l.Counter.NextID(r) }
func (l testLog) Append(r store.Reservation, record *store.Record) uint64 {
	return l.Counter.Append(r, record)
}
func (l testLog) Pledge(size int) (store.Reservation, store.Status) { return l.Counter.Pledge(size) }
func (l testLog) Redeem(r store.Reservation)                        { l.Counter.Redeem(r) }
func (testLog) Barrier(uint64) uint64                               { return 2 }
func (testLog) Stable() uint64                                      { return 2 }
func (testLog) WhenStable(_ uint64, wake func())                    { wake() }
func (testLog) Lazy() bool                                          { return false }
func (testLog) Identity() uint64                                    { return 1 }
func (testLog) Failed() <-chan struct{}                             { return nil }

// A rig is a leader, node 1, and a follower with a wire between them.
type rig struct {
	t                *testing.T
	leader, follower *Router
	engine           *engine.Engine
	logs             bytes.Buffer
	foreign          bool // see makeForeign

	cut  atomic.Bool  // the wire holds back all bytes
	rate atomic.Int64 // bytes a second, if not 0

	blackouts atomic.Int64 // each makes the existing connections lose all bytes, and their ends, for good
}

func run(t *testing.T, adjust func(*Config), test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r, began := &rig{t: t}, time.Now()
		c := Config{
			Node: 1, Timeout: timeout, MaxItemSize: 1 << 20, Limit: 1 << 20, Clock: time.Now, Logger: slog.New(slog.NewTextHandler(&r.logs, nil)),
			Commit: func() uint64 { return 1 }, Term: func() uint64 { return 1 },
			Entries: func(uint64) []Entry { return nil }, Force: func() {}, Dial: r.dial,
		}
		c.Budget = admission.NewBudget(16 << 20)
		c.Events = watch.NewCache(c.Budget)
		r.engine = engine.New(engine.Config{Resolved: config.Settings{
			Memory: 64 << 20, MaxItemSize: 4 << 20, RequestTimeout: time.Minute, Logger: slog.New(slog.DiscardHandler),
			Now: time.Now, Elapsed: func() time.Duration { return time.Since(began) },
		}.Resolve(), Replicated: true}, testLog{Counter: store.NewCounter(0)})
		r.engine.Start(0)
		follower := c
		if follower.Node = 2; adjust != nil {
			adjust(&c)
		}
		r.leader, r.follower = New(c), New(follower)
		r.leader.Lead(1, r.engine, plainReader{r.engine}, nil)
		r.follower.SetWait(5 * timeout)
		r.follower.SetLeader(1, 1)
		synctest.Wait()
		defer func() {
			r.cut.Store(false)
			r.leader.Depose()
			r.leader.Resign()
			r.follower.Close()
			r.leader.Close()
			r.engine.Stop()
			r.engine.Free()
			time.Sleep(time.Minute) // for the wire
		}()
		test(r)
	})
}

func (r *rig) dial(context.Context, uint64) (net.Conn, error) {
	here, a := net.Pipe()
	b, there := net.Pipe()
	go r.carry(a, b, r.blackouts.Load())
	go r.carry(b, a, r.blackouts.Load())
	if r.foreign {
		r.leader.AcceptForeign(there)
	} else {
		r.leader.Accept(there)
	}
	return here, nil
}

func (r *rig) carry(from, to net.Conn, blackouts int64) {
	for b := make([]byte, 16<<10); ; {
		n, err := from.Read(b)
		if r.blackouts.Load() != blackouts {
			io.Copy(io.Discard, from)
			return
		}
		for r.cut.Load() {
			time.Sleep(timeout / 10)
		}
		if rate := r.rate.Load(); rate > 0 {
			time.Sleep(time.Second * time.Duration(n) / time.Duration(rate))
		}
		if _, failed := to.Write(b[:n]); err != nil || failed != nil {
			to.Close()
			return
		}
	}
}

// start sends req through the follower, and returns the function that waits for its call.
func (r *rig) start(req store.Request) func() *backend.Call {
	c := &backend.Call{Request: req}
	var done sync.WaitGroup
	done.Go(func() {
		host := backend.Host{Backend: r.follower, Callers: backend.NewCallers(nil)}
		host.Do(context.Background(), context.Background(), c)
	})
	synctest.Wait()
	return func() *backend.Call { done.Wait(); return c }
}

func (r *rig) want(status store.Status, c *backend.Call) *backend.Call {
	r.t.Helper()
	if c.Result.Status != status {
		r.t.Errorf("request %d on %q has status %d, want %d", c.Request.Op, c.Request.Key, c.Result.Status, status)
	}
	return c
}

// A plainReader accepts every witness.
type plainReader struct{ *engine.Engine }

func (plainReader) Prove(witness uint64) backend.Proof {
	if witness == 0 {
		return backend.Unproven
	}
	return backend.ByWitness
}

func (r plainReader) Read(_ backend.Proof, req *store.Request, res *store.Result) bool {
	r.Execute(req, res, nil)
	return !res.Status.Again()
}

func (r *rig) direct(req store.Request) (res store.Result) {
	r.engine.Execute(&req, &res, nil)
	return res
}

func set(key string, size int) store.Request {
	return store.Request{Op: store.Set, Key: []byte(key), Value: bytes.Repeat([]byte("v"), size)}
}

func get(key string) store.Request { return store.Request{Op: store.Get, Key: []byte(key)} }

func TestTTLCountsOnTheLeader(t *testing.T) {
	run(t, nil, func(r *rig) {
		req := set("k", 1)
		req.Expiry = r.follower.Now() + 7000
		if c := r.want(store.OK, r.start(req)()); c.Result.Item.Expiry != r.engine.Now()+7000 {
			r.t.Errorf("the item expires at %d, and it is %d", c.Result.Item.Expiry, r.engine.Now())
		}
	})
}

func TestLargeMessagesDelayNeitherHeartbeatsNorOthers(t *testing.T) {
	run(t, nil, func(r *rig) {
		r.rate.Store(1 << 20)
		for _, large := range []store.Request{set("large", 3<<20), get("large")} {
			began, result := time.Now(), r.start(large)
			time.Sleep(timeout / 2)
			r.want(store.NotFound, r.start(get("small"))())
			if took := time.Since(began); took > timeout {
				r.t.Errorf("a small request ended after %v", took)
			}
			if c := r.want(store.OK, result()); c.Result.ValueLen != 3<<20 || c.Ticket.Delayed {
				r.t.Errorf("%d bytes; the channel was lost: %t", c.Result.ValueLen, c.Ticket.Delayed)
			}
		}
	})
}

func TestSilentPartition(t *testing.T) {
	run(t, nil, func(r *rig) {
		waiter := r.start(backend.Coordinate(lock.Request{Op: lock.Receive, Names: []string{"box"}, Wait: 1 << 30}))
		r.cut.Store(true)
		began, write, read := time.Now(), r.start(set("k", 1)), r.start(get("k"))
		r.want(backend.Unsettled, write())
		r.want(backend.Unsettled, waiter())
		r.want(backend.NoLeader, read())
		if took := time.Since(began); took < 2*timeout || r.follower.NotReady(1) == "" || r.engine.Stats().Locks.Waiters != 0 {
			r.t.Errorf("after %v: readiness %q, %d waiters", took, r.follower.NotReady(1), r.engine.Stats().Locks.Waiters)
		}
		r.cut.Store(false)
		time.Sleep(3 * timeout)
		r.want(store.NotFound, r.start(get("k"))())
	})
}

func TestWaiterOutlastsATransfer(t *testing.T) {
	run(t, nil, func(r *rig) {
		ask := lock.Request{Op: lock.Lock, Names: []string{"l"}, TTL: 9000}
		r.want(store.OK, r.start(backend.Coordinate(ask))())
		ask.Wait = 20_000
		began, granted := time.Now(), r.start(backend.Coordinate(ask))
		ask.Wait = 8000
		late := r.start(backend.Coordinate(ask))
		time.Sleep(6 * time.Second)
		r.leader.Resign()
		r.leader.Lead(2, r.engine, plainReader{r.engine}, nil)
		r.follower.SetLeader(1, 2)
		if a := late().Request.Lock.Answer; a.Status != lock.Busy || time.Since(began).Round(time.Second) != 8*time.Second {
			r.t.Errorf("a wait of 8 s ended after %v with %+v", time.Since(began), a)
		}
		if a := granted().Request.Lock.Answer; a.Status != lock.OK || a.Waited < 8900 || a.Waited > time.Since(began).Milliseconds() {
			r.t.Errorf("after %v: %+v", time.Since(began), a)
		}
	})
}

func TestWaitersForAKeyDoNotCrowdOutOthers(t *testing.T) {
	run(t, nil, func(r *rig) {
		r.direct(set("other", 100<<10))
		r.direct(store.Request{Op: store.Transact, Tx: &store.Transaction{Name: "t", Requests: []store.Request{set("p", 1)}, Outcomes: make([]store.Outcome, 1)}})
		first, second := r.start(set("p", 1<<20)), r.start(set("p", 1<<20))
		began := time.Now()
		r.want(store.TimedOut, r.start(set("p", 1<<20))())
		r.want(store.OK, r.start(get("other"))())
		r.want(store.OK, r.start(store.Request{Op: store.Commit, Key: []byte("t")})())
		r.want(store.OK, first())
		if r.want(store.OK, second()); time.Since(began) > timeout {
			r.t.Errorf("it took %v", time.Since(began))
		}
	})
}

func TestUnguardedNodeIsRefused(t *testing.T) {
	for flag, guard := range map[string]func(*Config){"--auth-file": func(c *Config) { c.Users = true }, "--tls-client-ca": func(c *Config) { c.ClientCA = true }} {
		run(t, guard, func(r *rig) {
			r.want(backend.NoLeader, r.start(set("k", 1))())
			if reason := r.follower.NotReady(1); !strings.Contains(reason, flag) || strings.Count(r.logs.String(), flag) != 1 {
				r.t.Errorf("the reason is %q, and the log is\n%s", reason, &r.logs)
			}
		})
	}
}

// A member that misbehaves loses its channel, and the others are served.
func TestBadPeers(t *testing.T) {
	frame := func(what int, b []byte) []byte { return appendFrame(nil, what, b, nil) }
	hello := frame(wholeFrame, append(appendMessage(nil, helloKind, 0), 2, 0, 0))
	for name, send := range map[string]func(net.Conn){
		"silent":   func(net.Conn) {},
		"no hello": func(c net.Conn) { c.Write(frame(wholeFrame, appendMessage(nil, windowKind, 1))) },
		"no echo":  func(c net.Conn) { c.Write(hello) },
		"does not read": func(c net.Conn) {
			c.Write(hello)
			time.Sleep(2 * timeout)
		},
		"unknown kind":    func(c net.Conn) { c.Write(append(hello, frame(wholeFrame, []byte{99, 0})...)) },
		"malformed call":  func(c net.Conn) { c.Write(append(hello, frame(wholeFrame, []byte{byte(callKind), 1, 0, 200})...)) },
		"oversized frame": func(c net.Conn) { c.Write(binary.BigEndian.AppendUint32(hello, frameSize+1)) },
		"oversized message": func(c net.Conn) {
			part := frame(partFrame, make([]byte, frameSize))
			for _, err := c.Write(hello); err == nil; {
				_, err = c.Write(part)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, nil, func(r *rig) {
				for _, accept := range []func(net.Conn){r.leader.Accept, r.leader.AcceptForeign} {
					here, there := net.Pipe()
					accept(there)
					here.SetDeadline(time.Now().Add(2 * openTimeout))
					send(here)
					if _, err := io.Copy(io.Discard, here); err != nil {
						r.t.Errorf("the connection stayed open: %v", err)
					}
				}
				r.want(store.OK, r.start(set("k", 1))())
			})
		})
	}
}

// nullLink discards messages.
type nullLink struct{}

func (nullLink) Send(_, _ []byte) {}
func (nullLink) Urgent([]byte)    {}
func (nullLink) Backlog() int     { return 0 }
func (nullLink) Close([]byte)     {}

// No window makes a leader panic.
func FuzzWindow(f *testing.F) {
	for _, req := range append(requests(), set("k", 3), get("k")) {
		var c backend.Codec
		(&head{allowance: 100, effects: true}).code(&c)
		c.Request(&req)
		f.Add(c.Data)
	}
	e := engine.New(engine.Config{Resolved: config.Settings{
		Memory: 64 << 20, MaxItemSize: 1 << 20, Logger: slog.New(slog.DiscardHandler), Now: time.Now, Elapsed: func() time.Duration { return 0 },
	}.Resolve()}, testLog{Counter: store.NewCounter(0)})
	defer e.Free()
	f.Fuzz(func(_ *testing.T, window []byte) {
		l := NewLeader(LeaderConfig{
			Reader: plainReader{e},
			Engine: e, Completed: e.Stable, Force: func() {}, NextID: func() ID { return ID{} }, Now: func() time.Duration { return 0 }, Wake: func() {}, Limit: 1 << 20,
		})
		l.Open(nullLink{}, Hello{}, 0).Receive(append(appendMessage(nil, windowKind, 1), window...))
		l.Close()
		l.Advance()
	})
}
