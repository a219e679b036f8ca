package raftsim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

var (
	keys  = [keyCount][]byte{[]byte("x"), []byte("y"), []byte("z"), []byte("w")}
	locks = []string{"a", "b"}
)

const (
	maxCalls = 4            // unanswered requests at one node
	probes   = keyCount + 1 // after the faults: a get of each key, and a set
	epoch    = 1 << 40      // the wall clock at the start, in Unix milliseconds

	// leaseUnit is a millisecond on the clock of locks. It is short so that request IDs, which are
	// kept for a minute, are forgotten within a run.
	leaseUnit = 10 * time.Microsecond
)

// clients is what the clients have learned from replies.
type clients struct {
	values uint64 // issued so far
	names  int    // of prepared transactions
	cas    [keyCount]uint64
	fences [lockCount]uint64
	loan   struct{ number, token uint64 }
	probes int // answered
}

// A requestKind makes one kind of request.
type requestKind func(*node) *op

// chooseRequests returns a random subset of the workload, with weights.
func chooseRequests(random *rand.Rand) []requestKind {
	if random.IntN(8) == 0 {
		return []requestKind{(*node).cache}
	}
	all := []requestKind{(*node).write}
	for _, k := range []struct {
		kind    requestKind
		weights []int
	}{
		{(*node).read, []int{1, 3, 12}},
		{(*node).write, []int{0, 1, 4}},
		{(*node).transaction, []int{0, 2}},
		{(*node).twoPhase, []int{0, 0, 3}},
		{(*node).locking, []int{0, 4}},
		{(*node).messaging, []int{0, 0, 4}},
		{(*node).maintenance, []int{0, 0, 1}},
	} {
		all = append(all, slices.Repeat([]requestKind{k.kind}, k.weights[random.IntN(len(k.weights))])...)
	}
	return all
}

func (n *node) wall() int64    { return epoch + (n.run.world.Now() + n.disk.skew).Milliseconds() }
func (n *node) elapsed() int64 { return int64(n.now / leaseUnit) }

func (n *node) span() time.Duration { return time.Duration(n.random.Int64N(int64(2 * n.run.Timeout))) }

func (n *node) step(op store.Op, key int) step {
	s := step{op: op, key: key}
	if op == store.Set || op == store.Add {
		n.run.clients.values++
		s.value = n.run.clients.values
	}
	if op != store.Get && n.chance(2) {
		s.expiry = n.table.Clock(n.wall()) + 1 + n.span().Milliseconds()
	}
	return s
}

func (n *node) anyKey() int { return n.random.IntN(keyCount - 1) }

func (n *node) anyStep(ops ...store.Op) step {
	s := n.step(ops[n.random.IntN(len(ops))], n.anyKey())
	if s.op == store.Set && n.chance(3) {
		s.compare = n.run.clients.cas[s.key]
	}
	return s
}

func onItems(steps ...step) *op { return &op{kind: store.Transact, steps: steps} }

func (n *node) read() *op { return onItems(n.anyStep(store.Get)) }

func (n *node) write() *op {
	return onItems(n.anyStep(store.Set, store.Set, store.Set, store.Add, store.Incr, store.Touch, store.Delete))
}

// cache mostly reads items that expire soon, so that no write logs the clock.
func (n *node) cache() *op {
	if !n.chance(10) {
		return onItems(n.step(store.Get, 0))
	}
	s := n.step(store.Set, 0)
	s.expiry = n.table.Clock(n.wall()) + 1 + n.span().Milliseconds()/8
	return onItems(s)
}

// discard issues an ID without a record, if its key is absent.
func (n *node) discard() *op {
	key := n.anyKey()
	return onItems(n.step(store.Set, key), n.step(store.Delete, key))
}

func (n *node) transaction() *op {
	if n.chance(4) {
		return n.discard()
	}
	o := onItems(n.anyStep(store.Get, store.Set, store.Add), n.anyStep(store.Get, store.Set, store.Incr, store.Delete))
	if which := n.random.IntN(lockCount); n.run.clients.fences[which] != 0 && n.chance(2) {
		o.lock, o.which, o.number = lock.Fence, which, n.run.clients.fences[which]
	}
	return o
}

func (n *node) twoPhase() *op {
	c := &n.run.clients
	open, _ := n.table.Prepared()
	if len(open) < maxOpen && c.names < maxNames && (c.names == 0 || n.chance(2+len(open))) {
		o := n.transaction()
		c.names++
		o.name = c.names
		return o
	}
	o := &op{kind: store.Commit, name: max(1, c.names-n.random.IntN(3))}
	if len(open) > 0 && !n.chance(4) {
		o.name, _ = strconv.Atoi(open[0].Name)
	}
	if n.chance(3) {
		o.kind = store.Abort
	}
	return o
}

func (n *node) locking() *op {
	o := &op{kind: store.Coordinate, lock: lock.Lock, which: n.random.IntN(lockCount), ttl: (n.span()/leaseUnit + 1) * leaseUnit}
	if fence := n.run.clients.fences[o.which]; fence != 0 && n.chance(2) {
		o.lock, o.number = []lock.Op{lock.Renew, lock.Unlock}[n.random.IntN(2)], fence
	}
	return o
}

func (n *node) messaging() *op {
	c := &n.run.clients
	o := n.locking()
	o.lock = []lock.Op{lock.Send, lock.Send, lock.Take, lock.Take, lock.Receive, lock.Ack}[n.random.IntN(6)]
	if o.number, o.token = c.loan.number, c.loan.token; o.lock == lock.Send || o.lock == lock.Ack && o.number == 0 {
		c.values++
		o.lock, o.body = lock.Send, c.values
	}
	return o
}

// maintenance flushes, or resets the clock. The tap adds the flushes that happen to the history.
func (n *node) maintenance() *op {
	switch n.random.IntN(6) {
	case 0:
		if _, ok := n.table.ResetClock(n.wall); ok {
			n.run.count("clock reset")
		}
	case 1, 2:
		var res store.Result
		n.table.Execute(&store.Request{Op: store.Flush, Expiry: n.wall() + n.span().Milliseconds() - n.run.Timeout.Milliseconds()}, n.wall(), &res)
	}
	return n.read()
}

// request sends the next request to this node.
func (n *node) request() {
	if !n.serving {
		return
	}
	c, pause := &n.run.clients, n.about(n.run.mix.pace)
	if n.calm() {
		pause = n.run.Timeout / 20
	} else if n.chance(4) {
		pause = n.about(n.run.Latency)
	}
	n.after(clientTimer, pause)
	if c.probes >= probes {
		if n.log.term != 0 {
			n.run.checkRecovery(n)
		}
		return
	}
	n.prepareTable()
	switch {
	case len(n.calls) >= maxCalls:
	case n.calm() && c.probes < keyCount && n.run.Stress:
		n.execute(onItems(step{op: store.Get, key: c.probes}))
	case n.calm() && n.run.Stress:
		n.execute(onItems(n.step(store.Set, keyCount-1)))
	case n.run.Stress:
		n.execute(n.run.mix.requests[n.random.IntN(len(n.run.mix.requests))](n))
	case n.requests%2 == 0:
		n.execute(onItems(n.step(store.Set, 0)))
	default:
		n.execute(onItems(n.step(store.Get, 0)))
	}
	n.requests++
	n.proceed()
}

// prepareTable lets whatever is due happen, so that it precedes the next request in the history.
func (n *node) prepareTable() {
	n.proceed()
	if n.chance(16) {
		n.table.sweep(n.wall())
	} else {
		n.table.Sweep(n.wall(), 0, 0)
	}
	n.run.history.latest = max(n.run.history.latest, n.table.Clock(0))
}

// proceed ends the leases and waits that are due.
func (n *node) proceed() {
	if !n.serving || n.run.clients.probes >= probes && len(n.calls) == 0 {
		return
	}
	if due := n.table.Proceed(n.elapsed()); due != n.leasesDue && due != math.MaxInt64 {
		n.leasesDue = due
		n.after(leaseTimer, max(time.Duration(due+1)*leaseUnit-n.now, n.run.Timeout/20))
	}
}

func (n *node) begin(o *op) {
	h := &n.run.history
	o.called, o.termSeen, o.sent = h.event(), h.term, n.run.world.Now()
}

// record gives o its place in the history.
func (n *node) record(o *op) {
	h := &n.run.history
	o.term, o.position, o.latest = n.log.term, n.log.position, h.latest
	if o.term == 0 { // deposed, but the record can still end up in the Table
		o.position = math.MaxUint64
	}
	h.ops = append(h.ops, o)
}

// recordWaiter is record for a waiter that was served at position. The Table reports that only after a whole batch,
// so o moves ahead of the leases that ended later in that batch.
func (n *node) recordWaiter(o *op, position uint64) {
	n.record(o)
	endedLater := func(other *op) bool { return other.timed != 0 && other.term == o.term && other.position > position }
	ops := n.run.history.ops
	for i := len(ops) - 1; i > 0 && endedLater(ops[i-1]); i-- {
		ops[i-1], ops[i] = o, ops[i-1]
	}
}

func (n *node) execute(o *op) {
	n.begin(o)
	if !n.run.Stress {
		n.tell(o.String() + ": received")
	}
	n.perform(o, nil)
}

// perform executes o on the Table. allowed is store.Result.Allowed.
func (n *node) perform(o *op, allowed func() bool) {
	o.queue = slices.ContainsFunc(n.calls, func(other *op) bool { return other.waiter != nil })
	n.calls = append(n.calls, o)
	n.record(o)
	place, before := len(n.run.history.ops)-1, n.log.position
	res := store.Result{Allowed: allowed}
	switch o.kind {
	case store.Transact:
		n.executeSteps(o, &res)
	case store.Coordinate:
		n.coordinate(o, &res)
	default:
		n.table.Execute(&store.Request{Op: o.kind, Key: strconv.AppendInt(nil, int64(o.name), 10), Elapsed: n.elapsed()}, n.wall(), &res)
	}
	if res.Status == store.Waits { // it takes its place when it is answered
		n.run.history.ops = slices.Delete(n.run.history.ops, place, place+1)
		return
	}
	o.status, o.now, o.wrote, o.restsOn = res.Status, res.Now, n.log.position != before, res.Position
	o.position = max(o.position, n.log.position)
	n.reply(o)
}

func (n *node) executeSteps(o *op, res *store.Result) {
	tx := &store.Transaction{Elapsed: n.elapsed()}
	if o.lock == lock.Fence {
		fence := lock.Request{Op: lock.Fence, Names: locks[o.which : o.which+1], Number: o.number}
		tx.Requests = append(tx.Requests, store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: fence}})
	}
	first := len(tx.Requests)
	for _, s := range o.steps {
		tx.Requests = append(tx.Requests, store.Request{
			Op: s.op, Key: keys[s.key], Value: strconv.AppendUint(nil, s.value, 10), Delta: 1,
			Expiry: s.expiry, HasCompare: s.compare != 0, Compare: s.compare,
		})
	}
	if o.name != 0 {
		tx.Name = strconv.Itoa(o.name)
	}
	tx.Outcomes = make([]store.Outcome, len(tx.Requests))
	if len(tx.Requests) > 1 {
		n.table.Execute(&store.Request{Op: store.Transact, Tx: tx}, n.wall(), res)
		o.failed = max(0, tx.Failed-first)
	} else {
		n.table.Execute(&tx.Requests[0], n.wall(), res)
		if tx.Outcomes[0] = res.Outcome; res.Status != store.OK && o.steps[0].op != store.Get {
			o.failed = 1
		}
	}
	for i, out := range tx.Outcomes[first:] {
		value, _ := strconv.ParseUint(string(out.Value), 10, 64)
		o.steps[i].status, o.steps[i].item = out.Status, item{out.Item.ID, out.Item.CAS, max(value, out.Number), out.Item.Expiry}
	}
}

func (n *node) coordinate(o *op, res *store.Result) {
	c := &store.Coordination{Now: n.elapsed(), Request: lock.Request{
		Op: o.lock, Names: locks[o.which : o.which+1], Number: o.number, Token: o.token, TTL: int64(o.ttl / leaseUnit),
	}}
	if o.onMailbox() {
		c.Names, c.Body = []string{"box"}, strconv.AppendUint(nil, o.body, 10)
	}
	if n.chance(2) {
		c.Wait, c.ID = int64(n.span()/leaseUnit), strconv.FormatInt(o.called, 10)
	}
	if o.origin != nil { // an ID would hide a repetition
		c.Wait, c.ID = 3*c.Wait, ""
	}
	note := func() {
		o.waiter, o.answer = nil, c.Answer.Status
		if o.answer == lock.OK && o.lock != lock.Ack {
			o.number, o.token = c.Answer.Number, c.Answer.Token
		}
		if o.lock == lock.Take || o.lock == lock.Receive {
			o.body, _ = strconv.ParseUint(string(c.Answer.Body), 10, 64)
		}
	}
	c.Answered = func() {
		note()
		n.recordWaiter(o, c.Position)
		if o.queue, o.wrote = true, o.answer == lock.OK; o.wrote {
			n.run.count("waiter served")
		}
		n.reply(o)
	}
	if n.table.Execute(&store.Request{Op: store.Coordinate, Lock: c}, n.wall(), res); c.Waits {
		o.waiter = c
	} else {
		note()
	}
}

// reply answers o when its round has completed, or at once under a lease, as a session does.
func (n *node) reply(o *op) {
	if o.done != nil {
		n.calls = slices.DeleteFunc(n.calls, func(other *op) bool { return other == o })
		o.done()
		return
	}
	var barrier uint64
	if !n.proven(n.log.Prove(0), o) {
		barrier = n.log.Barrier(o.position)
	}
	n.log.WhenStable(barrier, func() {
		h, c := &n.run.history, &n.run.clients
		o.returned, o.replied, h.term = h.event(), n.run.world.Now(), max(h.term, o.term)
		n.calls = slices.DeleteFunc(n.calls, func(other *op) bool { return other == o })
		if !n.run.Stress {
			n.tell(fmt.Sprint(o, ": ", o.result()))
		}
		if o.sent >= n.run.Calm && o.status != store.NoDisk {
			c.probes++
		}
		n.learnFrom(o)
	})
}

// learnFrom lets later requests use the tokens in the reply to o.
func (n *node) learnFrom(o *op) {
	switch c := &n.run.clients; {
	case o.status != store.OK || o.answer != lock.OK:
	case o.lock == lock.Lock:
		c.fences[o.which] = o.number
	case o.lock == lock.Take:
		c.loan.number, c.loan.token = o.number, o.token
	case o.kind == store.Transact:
		c.cas[o.steps[0].key] = o.steps[0].item.cas
	}
}

// result describes the reply to a set or a get.
func (o *op) result() string {
	if o.steps[0].op == store.Set {
		return "stored"
	}
	return fmt.Sprint("the value is ", o.steps[0].item.value)
}
