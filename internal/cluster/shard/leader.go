package shard

import (
	"log/slog"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// An Engine executes the requests of one shard. Its barriers are rounds.
type Engine interface {
	Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool
	Present() int64 // the time by which items expire, in Unix ms
}

// Config configures a Leader. No function blocks.
type Config struct {
	Shard  int
	Group  uint64 // the cluster ID of this Raft group
	Name   string // short, and never used by another Leader of any group, term or process
	Table  *store.Table
	Engine Engine

	// Confirm calls done when the open round has completed in this term, and otherwise never.
	Confirm func(done func())
	// Send passes a message to Handle on the leader of a group, possibly more than once. It calls done
	// once, with the reply or else nil. The group may be in no catalog that this node has seen.
	Send func(to Shard, message []byte, done func(reply []byte))
	// Announce passes an encoded Catalog to the routers of all channels, present and future. If shards
	// are enabled, NewLeader calls it.
	Announce func(catalog []byte)
	// Capture starts the snapshot of the backup with an ID, while all slots are held. It is repeated
	// as long as it returns backend.Pending, and returns store.OK once the snapshot has its position.
	Capture func(id uint64) store.Status
	// Search looks for nodes of other shards, after shard 0 was recovered. It calls done once, with the newest
	// catalog of this database that it knows, or nil, and with what the recovery must still wait for, or "".
	Search func(done func(newest *Catalog, waitsFor string))
	// Format calls done once, with the format version of a shard, or 0 if that is unavailable. If it is nil, all
	// shards have the same format.
	Format func(of Shard, done func(version int))
	// ReachesAll reports whether the node has a channel to the leader of every serving shard.
	ReachesAll func() bool

	Now    func() time.Duration // a monotonic clock
	Wake   func()               // asks for a call of Advance
	Wait   time.Duration        // for an unavailable shard
	Logger *slog.Logger

	BatchBytes int // of a move, and eight times those of a small vote; 0: the default
}

// A Leader is the leader of a shard, from when it admits requests until it resigns or is deposed. It is a
// participant, and on shard 0 also the coordinator. Until shards are enabled, it does nothing.
type Leader struct {
	config      Config
	tasks       scheduler
	participant *participant
	coordinator *coordinator
	waits       []*wait // oldest first; only for the scheduler
}

// NewLeader restricts the Table to the slots of its shard. No request may be in progress.
func NewLeader(c Config) *Leader {
	l := &Leader{config: c, tasks: scheduler{now: c.Now, wake: c.Wake, queues: map[string][]*task{}}}
	l.participant = newParticipant(&l.config, &l.tasks)
	l.coordinator = newCoordinator(&l.config, &l.tasks, l.participant)
	return l
}

// Execute is Engine.Execute for the requests of a channel.
func (l *Leader) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	res.Holder = nil
	done := l.config.Engine.Execute(req, res, t)
	if !done || res.Status != store.Elsewhere || t == nil {
		return done
	}
	if res.Holder != nil {
		waits := l.awaitPromise(res, t)
		return !waits
	}
	if !maySpanShards(req.Op) || !l.coordinator.open.Load() {
		return true
	}
	posted := l.tasks.post(func() { l.coordinator.admit(request{req, res, t, l.config.Now()}) })
	return !posted
}

// maySpanShards reports whether an operation can involve several shards, and so need the coordinator.
func maySpanShards(op store.Op) bool {
	scope := op.Properties().Scope
	return scope == store.ScopeTwoItems || scope == store.ScopeTransaction || scope == store.ScopeDatabase
}

// A wait is a request that is blocked until a cross-shard transaction (store.BriefPromise) releases its key.
type wait struct {
	store.Wait
	deadline time.Duration
}

// awaitPromise completes t when res.Holder has ended. The client cannot cancel that. If the coordinator
// is slow, the request returns to its Splitter, which sets the limit.
func (l *Leader) awaitPromise(res *store.Result, t *backend.Ticket) bool {
	now := l.config.Now()
	l.participant.contention.mark(res.Holder.Keys, now+l.config.Wait/5)
	w := &wait{deadline: now + l.config.Wait/10}
	w.Ended = func(inVain bool) {
		if !inVain {
			res.Status = backend.Unblocked
		}
		t.Complete()
		res, t = nil, nil // w outlives the request
	}
	if !l.tasks.post(func() { l.waits = append(l.waits, w) }) {
		return false
	}
	l.config.Table.Await(&w.Wait, res.Holder)
	return true
}

func (l *Leader) endWaits(now time.Duration) (next time.Duration) {
	for ; len(l.waits) > 0; l.waits[0], l.waits = nil, l.waits[1:] {
		if l.waits[0].deadline > now {
			return max(l.waits[0].deadline, now+l.config.Wait/100)
		}
		l.config.Table.GiveUp(&l.waits[0].Wait)
	}
	return never
}

// Handle answers a message, and does not block. The reply must wait for the round that is open afterwards.
func (l *Leader) Handle(data []byte) []byte {
	return l.HandleSlowly(data, func() bool { return false })
}

// HandleSlowly is Handle for a caller that may block. If the open round has no room for all items of the message,
// it calls awaitRoom without holding a lock, and continues if that returns true. This saves sending the rest again.
func (l *Leader) HandleSlowly(data []byte, awaitRoom func() bool) []byte {
	var m message
	in, r := backend.Decoder(data), reply{status: store.Denied}
	if m.code(&in); !in.Bad {
		r = l.participant.handle(&m)
	}
	hasItems := m.kind == loadKind || m.kind == importKind
	for hasItems && r.status == store.LogBusy && awaitRoom() {
		m.data, m.resumed = m.data[len(m.data)-int(r.number):], true
		r = l.participant.handle(&m)
	}
	out := backend.Codec{Data: make([]byte, 0, 64+len(r.data))}
	r.code(&out)
	return out.Data
}

// Advance does what has become possible, and returns when it must be called next, by Config.Now. The
// calls of Advance and Stop do not overlap.
func (l *Leader) Advance() (deadline time.Duration) {
	deadline = l.tasks.advance()
	return min(deadline, l.endWaits(l.config.Now()))
}

// Stop ends all requests and commands in progress. Afterwards only Execute, Handle and Listing use the Table.
func (l *Leader) Stop() {
	l.tasks.stop()
	l.endWaits(never)
	l.participant.stop()
}

// Sharded reports whether other shards may have keys. A new shard has no catalog until it receives slots.
func (l *Leader) Sharded() bool {
	return l.config.Shard != 0 || l.participant.table.Annotation(CatalogKey) != nil
}

// Listing calls page, which reads the Table, if the shard's slots suffice for it. It
// returns store.OK, or store.Held if slots are held or a restore loads, or else store.Elsewhere.
// Moves wait for a recent page of a scan, within a limit, because a scan cannot continue after them.
func (l *Leader) Listing(suffices func(owned *slot.Set) bool, scan bool, page func()) store.Status {
	p := l.participant
	if scan {
		p.listedUntil.Store(int64(l.config.Now() + l.config.Wait/5))
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	switch {
	case p.hold != nil, p.catalog.Closed():
		return store.Held
	case !suffices(p.owned):
		return store.Elsewhere
	}
	page()
	return store.OK
}

// Stored returns the catalog in a Table, or nil if it has none. On a leader it may be uncommitted.
func Stored(t *store.Table) *Catalog {
	data := t.Shard().Annotation(CatalogKey)
	if data == nil {
		return nil
	}
	c, _ := ParseCatalog(data) // it was parsed before it was logged
	return c
}
