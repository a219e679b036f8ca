package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/gateway"
	"weensydb/internal/cluster/shard"
)

// checkFits refuses a backup that the nodes cannot hold. r may be nil.
func (l layout) checkFits(r *BackupSummary) error {
	if r == nil {
		return nil
	}
	maxItemSize := l[0][0].Empty.MaxItemSize
	if err := r.CheckItemSize(maxItemSize); err != nil {
		return err
	}
	var memory int64
	for _, nodes := range l {
		smallest := nodes[0].Empty.Memory
		for _, node := range nodes {
			smallest = min(smallest, node.Empty.Memory)
		}
		memory += config.ItemsMemory(smallest, maxItemSize) - maxItemSize // which is kept free to move an item
	}
	return gateway.CheckMemory(r.Bytes, memory)
}

// resume replaces the founding if one of the nodes is a member. It returns when all nodes answer, and each is either
// empty or a member of the same restoring cluster.
func (c *Creation) resume(ctx context.Context) error {
	for {
		found := takeCensus(ctx, c.prober, c.Nodes)
		var members []Probe
		for address, r := range found.all {
			if r.Restoring {
				members = append(members, r)
			} else if r.Cluster != 0 {
				return &MemberError{address, r.database(), r.Shard}
			}
		}
		if err := cmp.Or(checkOneDatabase(members), found.refusal()); err != nil {
			return err
		}
		silent := found.silent()
		if len(silent) == 0 {
			c.layout = found.byShard()
			return c.layout.checkSizes()
		}
		c.report(ctx, silent...)
		if !chans.Sleep(ctx, createPoll) {
			return c.interrupted(ctx)
		}
	}
}

// database returns the identity of a member's database.
func (r Probe) database() uint64 {
	if r.Catalog != nil {
		return r.Catalog.Database
	}
	return r.Cluster
}

// byShard lists each node once, whether it is empty or a member.
func (c census) byShard() layout {
	shards := layout{}
	for _, r := range c.all {
		if !slices.ContainsFunc(shards[r.Shard], func(other Probe) bool { return other.Advertised == r.Advertised }) {
			shards[r.Shard] = append(shards[r.Shard], r)
		}
	}
	return shards
}

// BeginLoad follows Found. It enables shards, empties the cluster, ends every earlier attempt to load it, and sets
// c.Restore.Attempt. It changes nothing in a cluster that is not restoring.
func (c *Creation) BeginLoad(ctx context.Context) error {
	a, err := c.command(ctx, shard.Command{Kind: shard.Reset})
	if errors.Is(err, shard.ErrDisabled) {
		if _, err = c.command(ctx, shard.Command{Kind: shard.Enable}); err == nil {
			a, err = c.command(ctx, shard.Command{Kind: shard.Reset})
		}
	}
	if err != nil {
		return err
	}
	catalog := a.Catalog
	if catalog == nil {
		return fmt.Errorf("invalid answer from %s: it has no catalog", c.Contact())
	}
	c.Restore.Attempt = catalog.Attempt
	return nil
}

// EndLoad lets the cluster serve clients, unless another attempt has begun. flushDue is the time of the backup's
// delayed flush in Unix ms, or 0.
func (c *Creation) EndLoad(ctx context.Context, flushDue int64) error {
	_, err := c.command(ctx, shard.Command{Kind: shard.Open, Attempt: c.Restore.Attempt, FlushDue: flushDue})
	c.loaded = err == nil
	return err
}

// Contact returns the address of the member that has answered BeginLoad or EndLoad.
func (c *Creation) Contact() string { return c.layout[0][c.contact%len(c.layout[0])].Address }

// command asks the nodes of shard 0 in turn, until the coordinator has run the command or refused it.
func (c *Creation) command(ctx context.Context, command shard.Command) (CommandReply, error) {
	call := Commands[command.Kind].NewCall(CommandRequest{Command: command})
	for ; ; c.contact++ {
		address := c.Contact()
		responds := func(ctx context.Context) bool { return c.prober.Ask(ctx, address).Failure == "" }
		answer, err := Client{Addr: address, Key: c.Key}.SendWhile(ctx, call, checkInterval, responds)
		refused := IsRefusal(err) && !errors.Is(err, backend.ErrUnavailable)
		if err == nil || refused {
			return As[CommandReply](answer), err
		}
		c.report(ctx, fmt.Sprintf("the shards: %s: %v", address, err))
		if !chans.Sleep(ctx, createPoll) {
			return CommandReply{}, c.interrupted(ctx)
		}
	}
}

// missing returns what Await still waits for, or "".
func (c *Creation) missing(status Status) string {
	unaware := slices.IndexFunc(status.Nodes, func(n NodeStatus) bool { return n.Error == ReasonRestoring })
	if c.loaded && unaware >= 0 {
		return status.Nodes[unaware].Address + " to learn that the restore has ended"
	}
	return c.layout.missing(status)
}
