package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/health"
	"weensydb/store"
)

// An administrator changes the members, shards and settings of a cluster, for an Admin, a joining node or a
// client. It forwards each request to the leaders concerned, where their administrators check and submit it.
// It also maintains the group's entry in the catalog. It is safe for concurrent use.
type administrator struct {
	config   *Config
	identity group.Identity
	logger   *slog.Logger
	view     groupView
	gateway  shardDirectory
	table    localTable
	surveyor *surveyor

	propose         func(context.Context, replica.Request) answer // commits a change, if this node leads
	stop            func(cause error)                             // makes the node fail
	failure         func() error                                  // see Node.Err
	notReady        func() string                                 // see Node.NotReady
	checkProtection func(health.Protection) error                 // see Node.checkProtection

	relist chan struct{} // holds one token, for keepListed
}

// A localTable is what an administrator needs of the table worker.
type localTable interface {
	currentLeader() *shardLeader
	storedCatalog() *shard.Catalog
	eviction() store.Eviction
	checkHolds(memory int64) error
}

// change has the leader of the shard that q names make a change. An upgrade and an eviction policy
// concern all by default.
func (adm *administrator) change(ctx context.Context, q peerCall) answer {
	switch c := adm.gateway.Catalog(); {
	case q.Change.Kind == replica.Upgrade && q.Shard == nil:
		return adm.changeAll(ctx, q, adm.upgradeAll)
	case q.Change.Kind == replica.Evict && q.Shard == nil:
		return adm.changeAll(ctx, q, adm.changeShards)
	case q.Change.Kind == replica.Join, q.Shard == nil && c == nil, q.Shard != nil && *q.Shard == adm.identity.Shard:
		return adm.forward(ctx, q)
	case c == nil:
		return answerWith(shard.ErrDisabled, false)
	case q.Shard != nil && c.Find(*q.Shard) == nil:
		return answer{Error: fmt.Sprintf("the cluster has no shard %d", *q.Shard)}
	case q.Shard != nil:
		return adm.forwardTo(ctx, *q.Shard, q)
	case len(c.Shards) == 1 && adm.identity.Shard == 0:
		return adm.forward(ctx, q)
	}
	return answer{Error: "the cluster has several shards, each with its own leader and node IDs: name one with --shard"}
}

// A shardedChange makes a change in a cluster that has shards.
type shardedChange func(context.Context, *shard.Catalog, peerCall) answer

// changeAll makes a change of the whole cluster: in the node's own group, or by calling sharded.
func (adm *administrator) changeAll(ctx context.Context, q peerCall, sharded shardedChange) answer {
	// A node that has just started may not know the shards yet. Most of q.Wait is left for finding leaders.
	adm.retry(ctx, q.Wait/8, adm.config.ElectionTimeout/20, func() (answer, bool) {
		return answer{}, adm.notReady() != ""
	})
	switch c := adm.gateway.Catalog(); {
	case c == nil:
		return adm.forward(ctx, q)
	case c.Version == 0:
		return answer{Error: "the node does not know the shards yet; try again, or ask another node"}
	default:
		return sharded(ctx, c, q)
	}
}

// changeForClient is changeAll for a request of one of this node's clients.
func (adm *administrator) changeForClient(ctx context.Context, request *replica.Request, sharded shardedChange) error {
	own := adm.config.protection()
	if err := adm.checkProtection(own); err != nil { // the leader may be this node
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*adm.config.leaderWait())
	defer cancel()
	a := adm.changeAll(ctx, peerCall{Change: request, Wait: adm.config.leaderWait(), ForClient: &own}, sharded)
	return a.err()
}

// submit makes a change, if this node leads.
func (adm *administrator) submit(ctx context.Context, q *peerCall) answer {
	if q.Command != nil {
		return adm.coordinate(ctx, q)
	}
	if q.Change.Kind == replica.Join {
		if err := adm.checkJoiner(ctx, q.Change.Member, q.MaxItemSize); err != nil {
			return answer{Error: err.Error(), Retry: ctx.Err() != nil || errors.Is(err, errTemporary)}
		}
	}
	return adm.propose(ctx, *q.Change)
}
