package cluster

import (
	"context"
	"errors"
	"fmt"

	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
)

// RestoreFlags are the flags of create that concern a backup.
type RestoreFlags struct {
	Restore *string `env:"-" placeholder:"FILE" help:"Load this backup before the cluster serves any client."`
	backupfile.FlushFlag
	backupfile.TokenFlag
}

const restoreHelp = `With --restore, the command verifies the backup, creates the cluster with shards ` +
	`enabled, and loads it as 'weensydb cluster restore' does. Until then, every node refuses clients and ` +
	`archivers, and fails /readyz. If the command fails or is interrupted, run it again: it empties the ` +
	`cluster and repeats the load. If the backup does not fit, give another file, or start the nodes of ` +
	`another shard first. It never empties a cluster whose restore has ended. --timeout applies to each step.`

// checkWithoutRestore refuses the flags that need --restore.
func (f *RestoreFlags) checkWithoutRestore() error {
	if f.CancelFlush || f.AfterToken != 0 {
		return exit.Misused("--cancel-flush and --after-token apply only to --restore")
	}
	return nil
}

// restore is Run with --restore.
func (c *createCommand) restore(s *session.Session) error {
	if *c.Restore == "" {
		return exit.Misused("--restore needs the name of a file")
	}
	creation := &admin.Creation{Nodes: c.addresses(), Waiting: reportWaiting(s)}
	// An error in the flags must not wait for the verification.
	err := c.withKey(func(_ context.Context, key *transport.Key) error {
		creation.Key = key
		return nil
	})
	if err != nil {
		return err
	}
	file := &restoreCommand{Remote: c.Remote, File: *c.Restore, TokenFlag: c.TokenFlag}
	backup, items, err := file.verify(s)
	if err != nil {
		return err
	}
	options := file.options(s)
	options.Creation = creation
	result, err := admin.Restore(context.Background(), backup, options)
	warnOfLimits(s, result)
	switch {
	case err != nil && result.Phase == admin.Founding:
		return c.explain(err)
	case err != nil && result.Phase == admin.Completing:
		return errors.Join(file.report(s, backup, items, result), exit.Unreachable("the restore has ended, but the "+
			"cluster is incomplete after %v: %w; see 'weensydb cluster status'", c.Timeout, err))
	case err != nil:
		return explainLoad(err)
	}
	if err := s.Say(describeCreated(result.Created), nil); err != nil {
		return err
	}
	return file.report(s, backup, items, result)
}

// explainLoad adds advice and an exit code to an error of a restore in a cluster that refuses clients for it.
func explainLoad(err error) error {
	const advice = "the cluster serves no client until a restore has ended, so run this command again"
	switch {
	case errors.Is(err, shard.ErrSuperseded), errors.Is(err, shard.ErrNotRestoring):
		return exit.Refused("%w; see 'weensydb cluster status'", err)
	case errors.Is(err, context.DeadlineExceeded):
		return exit.Unreachable("%w; %s", err, advice)
	}
	return fmt.Errorf("%w; %s. If the backup does not fit, give another file or add a shard", err, advice)
}
