//go:build integration

package simulated

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil/clustertest"
)

// A proxy can stop forwarding on its connections, and keeps them open.
type proxy struct {
	addr     string
	accepted atomic.Int64
	frozen   atomic.Int64 // the connections up to this number forward nothing
	refusing atomic.Bool  // it closes new connections
	stalling atomic.Bool  // it ignores new connections
}

func (p *proxy) freeze() { p.frozen.Store(p.accepted.Load()) }

func (s script) startProxy(m *clustertest.Member) *proxy {
	process := s.Net.NewHost().Start()
	s.t.Cleanup(process.Kill)
	listener, err := process.Listen("proxy:11211")
	must(s.t, err)
	p := &proxy{addr: listener.Addr().String()}
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(near, process, m.Config.Memcache[0], p.accepted.Add(1))
		}
	}()
	return p
}

func (p *proxy) serve(near net.Conn, sockets network.Network, server string, number int64) {
	if p.stalling.Load() {
		return
	}
	if p.refusing.Load() {
		near.Close()
		return
	}
	far, err := sockets.Dial(context.Background(), server)
	if err != nil {
		near.Close()
		return
	}
	go p.forward(far, near, number)
	p.forward(near, far, number)
}

func (p *proxy) forward(from io.Reader, to net.Conn, number int64) {
	for buffer := make([]byte, 1024); ; {
		n, err := from.Read(buffer)
		if number <= p.frozen.Load() {
			return
		}
		to.Write(buffer[:n])
		if err != nil {
			to.(interface{ CloseWrite() error }).CloseWrite()
			return
		}
	}
}

const waiterTimeout = 5 * time.Second

func (s script) openWaiter(addr string) *client.Client {
	db, err := client.Open(client.Config{Addr: addr, Conns: 1, Timeout: waiterTimeout})
	must(s.t, err)
	s.t.Cleanup(func() { db.Close() })
	return db
}

// unlimitedWaits wait for the lock or the mailbox "x", and then need a shared connection.
var unlimitedWaits = map[string]func(context.Context, *client.Client) error{
	"lock": func(ctx context.Context, db *client.Client) error {
		grant, err := db.Mutex("x").Lock(ctx)
		if err != nil {
			return err
		}
		return grant.Unlock(ctx)
	},
	"elect": func(ctx context.Context, db *client.Client) error {
		grant, err := db.Election("x").Campaign(ctx, nil)
		if err != nil {
			return err
		}
		return grant.Unlock(ctx)
	},
	"take": func(ctx context.Context, db *client.Client) error {
		box := db.Mailbox("x")
		box.Lease = 20 * time.Second
		message, err := box.Take(ctx)
		if err != nil {
			return err
		}
		return message.Ack(ctx)
	},
	"receive": func(ctx context.Context, db *client.Client) error {
		_, err := db.Mailbox("x").Receive(ctx)
		return err
	},
}

// startWait returns a function that waits up to a minute for the result.
func (s script) startWait(wait func(context.Context) error) (result func() error) {
	done := make(chan error, 1)
	go func() { done <- wait(s.t.Context()) }()
	time.Sleep(time.Second)
	return func() error {
		s.t.Helper()
		select {
		case err := <-done:
			return err
		case <-time.After(time.Minute):
			s.t.Fatal("the wait hangs")
			return nil
		}
	}
}

// block holds the lock "x". release releases it, and sends a message.
func (s script) block(db *client.Client) (release func()) {
	grant, err := db.Mutex("x").Lock(s.t.Context())
	must(s.t, err)
	return func() {
		must(s.t, grant.Unlock(s.t.Context()))
		must(s.t, db.Mailbox("x").Send(s.t.Context(), []byte("job")))
	}
}

func TestDeadPath(t *testing.T) {
	t.Parallel()
	for name, wait := range unlimitedWaits {
		run := func(fault string, steps func(s script, p *proxy, release func(), result func() error)) {
			runScript(t, name+" "+fault, func(s script) {
				s.Start(1)
				p := s.startProxy(s.Leader())
				release := s.block(s.openWaiter(s.Leader().Config.Memcache[0]))
				db := s.openWaiter(p.addr)
				steps(s, p, release, s.startWait(func(ctx context.Context) error { return wait(ctx, db) }))
			})
		}
		for _, delay := range []time.Duration{0, 12 * time.Second, 40 * time.Second} {
			run(fmt.Sprint("recovers after ", delay), func(s script, p *proxy, release func(), result func() error) {
				p.freeze()
				time.Sleep(delay)
				release()
				must(s.t, result())
			})
		}
		run("with a dead shared connection", func(s script, p *proxy, release func(), result func() error) {
			p.frozen.Store(1)
			time.Sleep(3 * handshake.RepeatWait)
			release()
			must(s.t, result())
		})
		run("without new connections", func(s script, p *proxy, release func(), result func() error) {
			p.refusing.Store(true)
			time.Sleep(3 * handshake.RepeatWait)
			p.stalling.Store(true)
			time.Sleep(3 * handshake.RepeatWait)
			release()
			must(s.t, result())
		})
		run("fails if new connections are refused", func(s script, p *proxy, _ func(), result func() error) {
			p.freeze()
			p.refusing.Store(true)
			if err := result(); !errors.Is(err, client.ErrUnknownOutcome) {
				s.t.Errorf("got %v", err)
			}
		})
		run("fails without any path", func(s script, p *proxy, _ func(), result func() error) {
			p.frozen.Store(1 << 62)
			if err := result(); !errors.Is(err, client.ErrUnknownOutcome) {
				s.t.Errorf("got %v", err)
			}
		})
	}
}

// checkOrder lets a client of each member wait for a lock, through several repetitions. meanwhile runs once all wait.
func (s script) checkOrder(members []*clustertest.Member, meanwhile func()) {
	ctx := s.t.Context()
	first, err := s.openWaiter(members[0].Config.Memcache[0]).Mutex("x").Lock(ctx)
	must(s.t, err)
	fences := make([]uint64, len(members))
	var waiters sync.WaitGroup
	for i, m := range members {
		mutex := s.openWaiter(m.Config.Memcache[0]).Mutex("x")
		waiters.Go(func() {
			grant, err := mutex.Lock(ctx)
			if err == nil {
				fences[i] = grant.Fence()
				err = grant.Unlock(ctx)
			}
			if err != nil {
				s.t.Errorf("waiter %d: %v", i, err)
			}
		})
		time.Sleep(4 * time.Second)
	}
	meanwhile()
	time.Sleep(3 * handshake.RepeatWait)
	must(s.t, first.Unlock(ctx))
	waiters.Wait()
	if !slices.IsSorted(fences) {
		s.t.Errorf("in order of arrival, the waiters got the tokens %v", fences)
	}
}

func TestRepeatedWaits(t *testing.T) {
	t.Parallel()
	runScript(t, "keep their order through followers and shards", func(s script) {
		s.StartSharded(2, 3)
		s.checkOrder(s.Members, func() {})
	})
	runScript(t, "outlast a full database", func(s script) {
		s.Start(1)
		m, ctx := s.Leader(), s.t.Context()
		db := s.openWaiter(m.Config.Memcache[0])
		taken := s.startWait(func(ctx context.Context) error { return unlimitedWaits["take"](ctx, db) })
		s.checkOrder([]*clustertest.Member{m, m, m}, func() {
			for size := 500_000; size > 0; size /= 10 {
				var err error
				for i := 0; err == nil; i++ {
					err = db.Mailbox(fmt.Sprint("filler", size, "/", i)).Send(ctx, []byte(strings.Repeat("x", size)))
				}
				if !errors.Is(err, client.ErrNoMemory) {
					s.t.Fatal(err)
				}
			}
		})
		s.ask(m, "purge mailboxes prefix filler\nsend x 3\njob\n", "SENT", 1)
		must(s.t, taken())
	})
	runScript(t, "end with a known outcome", func(s script) {
		s.Start(1)
		db := s.openWaiter(s.Leader().Config.Memcache[0])
		s.block(db)
		for name, wait := range unlimitedWaits {
			for late := range time.Duration(20) { // around a repetition
				ctx, cancel := context.WithTimeout(s.t.Context(), handshake.RepeatWait+late*500*time.Microsecond)
				err := wait(ctx, db)
				cancel()
				if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrUnknownOutcome) {
					s.t.Errorf("%s: %v", name, err)
				}
			}
		}
	})
}
