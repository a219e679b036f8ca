package cluster

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/docker/go-units"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
)

type shardCommand struct {
	Enable  shardEnableCommand  `cmd:"" set:"timeout=30s" help:"Allow the cluster to have several shards."`
	Remove  shardRemoveCommand  `cmd:"" set:"timeout=1h" help:"Move the data of a shard to the others, and stop its nodes."`
	Abandon shardAbandonCommand `cmd:"" set:"timeout=1m" help:"Give up a shard that is lost for good, with all its items."`
}

// OneShard holds the flag of the commands that concern one Raft group.
type OneShard struct {
	Shard *int `env:"-" placeholder:"N" help:"The shard that the command applies to. Required if there are several."`
}

func (o OneShard) id() int {
	if o.Shard == nil {
		return 0
	}
	return *o.Shard
}

func (o OneShard) check() error {
	return wrong("--shard", fmt.Sprint(o.id()), cluster.CheckShard(o.id()))
}

// ofShard returns the words that follow the name of a node. shard is nil without shards.
func ofShard(shard *int) string {
	if shard == nil {
		return ""
	}
	return fmt.Sprint(" of shard ", *shard)
}

type shardEnableCommand struct{ Remote }

// Help returns the detailed help text.
func (*shardEnableCommand) Help() string {
	return `The present nodes become shard 0. This cannot be undone, and is safe to repeat. To add a shard, ` +
		`start at least three empty nodes with 'weensydb serve --join ADDR --shard N', or one if shard 0 has ` +
		`only one voter. Data then moves to them automatically. If they have --enable-shards, this command is ` +
		`not needed.`
}

func (c *shardEnableCommand) Run(s *session.Session) error {
	return c.call(func(ctx context.Context, client admin.Client) error {
		return s.Say("shards are enabled; add one with 'weensydb serve --join ADDR --shard N'", client.EnableShards(ctx))
	})
}

type shardRemoveCommand struct {
	N      int  `arg:"" name:"N" help:"The shard's number, as 'weensydb cluster status' shows it."`
	Cancel bool `env:"-" help:"Cancel the removal. Slots then move back to the shard."`
	Remote
}

// Help returns the detailed help text.
func (*shardRemoveCommand) Help() string {
	return `Refuses if the other shards cannot hold the data. Otherwise it shows the progress, and waits until the shard is gone, or no slot has moved for --timeout. The removal continues after Ctrl-C or a timeout; run the command again to follow it, or with --cancel to end it. Shard 0 cannot be removed.`
}

func (c *shardRemoveCommand) Run(s *session.Session) error {
	if err := wrong("shard", fmt.Sprint(c.N), cluster.CheckShard(c.N)); err != nil {
		return err
	}
	return c.call(func(ctx context.Context, client admin.Client) error {
		status, err := client.Status(ctx)
		if err != nil {
			return err
		}
		if len(status.Shards) > 0 && !slices.ContainsFunc(status.Shards, c.matches) {
			return exit.Refused("the cluster has no shard %d", c.N)
		}
		if c.Cancel {
			return c.cancel(ctx, s, client, status)
		}
		if err := client.RemoveShard(ctx, c.N); err != nil {
			return err
		}
		return s.Say(fmt.Sprintf("removed shard %d", c.N), c.follow(s, client, status))
	})
}

func (c *shardRemoveCommand) cancel(ctx context.Context, s *session.Session, client admin.Client, status admin.Status) error {
	if i := slices.IndexFunc(status.Shards, c.matches); i >= 0 && status.Shards[i].State != shard.Leaving.String() {
		return exit.Refused("shard %d is not being removed", c.N)
	}
	return s.Say(fmt.Sprintf("canceled the removal of shard %d", c.N), client.KeepShard(ctx, c.N))
}

func (c *shardRemoveCommand) matches(s admin.ShardStatus) bool { return s.ID == c.N }

// follow reports the progress until the shard is gone. The node at admin.Addr may stop with it.
func (c *shardRemoveCommand) follow(s *session.Session, client admin.Client, before admin.Status) error {
	ctx, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	timeout := time.AfterFunc(c.Timeout, giveUp)
	defer timeout.Stop()
	fewestSlots := math.MaxInt
	addrs, shown := []string{client.Addr}, ""
	for _, n := range before.Of(0).Nodes {
		addrs = append(addrs, n.Address)
	}
	for pause, failures := waitPoll, 0; chans.Sleep(ctx, pause); pause = min(2*pause, time.Second) {
		client.Addr = addrs[failures%len(addrs)]
		attempt, cancel := context.WithTimeout(ctx, time.Minute)
		status, err := client.Status(attempt)
		if cancel(); err != nil || status.Balance == nil {
			failures++
			continue
		}
		i := slices.IndexFunc(status.Shards, c.matches)
		if i < 0 {
			return nil
		}
		left := status.Shards[i]
		if left.State == shard.Active.String() {
			return exit.Refused("the removal of shard %d was canceled", c.N)
		}
		if left.Slots < fewestSlots { // copied bytes do not count, because a move that fails is repeated
			fewestSlots = left.Slots
			timeout.Reset(c.Timeout)
		}
		line := fmt.Sprintf("shard %d: %s and %s left", c.N, textio.Plural(int64(left.Slots), "slot", "slots"), textio.Plural(left.Items, "item", "items"))
		if problem := status.Balance.Problem; problem != "" {
			line += "; " + textio.Line(problem)
		}
		if line != shown {
			shown = line
			fmt.Fprintln(s.Stderr, line)
		}
	}
	return exit.Refused("timed out, but the removal of shard %d continues; see 'weensydb cluster status'", c.N)
}

// shardSummary is summary for a cluster with shards.
func shardSummary(status admin.Status) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s: %s, %s\n", heading(status), textio.Plural(int64(len(status.Shards)), "shard", "shards"), balance(status))
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SHARD\tSTATE\tSLOTS\tITEMS\tSIZE\tHEALTH")
	for _, s := range status.Shards {
		health := "unavailable"
		if s.Available {
			health = quorum(status.Of(s.ID))
		} else if s.Unconfirmed {
			health = "no answer from the leader"
		}
		fmt.Fprintf(w, "%d\t%s\t%d\t%d\t%s\t%s\n", s.ID, textio.Line(s.State), s.Slots, s.Items, units.BytesSize(float64(s.Bytes)), health)
	}
	w.Flush()
	return text.String()
}

func movement(p *shard.Progress) string {
	switch {
	case p == nil:
		return "no coordinator"
	case p.Move != nil:
		m := p.Move
		return fmt.Sprintf("moving %s from shard %d to %d: %d%% of %s",
			textio.Plural(int64(m.Slots), "slot", "slots"), m.From, m.To, min(100, m.Done*100/max(m.Total, 1)), units.BytesSize(float64(m.Total)))
	case p.Problem != "":
		return "slots cannot move"
	case p.Moving:
		return "moving slots"
	}
	return "balanced"
}
