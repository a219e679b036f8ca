package shard

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// A coordinator does everything that spans shards. Its methods run in tasks.
type coordinator struct {
	*scheduler
	config *Config
	local  *participant
	open   atomic.Bool // it takes requests

	catalog  *Catalog // the last committed version; nil until shards are enabled
	position uint64   // at or after the record of that version

	running int // requests
	backlog []request

	attempts  uint64
	live      map[string]bool // attempts that a task takes care of, and those in forgotten
	forgotten []store.Effect  // remove the decisions that all participants have acknowledged
	polling   [MaxShards]bool
	lastSeen  [MaxShards]uint64 // the position of each shard in its last reply, or else that of shard 0 at the start

	missedAborts  [MaxShards]missedAborts
	inheritedFrom [MaxShards]uint64 // the group of each shard, once inheritAborts has seen its outcomes

	// No attempt begins in the slots of closed, and no client's prepare in those of draining. Both may be nil.
	closed, draining *slot.Set
	flushes          int // that wait; they cancel a move

	balancer
	recovery

	progressMu sync.Mutex
	progress   Progress
}

// catalogLock is the name under which a task locks the present version of the catalog. No key is empty.
const catalogLock = ""

func newCoordinator(config *Config, tasks *scheduler, local *participant) *coordinator {
	c := &coordinator{scheduler: tasks, config: config, local: local, live: map[string]bool{}}
	for id := range c.lastSeen {
		c.lastSeen[id] = config.Table.Position()
		c.missedAborts[id] = missedAborts{}
	}
	if config.Shard == 0 && local.catalog != nil {
		c.catalog, c.progress.Moving = local.catalog, len(local.catalog.Shards) > 1
		c.open.Store(local.listed())
		c.spawn(c.takeOver)
	}
	return c
}

// takeOver ends what the previous coordinator has begun.
func (c *coordinator) takeOver() {
	c.lock(never, catalogLock)
	defer c.unlock(catalogLock)
	if c.open.Load() && c.confirm() {
		c.position = c.local.table.Numbers().Position
		c.begin() // promises must end even if the disk is full
		c.supersede(nil)
	} else if !c.stopped && c.rebuild() {
		c.supersede(nil)
		c.begin()
	}
}

func (c *coordinator) begin() {
	c.open.Store(true)
	c.spawn(c.patrol)
	c.spawn(c.balance)
	c.spawn(c.timeFlushes)
}

// A call is a message whose reply one task waits for.
type call struct {
	reply
	done     bool
	deadline time.Duration
}

func (c *coordinator) start(to *Shard, m *message) *call {
	pending, waiter := &call{deadline: c.now() + c.config.Wait}, c.current
	if c.closed != nil && m.kind >= holdKind { // clients are waiting for the held slots
		pending.deadline = c.now() + c.config.Wait/4
	}
	id, listed := to.ID, m.kind != recallKind // that is also sent to a recovered group
	finish := func(r reply) {
		c.post(func() {
			if listed {
				c.lastSeen[id] = max(c.lastSeen[id], r.numbers.Position)
			}
			pending.reply, pending.done = r, true
			c.signal(waiter)
		})
	}
	switch m.version = c.catalog.Version; {
	case c.stopped:
	case to.ID == 0:
		r := c.local.handle(m)
		c.config.Confirm(func() { finish(r) })
	default:
		c.config.Send(*to, m.encode(), func(data []byte) { finish(parseReply(data)) })
	}
	return pending
}

func (c *coordinator) finish(pending *call) *reply {
	if !c.await(pending.deadline, func() bool { return pending.done }) {
		return &reply{status: backend.Unavailable}
	}
	return &pending.reply
}

func (c *coordinator) call(to *Shard, m *message) *reply { return c.finish(c.start(to, m)) }

// callAll calls shards in parallel.
func (c *coordinator) callAll(shards []Shard, m *message) []*reply {
	calls, replies := make([]*call, len(shards)), make([]*reply, len(shards))
	for i := range shards {
		calls[i] = c.start(&shards[i], m)
	}
	for i := range shards {
		replies[i] = c.finish(calls[i])
	}
	return replies
}

// insist repeats callAll briefly while a shard is busy. It returns the highest position and a failure, if any.
func (c *coordinator) insist(shards []Shard, m *message) (after store.Numbers, status store.Status) {
	c.retry(c.config.Wait/4, func() bool {
		status = store.OK
		for _, r := range c.callAll(shards, m) {
			after.Position, status = max(after.Position, r.numbers.Position), cmp.Or(status, r.status)
		}
		return !backend.Again(status)
	})
	return after, status
}

// confirm reports whether all that shard 0 has logged so far is committed, and this node still led after that.
func (c *coordinator) confirm() bool {
	done, waiter := false, c.current
	c.config.Confirm(func() {
		c.post(func() {
			done = true
			c.signal(waiter)
		})
	})
	return c.await(never, func() bool { return done })
}

// publish logs the next version, which is the decision of whatever runs under the present one, and
// installs it on some shards. The others get it from patrol. The caller has catalogLock. store.OK means
// that it was logged, and unless the coordinator has stopped, also committed. flush is the client's request that
// the version executes, or nil.
func (c *coordinator) publish(next *Catalog, after store.Numbers, flush *request, shards []Shard) (status store.Status) {
	c.retry(c.config.Wait, func() bool {
		c.local.mu.Lock()
		defer c.local.mu.Unlock()
		if c.stopped {
			status = backend.CoordinatorStopped
			return true
		}
		status = c.local.installLocked(next.Encode(), after, flush)
		return !backend.Again(status)
	})
	position := c.local.table.Numbers().Position
	if status == store.OK && c.confirm() {
		c.catalog, c.position, c.closed, c.draining = next, position, nil, nil
		c.install(shards)
	}
	return status
}

// supersede publishes a version without changes, which aborts whatever runs under the present one.
func (c *coordinator) supersede(shards []Shard) {
	c.closed, c.draining = nil, nil
	c.retry(never, func() bool { return c.publish(c.catalog.next(), store.Numbers{}, nil, shards) == store.OK })
}

// install brings shards to the present version, and returns store.OK if all have it.
func (c *coordinator) install(shards []Shard) store.Status {
	others := slices.DeleteFunc(slices.Clone(shards), func(s Shard) bool { return s.ID == 0 })
	_, status := c.insist(others, &message{kind: installKind, data: c.catalog.Encode(), numbers: store.Numbers{Position: c.position}})
	if c.stopped {
		return backend.CoordinatorStopped
	}
	return status
}

// checkDisk fails if shard 0 could not log the version that ends a hold.
func (c *coordinator) checkDisk() store.Status {
	if _, status := c.local.table.Log(nil, emptyRecord); status == store.NoDisk {
		return status
	}
	c.config.Confirm(func() {})
	return store.OK
}

// hold holds slots on shards that have the present version. The caller must publish the next, even after a failure.
func (c *coordinator) hold(shards []Shard, slots *slot.Set) (after store.Numbers, status store.Status) {
	c.draining = slots
	if !c.retry(c.config.Wait/2, func() bool { return !c.local.pinned().Overlaps(slots) }) {
		return after, store.Held
	}
	if status = c.checkDisk(); status != store.OK {
		return after, status
	}
	c.closed = slots
	return c.insist(shards, &message{kind: holdKind, slots: slots})
}

// A request is one of a client, which the Table of shard 0 has refused.
type request struct {
	*store.Request
	result  *store.Result
	ticket  *backend.Ticket
	arrival time.Duration
}

// maxRunning limits the requests in progress. It is below store.MaxPrepared.
const maxRunning = 512

func (c *coordinator) admit(r request) {
	if c.backlog = append(c.backlog, r); c.running == maxRunning {
		return
	}
	c.running++
	c.spawn(func() {
		for len(c.backlog) > 0 {
			r := c.backlog[0]
			c.backlog[0], c.backlog = request{}, c.backlog[1:]
			switch {
			case c.stopped:
				c.refuse(r, backend.CoordinatorStopped)
			case r.Op == store.Flush:
				c.flushAll(r)
			case r.Op == store.Advance:
				c.advancePositions(r)
			case r.Op == store.Commit, r.Op == store.Abort:
				c.settlePrepared(r)
			case r.Op == store.Transact, r.Op == store.Exchange:
				c.transact(r)
			default: // an operation for which the coordinator has no protocol
				c.refuse(r, backend.Unavailable)
			}
		}
		c.running--
	})
}

// refuse answers a request that has had no effect. After Stop, it is left to the next coordinator.
// backend.Unavailable stands for any wait that has timed out, and is reported only if a shard lacks a leader.
func (c *coordinator) refuse(r request, status store.Status) {
	switch {
	case c.stopped:
		status = backend.CoordinatorStopped
	case status == backend.Unavailable && c.config.ReachesAll():
		status = backend.ShardBusy
	}
	if r.Tx != nil {
		r.Tx.Failed = 0
	}
	r.result.Outcome, r.result.Position = store.Outcome{Status: status}, 0
	r.ticket.Complete()
}
