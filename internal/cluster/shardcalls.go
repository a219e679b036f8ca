package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
)

// causes are the errors that keep their identity in an answer. New ones go at the end.
var causes = []error{
	backend.ErrUnavailable, shard.ErrStopped, shard.ErrDisabled, shard.ErrExists, shard.ErrUnlisted,
	shard.ErrNotRestoring, shard.ErrSuperseded,
}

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
func (adm *administrator) command(ctx context.Context, c shard.Command) (*shard.Catalog, error) {
	a := adm.forwardTo(ctx, 0, peerCall{Command: &c})
	return a.catalog(), a.err()
}

// coordinate runs a command, if this node is the coordinator.
func (adm *administrator) coordinate(ctx context.Context, q *peerCall) answer {
	leader, c := adm.table.currentLeader(), *q.Command
	if leader == nil || adm.identity.Shard != 0 {
		return answerWith(shard.ErrStopped, true)
	}
	if err := adm.checkCommand(ctx, q); err != nil {
		return answerWith(err, ctx.Err() != nil || errors.Is(err, errTemporary))
	}
	if c.Kind == shard.Enable {
		c.Shard = adm.ownEntry()
	}
	if q.addsFirstShard() {
		c.First = new(adm.ownEntry())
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
		members := adm.view.members()
		a.To, a.Eviction, a.MemoryLimit = members.Version, adm.table.eviction(), members.MemoryLimit
		return a
	case <-ctx.Done():
	case <-leader.stopped:
	}
	return answerWith(shard.ErrStopped, true)
}

// addsFirstShard reports whether the Command adds a shard even if shards are not enabled yet.
func (q *peerCall) addsFirstShard() bool {
	return q.EnableShards && q.Command.Kind == shard.Add && q.Command.Shard.ID != 0
}

func (adm *administrator) checkCommand(ctx context.Context, q *peerCall) error {
	c, guard := q.Command, adm.config.Server.Guard
	if err := CheckShard(c.Shard.ID); err != nil {
		return err
	}
	enables := c.Kind == shard.Enable || q.addsFirstShard()
	switch version := adm.view.members().Version; {
	case enables && !group.Supports(version, group.Shards):
		return fmt.Errorf("shards need format version %d, but the cluster uses %d; run 'weensydb cluster upgrade' first", group.Shards, version)
	case c.Kind == shard.Reset && !adm.identity.Restoring:
		return shard.ErrNotRestoring
	case !enables && adm.gateway.Catalog() == nil:
		return shard.ErrDisabled
	case c.Kind == shard.Update && c.Replaces != 0 && c.Shard.ID != 0:
		return adm.checkRecovered(ctx, c.Shard)
	case c.Kind != shard.Add:
		return nil
	case len(c.Shard.Addresses) != 1:
		return errors.New("a new shard must have one address")
	case q.Users != guard.HasUsers() || q.ClientCA != guard.HasClientCA():
		return errors.New("the joining node must use --auth-file and --tls-client-ca if, and only if, the cluster does")
	}
	if err := adm.checkItemSize(q.MaxItemSize); err != nil {
		return err
	}
	if err := adm.checkReachable(ctx, c.Shard.Addresses[0]); err != nil {
		return err
	}
	return adm.checkRelease(ctx, c.Shard.Addresses[0])
}

// CheckShard reports why a number cannot be that of a shard.
func CheckShard(id int) error {
	if id < 0 || id >= shard.MaxShards {
		return fmt.Errorf("a shard number must be from 0 to %d", shard.MaxShards-1)
	}
	return nil
}
