package server

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/wire"
)

// wantCharged fails unless the account holds so many bytes, and the budget so many more.
func wantCharged(t *testing.T, a *account, held, others int64) {
	t.Helper()
	var sum int64
	for _, n := range a.held {
		sum += n
	}
	used := a.buffers.Used()
	if sum != held || a.total != held || used != held+others {
		t.Fatalf("the holders have %d bytes, the total is %d, and the budget counts %d; want %d, and %d of others",
			sum, a.total, used, held, others)
	}
}

func TestAccountFollowsItsHolders(t *testing.T) {
	a := &account{buffers: admission.NewBudget(mib)}
	a.acquire(heldActivity, 5000)
	a.acquireOptional(heldChain, 3000)
	wantCharged(t, a, 8000, 0)
	a.set(heldActivity, 1000)
	a.move(heldChain, heldResults, 500)
	wantCharged(t, a, 4000, 0)
	a.release(heldChain)
	a.release(heldChain)
	wantCharged(t, a, 1500, 0)
	a.releaseAll()
	a.releaseAll()
	wantCharged(t, a, 0, 0)
}

func TestAccountChargesBuffers(t *testing.T) {
	for name, get := range map[string]func(*account, holder, int) []byte{
		"acquireBuffer": (*account).acquireBuffer,
		"tryBuffer":     (*account).tryBuffer,
		"lend":          (*account).lend,
		"force":         (*account).force,
	} {
		t.Run(name, func(t *testing.T) {
			a := &account{buffers: admission.NewBudget(mib)}
			for size, cost := range map[int]int64{1: 0, smallBuffer: 0, 5000: 8192 - smallBuffer} {
				buf := get(a, heldInput, size)
				wantCharged(t, a, cost, 0)
				a.disown(heldInput, buf)
				wantCharged(t, a, 0, cost)
				a.adopt(heldOutput, buf)
				a.giveBack(heldOutput, buf)
				wantCharged(t, a, 0, 0)
			}
		})
	}
}

func TestAccountRecordsNothingThatIsRefused(t *testing.T) {
	const size = 8 << 10
	a := &account{buffers: admission.NewBudget(mib)}
	a.buffers.Force(mib)
	gotMemory := a.acquireOptional(heldChain, size) || a.acquire(heldBatch, size) || a.acquireUpTo(heldRequests, size)
	gotBuffer := a.lend(heldInput, size) != nil || a.tryBuffer(heldActivity, size) != nil
	if gotMemory || gotBuffer || a.acquireBuffer(heldQueue, size) != nil {
		t.Error("a full budget has granted memory")
	}
	wantCharged(t, a, 0, mib)
}

func TestAccountUsesItsGrantAndRefundsTheRest(t *testing.T) {
	a := &account{buffers: admission.NewBudget(mib)}
	if a.acquire(heldBatch, mib) || !a.enqueue(0, 0, func() {}) || !a.claim.Granted() {
		t.Fatal("want the request to wait, and to get the overdraft")
	}
	a.collectGrant()
	a.acquire(heldBatch, 1000)
	wantCharged(t, a, 1000, mib-1000)
	a.endTurn()
	a.dropClaim(true)
	wantCharged(t, a, 1000, 0)
}

func TestAccountLeavesChargeToTicket(t *testing.T) {
	a := &account{buffers: admission.NewBudget(mib)}
	first, second := backend.NewTicket(func() {}), backend.NewTicket(func() {})
	a.set(heldChain, 3000)
	a.releasePartAfter(heldChain, 1000, first)
	a.releaseAfter(heldChain, second)
	a.release(heldChain)
	a.releaseAll()
	wantCharged(t, a, 0, 3000)
	first.Complete()
	wantCharged(t, a, 0, 2000)
	second.Complete()
	wantCharged(t, a, 0, 0)
}

func TestCloseReleasesForgottenCharges(t *testing.T) {
	s := newTestSession(newSlowLog())
	for h := range holderCount {
		s.account.set(h, 1000)
	}
	s.ticket.Complete()
	s.Close()
	wantCharged(t, &s.account, 0, 0)
}

// Each conversation is closed after every step, on a single node and on a follower whose leader never answers.
func TestSessionsThatEndInAnyStateLeaveNoCharge(t *testing.T) {
	local, router := newFakeRouter(), newFakeRouter()
	set := "set k 0 0 40000\r\n" + strings.Repeat("v", 40_000) + "\r\n"
	for name, in := range map[string]string{
		"large values": set + "get k k k\r\n" + set,
		"pipeline":     strings.Repeat("get a b c\r\n", 3000),
		"transaction":  "begin\r\n" + set + strings.Repeat("get k\r\n", 40) + "commit\r\n",
		"long get":     "get" + strings.Repeat(" "+strings.Repeat("k", 200), 6000) + "\r\n",
		"pages":        strings.Repeat("list k values\r\n", 100),
		"listings":     "locks\r\nprepared\r\nlru_crawler metadump all\r\n",
	} {
		for steps := range 50 {
			single := &env{Config: testConfig(local.log)}
			single.MaxItemSize = routedItemSize
			single.Buffers.SetLimit(8 * mib)
			for _, e := range []*env{single, {Config: router.config(), router: router}} {
				s := newSession(wire.Memcache, e, func() {})
				for rest, left := in, steps; left > 0; left-- {
					n := copy(s.Room(), rest)
					s.Received(n)
					rest = rest[n:]
					s.Step()
					s.report(true)
					if err := checkHolders(s); err != nil {
						t.Fatalf("%s: %v", name, err)
					}
					if left > 1 {
						local.log.sync(math.MaxInt64)
						s.Sent(len(s.Output()))
					}
				}
				s.Close()
				router.failAll()
				if used := e.Buffers.Used(); used != 0 {
					t.Fatalf("%s, routed: %t: %d bytes stay charged after %d steps", name, e.router != nil, used, steps)
				}
			}
		}
	}
}

// checkHolders compares the account of s with what s has. Session.Close would hide a forgotten release.
func checkHolders(s *Session) error {
	want := s.account.held
	want[heldInput] = bufferCost(cap(s.in.buf))
	want[heldOldInput] = bufferCost(cap(s.routing.chain.oldInput))
	want[heldOutput] = bufferCost(cap(s.out.buf))
	want[heldQueue], want[heldChain], want[heldPages] = 0, 0, 0
	if s.tx != nil {
		want[heldQueue] = bufferCost(cap(s.tx.queue))
	}
	for _, w := range s.routing.chain.windows {
		want[heldChain] += w.results + w.requests
	}
	for _, p := range s.routing.pages {
		want[heldPages] += p.charge
	}
	for h, inUse := range map[holder]bool{
		heldStream:   s.out.streaming(),
		heldBatch:    s.tx != nil && s.tx.batch != nil,
		heldRequests: s.blocked == forResult,
		heldResults:  s.routing.window != nil,
		heldActivity: s.activity != nil,
	} {
		if !inUse {
			want[h] = 0
		}
	}
	if want != s.account.held {
		return fmt.Errorf("the holders have %v bytes, want %v", s.account.held, want)
	}
	return nil
}

// Only the account and the pool of a loop may change the budget, or Session.Close could not restore it.
func TestOnlyTheAccountCharges(t *testing.T) {
	owners := map[string]bool{"account.go": true, "buffer.go": true, "sessionpool.go": true}
	owners["kept.go"], owners["resend.go"] = true, true // their copies outlive the sessions
	charge := regexp.MustCompile(`\.(Take\w*|Force|Refund)\(|uffers\.Borrow\(|(allocate|free)Buffer\(`)
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		if owners[name] || strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if call := charge.Find(source); call != nil {
			t.Errorf("%s calls %s); use a method of account", name, call)
		}
	}
}
