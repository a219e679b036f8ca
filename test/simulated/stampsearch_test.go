//go:build integration

package simulated

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/simnet"
)

// TestStamps keeps every outage below the clients' timeout. No operation may then fail, and each write must take
// effect once, in its order, and get its true reply.
func TestStamps(t *testing.T) {
	searchShapes(t, 9, func(r *proxyRun, _ uint64) {
		r.strict.Store(true)
		r.TrustAnyClock = r.rng.IntN(2) == 0
		r.LogLimit = pick[int64](r.rng, 32<<10, 0)
		r.startNodes(smallMemory)
		if r.rng.IntN(2) == 0 {
			r.cause(clocksApart, r.Members[0])
		}
		r.startSidecars()

		ledger := r.newLedger()
		r.withUsers(slices.Concat(ledger.users(), r.modelUsers(), r.goUsers(ledger)), 8, r.shards > 1)
		ledger.check()
		if r.rng.IntN(3) == 0 {
			r.withUsers([]stampUser{r.newHoarder()}, 3, false)
		}
		r.withUsers([]stampUser{r.newFlusher()}, 2, false)
		r.counts.add("virtual seconds", int(r.now().Seconds()))
	})
}

// A stampUser repeats a step until that fails.
type stampUser struct {
	name string
	step func(*rand.Rand) error
}

// maxCopyDelay is how long the network keeps a request whose connection has ended.
const maxCopyDelay = 2 * time.Second

// withUsers runs users during so many faults, and perhaps a move. It ends the test if one has failed.
func (r *proxyRun) withUsers(users []stampUser, faults int, move bool) {
	steps := make([]atomic.Int64, len(users))
	for i, u := range users {
		rng := fork(r.rng)
		defer r.during(func(ctx context.Context) { r.repeat(ctx, u, rng, &steps[i]) })()
	}
	moveBefore := r.rng.IntN(faults)
	for i := range faults {
		if move && i == moveBefore {
			r.cause(moveWithLostReplies, r.Members[0])
			r.awaitSteps(steps)
		}
		r.causeOneOf(pick(r.rng, proxyFaults, stampFaults, stampFaults))
		r.awaitSteps(steps)
	}
	time.Sleep(maxCopyDelay)
	r.awaitSteps(steps)
}

func (r *proxyRun) repeat(ctx context.Context, u stampUser, rng *rand.Rand, steps *atomic.Int64) {
	for ctx.Err() == nil {
		if err := u.step(rng); err != nil {
			r.note(u.name, "fails")
			r.t.Errorf("%v: %s: %v", r.now(), u.name, err)
			return
		}
		steps.Add(1)
		r.counts.add("steps: "+u.name, 1)
		if !r.busy() {
			chans.Sleep(ctx, upTo(rng, 2*thinkTime))
		}
	}
}

// awaitSteps waits until each user has ended a step, so that no request waits through two outages.
func (r *proxyRun) awaitSteps(steps []atomic.Int64) {
	before := make([]int64, len(steps))
	for i := range steps {
		before[i] = steps[i].Load()
	}
	for i := range steps {
		for steps[i].Load() == before[i] && !r.t.Failed() { // each step has a timeout
			time.Sleep(20 * time.Millisecond)
		}
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}

// stampFaults make the clients send copies of their writes.
var stampFaults = []proxyEvent{
	{"lost replies", 0, func(r *proxyRun, _ *clustertest.Member) {
		r.loseReplies(50 * time.Millisecond)
		r.sever(0)
	}},
	{"delayed duplicates", 0, func(r *proxyRun, _ *clustertest.Member) { r.delayRequests() }},
	{"crash before the replies", 0, func(r *proxyRun, m *clustertest.Member) {
		r.loseReplies(50 * time.Millisecond)
		pick(r.rng, m.Kill, m.PowerOff)()
		r.sever(0)
		r.linger()
		r.start(m)
	}},
	{"snapshot and crash of the shard before the replies", 0, func(r *proxyRun, m *clustertest.Member) {
		snapshot := r.dial(m)
		r.loseReplies(50 * time.Millisecond)
		snapshot.send("snapshot\n")
		time.Sleep(300 * time.Millisecond)
		for _, other := range r.shardOf(m) {
			other.Kill()
			defer r.start(other)
		}
		r.sever(0)
	}},
	{"a deposed leader leads again", 1, func(r *proxyRun, m *clustertest.Member) {
		r.loseReplies(0)
		old := r.isolateLeader(m.Shard)
		r.Net.Heal()
		for _, p := range r.sidecars { // the transfer needs the host of the Go client
			r.Net.Isolate(p.host)
		}
		r.lead(old)
		r.sever(0)
	}},
	{"clock step before the replies", 0, func(r *proxyRun, m *clustertest.Member) {
		r.loseReplies(50 * time.Millisecond)
		r.stepClocks(m)
		r.linger()
		r.sever(0)
	}},
	{"clock step before delayed duplicates", 0, func(r *proxyRun, m *clustertest.Member) {
		r.delayRequests()
		r.stepClocks(m)
	}},
}

var clocksApart = proxyEvent{"clocks minutes apart", 0, func(r *proxyRun, _ *clustertest.Member) {
	for _, m := range r.Members {
		r.setClocks(m)
	}
}}

var moveWithLostReplies = proxyEvent{"move with lost replies", 2, func(r *proxyRun, _ *clustertest.Member) {
	r.loseReplies(50 * time.Millisecond)
	added := r.AddShard(r.shards, 3)[0]
	time.Sleep(upTo(r.rng, 3*time.Second))
	r.sever(0)
	testutil.Eventually(r.t, "the slots have moved", func() bool {
		time.Sleep(thinkTime)
		r.delayRequests()
		shards, progress := r.Leader().Shards()
		return len(shards) > added.Shard && shards[added.Shard].Slots > 0 && progress != nil && !progress.Moving
	})
	r.AwaitBalance()
}}

func (r *proxyRun) shardOf(m *clustertest.Member) []*clustertest.Member {
	return slices.DeleteFunc(slices.Clone(r.Members), func(other *clustertest.Member) bool { return other.Shard != m.Shard })
}

// stepClocks sets the clock of m, those of its shard, or all.
func (r *proxyRun) stepClocks(m *clustertest.Member) {
	r.setClocks(pick(r.rng, []*clustertest.Member{m}, r.shardOf(m), r.Members)...)
}

func (r *proxyRun) setClocks(members ...*clustertest.Member) {
	limit := pick(r.rng, 10*time.Second, 5*time.Minute)
	skew := upTo(r.rng, 2*limit) - limit
	for _, m := range members {
		r.note(m.Host.IP.String(), "its clock is %v ahead", skew)
		m.SetSkew(skew)
	}
}

// eachLink calls f for each node, with the host of each proxy and that of the Go clients.
func (r *proxyRun) eachLink(f func(client, node *simnet.Host)) {
	for _, m := range r.Members {
		f(r.Net.Clients, m.Host)
		for _, p := range r.sidecars {
			f(p.host, m.Host)
		}
	}
}

// loseReplies cuts the links to the clients, and then waits.
func (r *proxyRun) loseReplies(wait time.Duration) {
	r.eachLink(func(client, node *simnet.Host) { r.Net.Cut(node, client) })
	time.Sleep(wait)
}

// sever ends the connections of the clients, and all cuts. The requests in flight arrive after a delay.
func (r *proxyRun) sever(delay time.Duration) {
	r.eachLink(func(client, node *simnet.Host) { r.Net.Sever(client, node, delay) })
	r.Net.Heal()
}

func (r *proxyRun) delayRequests() {
	r.eachLink(r.Net.Cut)
	time.Sleep(50 * time.Millisecond)
	r.sever(upTo(r.rng, pick(r.rng, 20*time.Millisecond, 200*time.Millisecond, maxCopyDelay)))
}

// A stampConn is the connection of a stampUser to a proxy.
type stampConn struct{ textConn }

func (r *proxyRun) newStampConn() stampConn {
	return stampConn{r.dial(pick(r.rng, r.sidecars...).address)}
}

// exchange sends requests, and returns so many lines of their replies.
func (c stampConn) exchange(requests string, lines int) (replies []string, err error) {
	c.SetDeadline(time.Now().Add(longTimeout))
	c.send(requests)
	for range lines {
		if _, err := c.replies.Peek(1); err != nil {
			return nil, fmt.Errorf("%.300q has failed after %.300q: %w", requests, replies, err)
		}
		replies = append(replies, c.line())
	}
	return replies, nil
}

// expect checks the lines of the replies.
func (c stampConn) expect(requests string, want ...string) error {
	got, err := c.exchange(requests, len(want))
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("a wrong reply to %.300q: got %.300q, want %q", requests, got, want)
	}
	return err
}
