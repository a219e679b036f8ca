package cluster

import (
	"context"
	"math/rand/v2"
	"strconv"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/gateway"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
)

// A shardLeader is a shard.Leader with its goroutine. It implements route.Shard.
type shardLeader struct {
	*shard.Leader
	rounds  *replica.Rounds
	gateway *gateway.Gateway
	end     context.CancelFunc
	stopped chan struct{}

	turn chan struct{} // has a token while a slow message is handled
	wait time.Duration // of a slow message, for room in the log
}

// startShardLeader is called when the engine has started, and before it admits requests.
func (w *tableWorker) startShardLeader() *shardLeader {
	n, wakeup := w.node, make(chan struct{}, 1)
	life, end := context.WithCancel(context.Background())
	l := &shardLeader{rounds: n.replica.Rounds(), gateway: n.gateway, end: end, stopped: make(chan struct{})}
	l.turn, l.wait = make(chan struct{}, 1), n.config.leaderWait()
	now := func() time.Duration { return time.Since(n.began) }
	l.Leader = shard.NewLeader(shard.Config{
		Shard: n.identity.Shard, Group: n.identity.Cluster, Name: strconv.FormatUint(rand.Uint64(), 36),
		Table: w.engine.Table(), Engine: w.engine,
		Confirm: func(done func()) { l.rounds.WhenStable(l.rounds.Barrier(0), done) },
		Send:    n.gateway.Message, Announce: n.gateway.Announce, Capture: w.capture, ReachesAll: n.gateway.ReachesAll,
		Search: func(done func(*shard.Catalog, string)) {
			n.running.Go(func() { done(n.searchShards(life)) })
		},
		Format: func(s shard.Shard, done func(int)) {
			n.running.Go(func() { done(n.surveyor.formatOf(life, s)) })
		},
		Now: now, Wake: func() { chans.Signal(wakeup) }, Wait: n.config.leaderWait(), Logger: n.logger,
	})
	go func() {
		defer close(l.stopped)
		defer l.Stop()
		for timer := time.NewTimer(0); ; timer.Reset(l.Advance() - now()) {
			select {
			case <-wakeup:
			case <-timer.C:
			case <-life.Done():
				return
			}
		}
	}()
	return l
}

// stop returns when the Leader has ended its requests and commands.
func (l *shardLeader) stop() {
	l.end()
	<-l.stopped
}

// Execute makes the answer store.Elsewhere wait for a round while shards are being enabled. The Table
// has the first catalog before it is committed, and a gateway without one repeats the request at once.
func (l *shardLeader) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	done := l.Leader.Execute(req, res, t)
	if done && res.Status == store.Elsewhere && !l.gateway.Sharded() {
		res.Position = l.rounds.Barrier(0)
	}
	return done
}

func (l *shardLeader) Handle(message []byte) (reply []byte, round uint64) {
	if shard.Slow(message) {
		reply = l.handleInTurn(message)
	} else {
		reply = l.Leader.Handle(message)
	}
	return reply, l.rounds.Barrier(0)
}

// handleInTurn lets slow messages wait for room in the log, in the order of their arrival and for a limited time.
func (l *shardLeader) handleInTurn(message []byte) []byte {
	timeout := time.After(l.wait)
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	return l.HandleSlowly(message, func() bool {
		room := make(chan struct{})
		l.rounds.WhenRoom(0, 0, func() { close(room) })
		select {
		case <-room:
			return true
		case <-timeout:
		case <-l.stopped:
		}
		return false
	})
}

func (*shardLeader) Slow(message []byte) bool { return shard.Slow(message) }

// offerCatalog passes the catalog of a follower's Table to a gateway that gets none from a leader.
func (w *tableWorker) offerCatalog() {
	if g := w.node.gateway; g.Catalog() == nil || !w.node.router.Connected() {
		g.Offer(shard.Stored(w.engine.Table()))
	}
}

// currentLeader returns nil unless the node leads its shard and admits requests.
func (w *tableWorker) currentLeader() *shardLeader { return w.leader.Load() }

// storedCatalog returns the catalog that the node's shard has installed, or nil.
func (w *tableWorker) storedCatalog() (stored *shard.Catalog) {
	w.withEngine(func(e *engine.Engine) { stored = shard.Stored(e.Table()) })
	return stored
}
