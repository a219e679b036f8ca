package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/base/slot"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/storage/store"
)

type shardAbandonCommand struct {
	N     int  `arg:"" name:"N" help:"The shard's number, as 'weensydb cluster status' shows it."`
	Force bool `env:"-" help:"Accept the loss. Without it, the command only says what would be lost."`
	Remote

	Dir       string `env:"-" group:"For shard 0:" placeholder:"DIR" help:"An empty data directory, which becomes the first node of the new shard 0."`
	Advertise string `env:"-" group:"For shard 0:" placeholder:"ADDR" help:"Cluster address of that node."`
	Memory    string `group:"For shard 0:" placeholder:"SIZE" help:"Memory limit of that node, as for serve."`

	backupfile.TokenFlag `group:"For shard 0:"`
}

// Help returns the detailed help text.
func (*shardAbandonCommand) Help() string {
	return `Use this only if no directory of the shard is left; otherwise use 'weensydb cluster recover'. The shard's items are lost, and its keys are absent from then on. The other shards keep theirs, and backups, flushes and moves work again. Never start the shard's nodes again with their old data.

Shard 0 holds all locks and messages, and needs a replacement. Stop its first new node, and run the command once on that machine, with --dir, --advertise, and a node of another shard in --cluster. DIR is normally empty. It may instead belong to a node of shard 0 that has no record of the other shards, and then its data is kept. The other nodes of the new shard find the first through their --join.

Shard 0 also holds the outcomes of transactions across shards. An unfinished one is committed if another shard has committed it, and aborted if one has aborted it. The rest are in doubt, and are aborted even if they were acknowledged. One of them may already be committed on another shard if that shard is lost too, or if a leader ran a version before 0.5.0. Run the command without --force first: it lists their keys.`
}

func (c *shardAbandonCommand) Run(s *session.Session) error {
	if err := c.check(); err != nil {
		return err
	}
	return c.call(func(ctx context.Context, client admin.Client) error {
		status, err := client.Status(ctx)
		if err != nil {
			return err
		}
		if len(status.Shards) == 0 {
			return shard.ErrDisabled
		}
		i := slices.IndexFunc(status.Shards, func(s admin.ShardStatus) bool { return s.ID == c.N })
		if i < 0 {
			return exit.Refused("the cluster has no shard %d", c.N)
		}
		if err := c.checkLost(status, status.Shards[i]); err != nil {
			return err
		}
		if !status.Shards[0].Available { // otherwise it has all decisions
			doubts, err := admin.ListDoubts.Call(ctx, client, admin.None{})
			if err != nil {
				return err
			}
			fmt.Fprintln(s.Stderr, describeDoubts(doubts, c.N))
		}
		loss := c.loss(status.Shards[i].Slots)
		switch {
		case !c.Force:
			return exit.Refused("giving up shard %d would lose %s; to accept that, repeat the command with --force", c.N, loss)
		case c.N == 0:
			return c.replaceFirst(ctx, s, client, status, loss)
		}
		return s.Say(fmt.Sprintf("gave up shard %d, and lost %s", c.N, loss), client.AbandonShard(ctx, c.N))
	})
}

func (c *shardAbandonCommand) check() error {
	if err := wrong("shard", fmt.Sprint(c.N), cluster.CheckShard(c.N)); err != nil {
		return err
	}
	switch {
	case c.N != 0 && (c.Dir != "" || c.Advertise != "" || c.AfterToken != 0):
		return exit.Misused("--dir, --advertise and --after-token apply only to shard 0")
	case c.N == 0 && (c.Dir == "" || c.Advertise == ""):
		return exit.Misused("shard 0 needs a replacement: give the directory and the cluster address of its first node with --dir and --advertise")
	case c.N == 0:
		return wrong("--advertise", c.Advertise, serve.CheckPeerAddress(c.Advertise))
	}
	return nil
}

// checkLost refuses to give up data that a running node still has.
func (c *shardAbandonCommand) checkLost(status admin.Status, lost admin.ShardStatus) error {
	if lost.Available {
		return exit.Refused("shard %d is available, so it is not lost", c.N)
	}
	for _, n := range status.Of(c.N).Nodes {
		if n.Role != admin.Unreachable {
			return exit.Refused("node %d of shard %d is still running at %s: stop it, and keep its data with 'weensydb cluster recover'",
				n.ID, c.N, textio.Line(n.Address))
		}
	}
	return nil
}

// loss describes what is lost with the shard.
func (c *shardAbandonCommand) loss(slots int) string {
	if slots == 0 {
		return "no items, because it has no slots"
	}
	loss := fmt.Sprintf("all items in %d of %d slots (about %.0f%% of the keys), including its part of any transaction",
		slots, slot.Count, 100*float64(slots)/slot.Count)
	if c.N == 0 {
		loss += ", and all locks, mailboxes, names, request IDs and prepared transactions"
	}
	return loss
}

// commonEviction returns the policy of the available shards, or none if they differ.
func commonEviction(shards []admin.ShardStatus) store.Eviction {
	var policies []store.Eviction
	for _, s := range shards {
		if s.Available {
			policies = append(policies, s.Eviction)
		}
	}
	if policies = slices.Compact(policies); len(policies) != 1 {
		return store.EvictNone
	}
	return policies[0]
}

func (c *shardAbandonCommand) replaceFirst(ctx context.Context, s *session.Session, client admin.Client, status admin.Status, loss string) error {
	d := Directory{Dir: c.Dir, Memory: c.Memory}
	o, err := d.options(s, "")
	if err := misused(err, c.CheckToken()); err != nil {
		return err
	}
	o.AfterToken, o.Restoring = c.AfterToken, status.Restoring
	o.Version, o.Eviction = status.NewestVersion(), commonEviction(status.Shards)
	if o.Version > group.MaxVersion {
		return exit.Refused("the cluster uses format version %d, but this program supports only up to %d",
			o.Version, group.MaxVersion)
	}
	living, err := client.Catalog(ctx)
	if err != nil {
		return err
	}
	if o.MaxItemSize, err = client.MaxItemSize(ctx); err != nil {
		return err
	}
	probe, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if transport.Answers(probe, c.Advertise) { // one that waits to join does not lock its directory
		return exit.Refused("a node is running at %s: stop it first", c.Advertise)
	}
	end := watch(s, "replacing", &o)
	r, err := storage.Replace(o, c.Advertise, living)
	end()
	switch {
	case errors.Is(err, storage.ErrHasCatalog):
		return exit.Refused("%s has the data of a shard: keep it with 'weensydb cluster recover', or use an empty directory", c.Dir)
	case errors.Is(err, storage.ErrOtherCluster), errors.Is(err, storage.ErrSingleNode):
		return exit.Refused("%s has the data of another database: use an empty directory", c.Dir)
	case err == nil:
		err = storage.Pin(c.Dir)
	}
	if err != nil {
		return d.explain(err)
	}
	if r.Last.Position > 0 {
		loss = "whatever " + c.Dir + " lacks of " + loss
	}
	report := fmt.Sprintf("gave up shard 0, and lost %s\n%s is the first node of the new shard 0. "+
		"Start it at %s, then start the other nodes of shard 0, empty.", loss, c.Dir, c.Advertise)
	if !slices.Contains(living.Shards[0].Addresses, c.Advertise) {
		report += fmt.Sprintf("\n%s is a new address, so their --join must include it.", c.Advertise)
	}
	return s.Say(report, nil)
}
