package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
)

// causes are the errors that keep their identity in an answer. New ones go at the end.
var causes = []error{backend.ErrUnavailable, shard.ErrStopped, shard.ErrDisabled, shard.ErrExists, shard.ErrUnlisted}

// A remoteError is the Error of an answer.
type remoteError struct {
	text  string
	cause error // may be nil
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.cause }

// answerWith returns the answer that reports err, which may be nil.
func answerWith(err error, retry bool) answer {
	if err == nil {
		return answer{}
	}
	return answer{Error: err.Error(), Retry: retry, Cause: 1 + slices.IndexFunc(causes, func(cause error) bool { return errors.Is(err, cause) })}
}

func (a *answer) err() error {
	switch {
	case a.Error == "":
		return nil
	case a.Cause < 1 || a.Cause > len(causes):
		return remoteError{text: a.Error}
	}
	return remoteError{a.Error, causes[a.Cause-1]}
}

// catalog returns that of the answer, or nil.
func (a *answer) catalog() *shard.Catalog {
	c, _ := shard.ParseCatalog(a.Catalog)
	return c
}

// command has the coordinator run c.
func (n *Node) command(ctx context.Context, c shard.Command) (*shard.Catalog, error) {
	a := n.forwardTo(ctx, 0, peerCall{Command: &c})
	return a.catalog(), a.err()
}

// change has the leader of the shard that q names make a change. An upgrade and an eviction policy
// concern all by default.
func (n *Node) change(ctx context.Context, q peerCall) answer {
	switch c := n.gateway.Catalog(); {
	case q.Change.Kind == replica.Upgrade && q.Shard == nil:
		return n.upgrade(ctx, q)
	case q.Change.Kind == replica.Evict && q.Shard == nil:
		return n.changeAll(ctx, q, n.changeShards)
	case q.Change.Kind == replica.Join, q.Shard == nil && c == nil, q.Shard != nil && *q.Shard == n.identity.Shard:
		return n.forward(ctx, q)
	case c == nil:
		return answerWith(shard.ErrDisabled, false)
	case q.Shard != nil && c.Find(*q.Shard) == nil:
		return answer{Error: fmt.Sprintf("the cluster has no shard %d", *q.Shard)}
	case q.Shard != nil:
		return n.forwardTo(ctx, *q.Shard, q)
	case len(c.Shards) == 1 && n.identity.Shard == 0:
		return n.forward(ctx, q)
	}
	return answer{Error: "the cluster has several shards, each with its own leader and node IDs: name one with --shard"}
}

// findLeader returns the reply of a shard's leader, or nil. It accepts any group of this database, and
// also asks the nodes of Config.Join, because a recovery or new addresses can outdate the catalog.
func (n *Node) findLeader(ctx context.Context, id int) *reply {
	var addresses []string
	if c := n.gateway.Catalog(); id == n.identity.Shard {
		for _, m := range n.view.members().Members {
			addresses = append(addresses, n.addressOf(m))
		}
	} else if s := c.Find(id); s != nil {
		addresses = s.Addresses
	}
	leads := func(r *reply) bool { return r.shard == id && r.leads }
	if found := n.find(ctx, addresses, leads); found != nil {
		return found
	}
	return n.find(ctx, n.config.seeds(ctx), leads)
}

// find returns the first wanted reply of a node of this database, or nil. The gateway gets their catalogs.
func (n *Node) find(ctx context.Context, addresses []string, wanted func(*reply) bool) (found *reply) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var asking sync.WaitGroup
	var first sync.Once
	for _, address := range addresses {
		asking.Go(func() {
			r := n.config.ask(ctx, address)
			if r.Cluster != n.identity.Cluster && (r.catalog == nil || r.catalog.Database != n.database()) {
				return
			}
			if n.gateway.Offer(r.catalog); wanted(&r) {
				first.Do(func() { found = &r })
				cancel()
			}
		})
	}
	asking.Wait()
	return found
}

// coordinate runs a command, if this node is the coordinator.
func (n *Node) coordinate(ctx context.Context, q *peerCall) answer {
	leader, c := n.table.leader.Load(), *q.Command
	if leader == nil || n.identity.Shard != 0 {
		return answerWith(shard.ErrStopped, true)
	}
	if err := n.checkCommand(ctx, q); err != nil {
		return answerWith(err, ctx.Err() != nil || errors.Is(err, errTemporary))
	}
	if c.Kind == shard.Enable {
		c.Shard = n.ownEntry()
	}
	answers := make(chan answer, 1)
	leader.Submit(c, func(catalog *shard.Catalog, err error) {
		refused := errors.Is(err, shard.ErrExists) || errors.Is(err, shard.ErrDisabled)
		joinerWaits := c.Kind == shard.Add && !refused // for disk space, for example
		a := answerWith(err, joinerWaits || errors.Is(err, shard.ErrStopped))
		if catalog != nil {
			a.Catalog = catalog.Encode()
		}
		answers <- a
	})
	select {
	case a := <-answers:
		// These are read last: a later change finds a new shard in the catalog.
		members := n.view.members()
		a.To, a.Eviction, a.MemoryLimit = members.Version, n.table.eviction(), members.MemoryLimit
		return a
	case <-ctx.Done():
	case <-leader.stopped:
	}
	return answerWith(shard.ErrStopped, true)
}

func (n *Node) checkCommand(ctx context.Context, q *peerCall) error {
	c, guard := q.Command, n.config.Server.Guard
	if err := CheckShard(c.Shard.ID); err != nil {
		return err
	}
	switch version := n.view.members().Version; {
	case c.Kind == shard.Enable && version < group.ShardsVersion:
		return fmt.Errorf("shards need format version %d, but the cluster uses %d; run 'weensydb cluster upgrade' first", group.ShardsVersion, version)
	case c.Kind != shard.Enable && n.gateway.Catalog() == nil:
		return shard.ErrDisabled
	case c.Kind == shard.Update && c.Replaces != 0 && c.Shard.ID != 0:
		return n.checkRecovered(ctx, c.Shard)
	case c.Kind != shard.Add:
		return nil
	case len(c.Shard.Addresses) != 1:
		return errors.New("a new shard must have one address")
	case q.Users != guard.HasUsers() || q.ClientCA != guard.HasClientCA():
		return errors.New("the joining node must use --auth-file and --tls-client-ca if, and only if, the cluster does")
	}
	if err := n.checkItemSize(q.MaxItemSize); err != nil {
		return err
	}
	if err := n.checkReachable(ctx, c.Shard.Addresses[0]); err != nil {
		return err
	}
	return n.checkRelease(ctx, c.Shard.Addresses[0])
}

// CheckShard reports why a number cannot be that of a shard.
func CheckShard(id int) error {
	if id < 0 || id >= shard.MaxShards {
		return fmt.Errorf("a shard number must be from 0 to %d", shard.MaxShards-1)
	}
	return nil
}
