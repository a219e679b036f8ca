package cluster

import (
	"context"
	"errors"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/store"
)

type evictCommand struct {
	Policy string `arg:"" name:"POLICY" help:"none, expiring or any."`
	Remote
}

// Help returns the detailed help text.
func (*evictCommand) Help() string {
	return `With none, a full cluster rejects writes that need memory. With expiring, it evicts items that have a TTL, and rejects writes when none is left. With any, it evicts any item, including those stored before the change. Locks and messages are never evicted.

The policy is stored in the cluster and applies to every shard, whatever the --evict of a node. The command is safe to repeat.`
}

func (c *evictCommand) Run(s *session.Session) error {
	policy, err := parseEviction("policy", c.Policy)
	if err != nil {
		return err
	}
	return c.call(func(ctx context.Context, client admin.Client) error {
		err := client.SetEviction(ctx, policy)
		if errors.Is(err, admin.ErrPolicyUnsettled) {
			return exit.Unreachable("%w", err)
		}
		return s.Say("the eviction policy is "+policy.String(), err)
	})
}

// parseEviction returns the policy of a name, or a usage error that starts with label.
func parseEviction(label, name string) (policy store.Eviction, err error) {
	if policy.UnmarshalText([]byte(name)) != nil {
		return policy, wrong(label, name, errors.New("must be none, expiring or any"))
	}
	return policy, nil
}
