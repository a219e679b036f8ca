package admission

import (
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// stalledSince returns when c last made progress.
func stalledSince(b *Budget, c *Claim) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return c.since
}

func TestWaitForMemoryIsNoStall(t *testing.T) {
	t.Parallel()
	allowance, budget := NewBudget(1<<30), NewBudget(1<<20)
	m := NewMeter(allowance, new(Place), func() {})
	defer m.Close()
	m.Admit(1 << 20)
	a := &Account{Budget: budget, Counters: new(Counters), Meter: m}
	if !a.Reserve(t.Context(), nil, 1<<20) {
		t.Fatal("the overdraft was refused")
	}
	a.Release()
	testutil.Eventually(t, "the Meter has reported", func() bool { return !stalledSince(allowance, &m.claim).IsZero() })

	budget.Force(2 << 20)
	granted := make(chan bool)
	go func() { granted <- a.Reserve(t.Context(), nil, 1<<20) }()
	began := stalledSince(allowance, &m.claim)
	testutil.Eventually(t, "the wait counts as progress", func() bool { return stalledSince(allowance, &m.claim).After(began) })
	budget.Refund(2 << 20)
	if !<-granted {
		t.Error("the memory was refused")
	}
	a.Release()
}

func TestPausedUploadKeepsItsMemory(t *testing.T) {
	t.Parallel()
	budget, m := NewBudget(1<<20), NewMeter(NewBudget(0), new(Place), func() {})
	c := &Claim{Wake: func() {}, meter: m}
	budget.Force(2 << 20)
	m.paused.Store(true)
	budget.Report(c, Usage{Held: 2 << 20, Stall: StallRequest}, true)
	defer budget.Withdraw(c, false)
	if budget.reclaim(time.Now().Add(time.Hour)); c.Revoked() {
		t.Error("an upload that the server does not read was reclaimed")
	}
	m.paused.Store(false)
	if budget.reclaim(time.Now().Add(2 * time.Hour)); !c.Revoked() {
		t.Error("a stalled upload was not reclaimed")
	}
}

// Otherwise the connections that are read could never finish their uploads and release the allowance.
func TestPausedConnectionReturnsItsGrant(t *testing.T) {
	t.Parallel()
	allowance, budget := NewBudget(0), NewBudget(4<<20)
	m := NewMeter(allowance, new(Place), func() {})
	defer m.Close()
	go m.Admit(freeLoad + 1)
	testutil.Eventually(t, "the connection is paused", m.isPaused)

	budget.Force(8 << 20)
	a, granted := &Account{Budget: budget, Counters: new(Counters), Meter: m}, make(chan bool)
	go func() { granted <- a.Reserve(t.Context(), nil, 1<<20) }()
	testutil.Eventually(t, "the call waits", budget.Contended)
	budget.Refund(8 << 20)
	testutil.Eventually(t, "it returns its grant", func() bool { return !budget.Contended() && budget.Used() == 0 })

	allowance.SetLimit(1 << 20)
	if !<-granted || budget.Used() != 1<<20 {
		t.Errorf("the call holds %d bytes after the pause", budget.Used())
	}
	a.Release()
}
