package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
)

type createCommand struct {
	Remote
	RestoreFlags
	AllowExisting bool `env:"-" help:"Succeed without a change if a node is already a member of a cluster."`
}

// Help returns the detailed help text.
func (*createCommand) Help() string {
	return `Start all nodes first, with empty data directories. The cluster consists of the nodes in ` +
		`--cluster and those in their --join lists. All must answer and be empty; otherwise nothing changes. ` +
		`The command waits for nodes that are still starting. It returns when every node is ready and the ` +
		`slots are balanced.

Each shard needs 3 to 9 nodes, and shards may differ in size. The nodes of shards other than 0 need --enable-shards.

Run it once, by hand. It cannot tell new disks from lost ones, so never put it in a script that runs at startup.

If the command is interrupted, run it again. If it then reports a member, the cluster exists, and completes by itself.

` + restoreHelp + `

Exit codes: 0 the cluster is ready; 1 a node is a member, the nodes cannot form a cluster, or the ` +
		`key was refused; 3 --timeout has passed.`
}

func (c *createCommand) Run(s *session.Session) error {
	if c.Restore != nil && c.AllowExisting {
		return exit.Misused("--allow-existing does not apply to --restore")
	}
	if c.Restore != nil {
		return c.restore(s)
	}
	if err := c.checkWithoutRestore(); err != nil {
		return err
	}
	return c.withKey(func(ctx context.Context, key *transport.Key) error {
		creation := &admin.Creation{Nodes: c.addresses(), Key: key, Waiting: reportWaiting(s)}
		err := creation.Found(ctx)
		if c.AllowExisting && errors.As(err, new(*admin.MemberError)) {
			return s.Say("the cluster exists: "+textio.Line(err.Error()), nil)
		}
		if err != nil {
			return c.explain(err)
		}
		status, err := creation.Await(ctx)
		if err != nil {
			return exit.Unreachable("the cluster exists, but is incomplete after %v: %w; "+
				"it completes by itself, see 'weensydb cluster status'", c.Timeout, err)
		}
		return s.Say(describeCreated(status), nil)
	})
}

// explain adds advice and an exit code to an error of Creation.Found.
func (c *createCommand) explain(err error) error {
	switch {
	case errors.As(err, new(*admin.MemberError)):
		return exit.Refused("cannot create a cluster: %w; see 'weensydb cluster status'", err)
	case errors.Is(err, context.DeadlineExceeded):
		return exit.Unreachable("timed out after %v: %w", c.Timeout, err)
	}
	return exit.Refused("cannot create a cluster: %w", err)
}

func describeCreated(status admin.Status) string {
	shards := textio.Plural(int64(max(1, len(status.Shards))), "shard", "shards")
	return fmt.Sprintf("created cluster %s: %s, %d nodes", textio.Line(status.Cluster), shards, len(status.Nodes))
}

// quietWait is how long create waits without a message, at its start and after each message.
const quietWait = 10 * time.Second

// reportWaiting returns a function for Creation.Waiting.
func reportWaiting(s *session.Session) func([]string) {
	shown, since := "", time.Now()
	return func(reasons []string) {
		if text := strings.Join(reasons, "\n"); text != shown && time.Since(since) >= quietWait {
			shown, since = text, time.Now()
			fmt.Fprintln(s.Stderr, text)
		}
	}
}
