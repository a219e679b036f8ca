package server

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

// ask queues a claim for 1 MiB.
func ask(b *Buffers, proven uint8) *claim {
	c := &claim{wake: func() {}}
	b.enqueue(c, demand{need: mib, proven: proven})
	return c
}

// hold collects the grant of c, which then stalls.
func hold(t *testing.T, b *Buffers, c *claim) *claim {
	t.Helper()
	if !c.granted.Swap(false) {
		t.Fatal("the claim was not granted")
	}
	b.report(c, usage{held: mib, stall: stallRequest}, false)
	return c
}

func leave(b *Buffers, claims ...*claim) {
	for _, c := range claims {
		b.refund(c.held)
		b.withdraw(c, !c.revoked.Load())
	}
}

// exhausted runs test on a fake clock, with a budget that four stalled holders have used up. The
// first has stalled longest, and the last has the overdraft.
func exhausted(t *testing.T, test func(t *testing.T, b *Buffers, holders []*claim)) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBuffers(4 * mib)
		var holders []*claim
		for range 4 {
			holders = append(holders, hold(t, b, ask(b, 0)))
			time.Sleep(time.Millisecond)
		}
		test(t, b, holders)
	})
}

func revokedAfter(d time.Duration, claims []*claim) (indexes []int) {
	time.Sleep(d)
	synctest.Wait()
	for i, c := range claims {
		if c.revoked.Load() {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func TestReclaimsLongestStalled(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Buffers, holders []*claim) {
		b.report(holders[0], holders[0].usage, true)
		if got := revokedAfter(time.Minute, holders); got != nil {
			t.Errorf("revoked %v without pressure", got)
		}
		waiter := ask(b, 0)
		if got := revokedAfter(stallGrace, holders); !slices.Equal(got, []int{1, 2}) || waiter.granted.Load() {
			t.Errorf("revoked %v, want [1 2]", got)
		}
		leave(b, holders[1], holders[2])
		hold(t, b, waiter)
	})
}

func TestProgressIsNotReclaimed(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Buffers, holders []*claim) {
		ask(b, 0)
		b.report(holders[0], usage{held: mib}, false) // it waits for the disk
		for range 10 {
			if got := revokedAfter(stallGrace*9/10, holders); got != nil {
				t.Fatalf("revoked %v", got)
			}
			for _, c := range holders[1:] {
				b.report(c, c.usage, true)
			}
		}
	})
}

func TestGrantOrder(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Buffers, holders []*claim) {
		var waiters []*claim
		for i := range 100 {
			waiters = append(waiters, ask(b, map[int]uint8{20: 1, 50: 2, 70: 2}[i]))
		}
		leave(b, holders[1:]...)
		for i, c := range waiters {
			if want := i == 0 || i == 50 || i == 99; c.granted.Load() != want {
				t.Errorf("waiter %d: granted is %t", i, !want)
			}
		}
		leave(b, append(waiters, holders[0])...)
		if n := b.lent.Load(); n != 0 || b.contended() {
			t.Errorf("%d bytes are charged after all have left", n)
		}
	})
}

func TestWaitingHoldersDoNotDeadlock(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Buffers, holders []*claim) {
		for _, c := range holders {
			b.enqueue(c, demand{need: 3 * mib, held: mib})
		}
		for range holders {
			i := slices.IndexFunc(holders, func(c *claim) bool { return c.granted.Load() })
			if i < 0 || b.lent.Load() > 2*b.Limit() {
				t.Fatalf("holder %d runs, with %d bytes charged", i, b.lent.Load())
			}
			leave(b, holders[i])
		}
	})
}

// A backlog of stalled clients is cleared much faster than one stallGrace each, but a backlog of
// slow ones keeps the full grace period.
func TestBacklog(t *testing.T) {
	for _, slow := range []bool{false, true} {
		exhausted(t, func(t *testing.T, b *Buffers, claims []*claim) {
			for range 200 {
				claims = append(claims, ask(b, 0))
			}
			start, revoked := time.Now(), 0
			for b.contended() {
				time.Sleep(busyInterval)
				synctest.Wait()
				claims = slices.DeleteFunc(claims, func(c *claim) bool {
					if c.granted.Load() {
						hold(t, b, c)
					}
					if c.revoked.Load() {
						revoked++
					} else if !slow || c.arrival <= 4 || c.held == 0 || time.Since(c.since) < stallGrace/2 {
						return false
					}
					leave(b, c)
					return true
				})
			}
			if took := time.Since(start); slow && revoked != 4 || !slow && took > 12*stallGrace {
				t.Errorf("slow=%t: %d revoked in %v", slow, revoked, took)
			}
		})
	}
}

// Healthy requests that pass a backlog of stalled clients do not keep it from being cleared quickly.
func TestBacklogBesideNewcomers(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Buffers, holders []*claim) {
		for _, c := range holders[:3] {
			b.report(c, usage{held: mib}, false) // not stalled: only the overdraft changes hands
		}
		claims := slices.Clone(holders[3:])
		for range 200 {
			claims = append(claims, ask(b, 0))
		}
		healthy, revoked := ask(b, 0), 0
		for start := time.Now(); time.Since(start) < 8*stallGrace; time.Sleep(5 * busyInterval) {
			synctest.Wait()
			claims = slices.DeleteFunc(claims, func(c *claim) bool {
				if c.granted.Load() {
					hold(t, b, c)
				}
				if !c.revoked.Load() {
					return false
				}
				revoked++
				leave(b, c)
				return true
			})
			for healthy.granted.Load() {
				done := hold(t, b, healthy)
				healthy = ask(b, 0)
				leave(b, done)
			}
		}
		if revoked < 20 {
			t.Errorf("%d stalled clients were revoked in 8 grace periods, want at least 20", revoked)
		}
	})
}

// A healthy waiter behind a stalled backlog is served although newer clients keep arriving.
func TestNewcomersDoNotStarveWaiter(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Buffers, holders []*claim) {
		var stalled, healthy []*claim
		for range 1000 {
			stalled = append(stalled, ask(b, 0))
		}
		for range 10 {
			healthy = append(healthy, ask(b, 0))
		}
		for _, c := range holders[:3] {
			b.report(c, usage{held: mib}, false) // not stalled: only the overdraft changes hands
		}
		stalled = append(stalled, holders[3])
		served := make([]int, len(healthy))
		for slices.Min(served) < 3 {
			if len(stalled) < 700 {
				t.Fatalf("the healthy clients were served %v times while 300 stalled ones were", served)
			}
			time.Sleep(busyInterval)
			synctest.Wait()
			stalled = slices.DeleteFunc(stalled, func(c *claim) bool {
				if c.granted.Load() {
					hold(t, b, c)
				}
				revoked := c.revoked.Load()
				if revoked {
					leave(b, c)
				}
				return revoked
			})
			for i, c := range healthy {
				if c.granted.Load() {
					healthy[i] = ask(b, 0)
					leave(b, hold(t, b, c))
					served[i]++
				}
			}
		}
	})
}

func TestDripIsNoProgress(t *testing.T) {
	for perStep, want := range map[int]bool{1: true, 4 << 10: false} {
		synctest.Test(t, func(t *testing.T) {
			s := newTestSession(newSlowLog())
			defer s.Close()
			s.parser.MaxItemSize = mib
			drive(s, "set k 0 0 250000\r\n"+string(make([]byte, 140_000)))
			s.env.Buffers.SetLimit(1)
			for range 20 {
				drive(s, string(make([]byte, perStep)))
				s.report(true)
				time.Sleep(stallGrace / 10)
			}
			if synctest.Wait(); s.mustRelease() != want {
				t.Errorf("at %d bytes per step, reclaimed is %t", perStep, !want)
			}
		})
	}
}

func TestOverdraftEndsWithItsMemory(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Buffers, holders []*claim) {
		waiter := ask(b, 0)
		b.refund(mib)
		b.report(holders[3], usage{stall: stallReply}, true) // it only streams now
		hold(t, b, waiter)
	})
}

func TestReadersKeepTheirShare(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Buffers, holders []*claim) {
		for _, c := range holders[:3] {
			b.report(c, usage{held: mib, stall: stallReply}, false)
		}
		for range 10 {
			ask(b, 0)
		}
		if got := revokedAfter(readerGrace/2, holders); !slices.Equal(got, []int{0, 3}) {
			t.Errorf("revoked %v, want [0 3]", got)
		}
		if got := revokedAfter(readerGrace, holders); len(got) != 4 {
			t.Errorf("revoked %v, want all", got)
		}
	})
}

func TestRetainedValuesBlockNobody(t *testing.T) {
	s := newTestSession(newSlowLog())
	b := s.env.Buffers
	b.Retain(2 * b.Limit())
	c := ask(b, 0)
	leave(b, hold(t, b, c))
	if !s.acquire(4<<10) || s.mayStream(minStream) {
		t.Error("want small requests admitted, and no new stream")
	}
}
