package admission

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

// ask queues a claim for 1 MiB.
func ask(b *Budget, proven uint8) *Claim {
	c := &Claim{Wake: func() {}}
	b.Enqueue(c, Demand{Need: mib, Proven: proven})
	return c
}

// hold collects the grant of c, which then stalls.
func hold(t *testing.T, b *Budget, c *Claim) *Claim {
	t.Helper()
	if !c.granted.Swap(false) {
		t.Fatal("the claim was not granted")
	}
	b.Report(c, Usage{Held: mib, Stall: StallRequest}, false)
	return c
}

func leave(b *Budget, claims ...*Claim) {
	for _, c := range claims {
		b.Refund(c.Held)
		b.Withdraw(c, !c.revoked.Load())
	}
}

// exhausted runs test on a fake clock, with a budget that four stalled holders have used up. The
// first has stalled longest, and the last has the overdraft.
func exhausted(t *testing.T, test func(t *testing.T, b *Budget, holders []*Claim)) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(4 * mib)
		var holders []*Claim
		for range 4 {
			holders = append(holders, hold(t, b, ask(b, 0)))
			time.Sleep(time.Millisecond)
		}
		test(t, b, holders)
	})
}

func revokedAfter(d time.Duration, claims []*Claim) (indexes []int) {
	synctest.Sleep(d)
	for i, c := range claims {
		if c.revoked.Load() {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func TestReclaimsLongestStalled(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		b.Report(holders[0], holders[0].Usage, true)
		if got := revokedAfter(time.Minute, holders); got != nil {
			t.Errorf("revoked %v without pressure", got)
		}
		waiter := ask(b, 0)
		if got := revokedAfter(StallGrace, holders); !slices.Equal(got, []int{1, 2}) || waiter.granted.Load() {
			t.Errorf("revoked %v, want [1 2]", got)
		}
		leave(b, holders[1], holders[2])
		hold(t, b, waiter)
	})
}

func TestProgressIsNotReclaimed(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		ask(b, 0)
		b.Report(holders[0], Usage{Held: mib}, false) // it waits for the disk
		for range 10 {
			if got := revokedAfter(StallGrace*9/10, holders); got != nil {
				t.Fatalf("revoked %v", got)
			}
			for _, c := range holders[1:] {
				b.Report(c, c.Usage, true)
			}
		}
	})
}

// The optional buffers of an idle connection are revoked at once. That must not cost it a request that it then begins.
func TestRequestAfterIdleTimeHasWholeGrace(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		c := holders[:1]
		for _, other := range holders[1:] {
			b.Report(other, Usage{Held: mib}, false) // it waits for the disk
		}
		c[0].grace = minGrace // as after a backlog
		b.Report(c[0], Usage{Held: mib, Stall: StallIdle}, false)
		time.Sleep(time.Minute)
		ask(b, 0)
		if revokedAfter(quietInterval, c) == nil {
			t.Fatal("the idle connection keeps its buffers")
		}
		b.Report(c[0], Usage{Held: mib, Stall: StallRequest}, false)
		if revokedAfter(StallGrace*9/10, c) != nil {
			t.Error("the new request is revoked within its grace period")
		}
	})
}

func TestTimeInAQueueIsNoStall(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		c := holders[:1]
		b.Report(c[0], Usage{Held: mib, Stall: StallQueued}, false)
		time.Sleep(time.Minute)
		ask(b, 0)
		b.Report(c[0], Usage{Held: mib, Stall: StallReply}, false)
		if revokedAfter(StallGrace*9/10, c) != nil {
			t.Error("the reply is revoked within its grace period")
		}
	})
}

func TestGrantOrder(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		var waiters []*Claim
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
		if n := b.lent.Load(); n != 0 || b.Contended() {
			t.Errorf("%d bytes are charged after all have left", n)
		}
	})
}

func TestWaitingHoldersDoNotDeadlock(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		for _, c := range holders {
			b.Enqueue(c, Demand{Need: 3 * mib, Held: mib})
		}
		for range holders {
			i := slices.IndexFunc(holders, func(c *Claim) bool { return c.granted.Load() })
			if i < 0 || b.lent.Load() > 2*b.Limit() {
				t.Fatalf("holder %d runs, with %d bytes charged", i, b.lent.Load())
			}
			leave(b, holders[i])
		}
	})
}

// A backlog of stalled clients is cleared much faster than one StallGrace each, but a backlog of
// slow ones keeps the full grace period.
func TestBacklog(t *testing.T) {
	for _, slow := range []bool{false, true} {
		exhausted(t, func(t *testing.T, b *Budget, claims []*Claim) {
			for range 200 {
				claims = append(claims, ask(b, 0))
			}
			start, revoked := time.Now(), 0
			for b.Contended() {
				synctest.Sleep(busyInterval)
				claims = slices.DeleteFunc(claims, func(c *Claim) bool {
					if c.granted.Load() {
						hold(t, b, c)
					}
					if c.revoked.Load() {
						revoked++
					} else if !slow || c.arrival <= 4 || c.Held == 0 || time.Since(c.since) < StallGrace/2 {
						return false
					}
					leave(b, c)
					return true
				})
			}
			if took := time.Since(start); slow && revoked != 4 || !slow && took > 12*StallGrace {
				t.Errorf("slow=%t: %d revoked in %v", slow, revoked, took)
			}
		})
	}
}

// stallAll lets the claims stall that were granted, and returns those that were not revoked.
// The others leave.
func stallAll(t *testing.T, b *Budget, claims []*Claim) []*Claim {
	return slices.DeleteFunc(claims, func(c *Claim) bool {
		if c.granted.Load() {
			hold(t, b, c)
		}
		revoked := c.revoked.Load()
		if revoked {
			leave(b, c)
		}
		return revoked
	})
}

// Healthy requests that pass a backlog of stalled clients do not keep it from being cleared quickly.
func TestBacklogBesideNewcomers(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		for _, c := range holders[:3] {
			b.Report(c, Usage{Held: mib}, false) // not stalled: only the overdraft changes hands
		}
		claims := slices.Clone(holders[3:])
		for range 200 {
			claims = append(claims, ask(b, 0))
		}
		healthy, backlog := ask(b, 0), len(claims)
		for start := time.Now(); time.Since(start) < 8*StallGrace; time.Sleep(5 * busyInterval) {
			synctest.Wait()
			claims = stallAll(t, b, claims)
			for healthy.granted.Load() {
				done := hold(t, b, healthy)
				healthy = ask(b, 0)
				leave(b, done)
			}
		}
		if revoked := backlog - len(claims); revoked < 20 {
			t.Errorf("%d stalled clients were revoked in 8 grace periods, want at least 20", revoked)
		}
	})
}

// A healthy waiter behind a stalled backlog is served although newer clients keep arriving.
func TestNewcomersDoNotStarveWaiter(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		var stalled, healthy []*Claim
		for range 1000 {
			stalled = append(stalled, ask(b, 0))
		}
		for range 10 {
			healthy = append(healthy, ask(b, 0))
		}
		for _, c := range holders[:3] {
			b.Report(c, Usage{Held: mib}, false) // not stalled: only the overdraft changes hands
		}
		stalled = append(stalled, holders[3])
		served := make([]int, len(healthy))
		for slices.Min(served) < 3 {
			if len(stalled) < 700 {
				t.Fatalf("the healthy clients were served %v times while 300 stalled ones were", served)
			}
			synctest.Sleep(busyInterval)
			stalled = stallAll(t, b, stalled)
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

func TestOverdraftEndsWithItsMemory(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		waiter := ask(b, 0)
		b.Refund(mib)
		b.Report(holders[3], Usage{Stall: StallReply}, true) // it only streams now
		hold(t, b, waiter)
	})
}

func TestReadersKeepTheirShare(t *testing.T) {
	exhausted(t, func(t *testing.T, b *Budget, holders []*Claim) {
		for _, c := range holders[:3] {
			b.Report(c, Usage{Held: mib, Stall: StallReply}, false)
		}
		for range 10 {
			ask(b, 0)
		}
		if got := revokedAfter(ReaderGrace/2, holders); !slices.Equal(got, []int{0, 3}) {
			t.Errorf("revoked %v, want [0 3]", got)
		}
		if got := revokedAfter(ReaderGrace, holders); len(got) != 4 {
			t.Errorf("revoked %v, want all", got)
		}
	})
}

func TestRetainedValuesBlockNobody(t *testing.T) {
	b := NewBudget(4 * mib)
	b.Retain(2 * b.Limit())
	leave(b, hold(t, b, ask(b, 0)))
	if !b.TakeSmall(4<<10, 0) {
		t.Error("a small request was not admitted")
	}
}
