package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/replica"
)

type transferCommand struct {
	ID *uint64 `arg:"" name:"ID" optional:"" help:"The voter that should lead. Default: the leader chooses one."`
	Remote
	OneShard
}

// Help returns the detailed help text.
func (*transferCommand) Help() string {
	return `The leader finishes its pending requests and hands over. Clients see a short pause and stay connected, but dumps, key listings and backups in progress fail. A leader also does this by itself on SIGTERM.`
}

func (c *transferCommand) Run(s *session.Session) error {
	if err := c.check(); err != nil {
		return err
	}
	var to uint64
	if c.ID != nil {
		if to = *c.ID; to == 0 {
			return errNodeZero
		}
	}
	return c.call(func(ctx context.Context, client admin.Client) error {
		client.Shard = c.Shard
		leader, err := client.Transfer(ctx, to)
		return s.Say(fmt.Sprintf("node %d is the leader%s", leader, ofShard(c.Shard)), err)
	})
}

var errNodeZero = exit.Misused("node IDs start at 1; see 'weensydb cluster status'")

type removeCommand struct {
	ID uint64 `arg:"" name:"ID" help:"The node's ID, as 'weensydb cluster status' shows it."`
	Remote
	OneShard
	Force bool `env:"-" help:"Remove it even if that leaves a single voter, which tolerates no failure."`
}

// Help returns the detailed help text.
func (*removeCommand) Help() string {
	return `The node stops if it is running, and its directory can never be a member again.

The number of voters stays 1, 3 or 5. Any further node is a learner, which has the data but does not vote. A learner that has caught up takes the place of a removed voter; if there is none, another voter becomes a learner. To replace a node, let the new one join first.`
}

func (c *removeCommand) Run(s *session.Session) error {
	if err := c.check(); err != nil {
		return err
	}
	if c.ID == 0 {
		return errNodeZero
	}
	return c.call(func(ctx context.Context, client admin.Client) error {
		before, err := client.Status(ctx)
		if err != nil {
			return err
		}
		if client.Shard = c.Shard; len(before.Of(c.id()).Nodes) == 0 {
			return exit.Refused("the cluster has no shard %d", c.id())
		}
		_, err = client.Change(ctx, replica.Request{Kind: replica.Remove, ID: c.ID, Force: c.Force})
		if err := s.Say(fmt.Sprintf("removed node %d%s", c.ID, ofShard(c.Shard)), err); err != nil {
			return err
		}
		after, ok := statusWithout(ctx, client, before.Of(c.id()), c.ID)
		if !ok {
			warn(s, "cannot list the remaining nodes; see 'weensydb cluster status'")
			return nil
		}
		return reportVoters(s, after)
	})
}

// statusWithout returns the status once the reachable nodes have applied the removal of id. The
// node at admin.Addr may lag, or be the one that was removed.
func statusWithout(ctx context.Context, client admin.Client, before admin.Status, id uint64) (admin.Status, bool) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	addrs := []string{client.Addr}
	for _, n := range before.Nodes {
		if n.ID != id && n.Role != admin.Unreachable {
			addrs = append(addrs, n.Address)
		}
	}
	for i := 0; ; i++ {
		client.Addr = addrs[i%len(addrs)]
		status, err := client.Status(ctx)
		status = status.Of(OneShard{client.Shard}.id())
		if err == nil && !slices.ContainsFunc(status.Nodes, func(n admin.NodeStatus) bool { return n.ID == id || n.Changing }) {
			return status, true
		}
		if !chans.Sleep(ctx, waitPoll) {
			return status, false
		}
	}
}

func reportVoters(s *session.Session, status admin.Status) error {
	var voters, learners []string
	for _, n := range status.Nodes {
		if id := strconv.FormatUint(n.ID, 10); n.Voter {
			voters = append(voters, id)
		} else {
			learners = append(learners, id)
		}
	}
	line := "voters: " + strings.Join(voters, ", ")
	if len(learners) > 0 {
		line += "; learners: " + strings.Join(learners, ", ")
	}
	err := s.Say(line, nil)
	if status.Voters().Tolerance() == 0 {
		warn(s, "the cluster does not tolerate the failure of a voter now; "+toleranceAdvice(status))
	}
	return err
}

func toleranceAdvice(status admin.Status) string {
	if voters := status.Voters(); voters.Reachable > voters.All/2+1 {
		return "see 'weensydb health'"
	}
	flags := "--join"
	if len(status.Nodes) > 0 && status.Nodes[0].Shard != nil {
		flags += fmt.Sprint(" ADDR --shard ", *status.Nodes[0].Shard)
	}
	return "add nodes with 'weensydb serve " + flags + "'"
}

type upgradeCommand struct{ Remote }

// Help returns the detailed help text.
func (*upgradeCommand) Help() string {
	return `Run it after every node has been restarted with a new release. Until then the cluster writes the old format, and nodes can return to the old release. Afterwards they cannot. It upgrades all shards together, and none while any node is unreachable or runs an older release.`
}

func (c *upgradeCommand) Run(s *session.Session) error {
	return c.call(func(ctx context.Context, client admin.Client) error {
		from, to, err := client.Upgrade(ctx)
		if err == nil {
			defer warnOfOlderNodes(ctx, s, client)
		}
		if from == to {
			return s.Say(fmt.Sprintf("the cluster already uses format %d, the newest that every node supports", to), err)
		}
		return s.Say(fmt.Sprintf("upgraded the cluster from format %d to %d", from, to), err)
	})
}

// warnOfOlderNodes names the nodes that keep the cluster from the newest format of its other nodes.
func warnOfOlderNodes(ctx context.Context, s *session.Session, client admin.Client) {
	status, err := client.Status(ctx)
	if err != nil {
		return
	}
	newest := 0
	for _, node := range status.Nodes {
		newest = max(newest, node.MaxVersion)
	}
	for _, node := range status.Nodes {
		if node.MaxVersion != 0 && node.MaxVersion < newest {
			warn(s, fmt.Sprintf("the node at %s still runs %s: upgrade it, and run this command again for format %d",
				textio.Line(node.Address), textio.Line(node.Release), newest))
		}
	}
}

type unprotectCommand struct{ Remote }

// Help returns the detailed help text.
func (*unprotectCommand) Help() string {
	return `Once all nodes have run with --auth-file or --tls-client-ca, a node that lacks that setting stops. To remove ` +
		`the setting, run this command, and then restart the nodes without it. After the first restart in a shard, the ` +
		`settings that all of its nodes still have are required again.`
}

func (c *unprotectCommand) Run(s *session.Session) error {
	return c.call(func(ctx context.Context, client admin.Client) error {
		_, err := admin.Unprotect.Call(ctx, client, admin.None{})
		return s.Say("the nodes may now restart without --auth-file or --tls-client-ca", err)
	})
}
