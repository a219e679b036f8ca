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
	"weensydb/store"
)

// RestoreFlags are the flags of create that concern a backup.
type RestoreFlags struct {
	Restore     *string `env:"-" placeholder:"FILE" help:"Load this backup before the cluster serves any client."`
	CancelFlush bool    `env:"-" help:"With --restore: keep the items despite the backup's pending flush_all."`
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
	file := &restoreCommand{Remote: c.Remote, File: *c.Restore, CancelFlush: c.CancelFlush, TokenFlag: c.TokenFlag}
	found, err := file.verify(s)
	if err != nil {
		return err
	}
	for _, m := range found.messages {
		found.Largest = max(found.Largest, int64(len(m.Effect.Body)))
	}
	backupfile.WarnOfFlush(s.Stderr, found.backup.Image,
		"To keep them, empty the cluster afterwards, and run 'weensydb cluster restore --cancel-flush'")
	creation.Restore = &found.BackupSummary
	if err := c.step(creation.Found); err != nil {
		return c.explain(err)
	}
	u, err := c.load(s, creation, file, found)
	if err != nil {
		return explainLoad(err)
	}
	var status admin.Status
	err = c.step(func(ctx context.Context) (err error) {
		status, err = creation.Await(ctx)
		return err
	})
	if err != nil {
		return errors.Join(file.report(s, u, found), exit.Unreachable("the restore has ended, but the cluster is "+
			"incomplete after %v: %w; see 'weensydb cluster status'", c.Timeout, err))
	}
	if err := s.Say(describeCreated(status), nil); err != nil {
		return err
	}
	return file.report(s, u, found)
}

// step runs do within the timeout.
func (c *createCommand) step(do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), c.Timeout)
	defer cancel()
	return do(ctx)
}

// load makes one attempt to load a restoring cluster, and ends that state.
func (c *createCommand) load(s *session.Session, creation *admin.Creation, file *restoreCommand,
	found *contents) (*upload, error) {
	if err := c.step(creation.BeginLoad); err != nil {
		return nil, err
	}
	err := c.step(func(ctx context.Context) error {
		_, err := creation.Await(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	file.chosen = creation.Contact()
	u := &upload{remote: &file.Remote}
	if err := u.begin(found); err != nil {
		return nil, err
	}
	image := found.backup.Image
	flushDue := image.FlushDue
	image.FlushDue = store.Never // EndLoad schedules it
	if err := file.load(s, u, image, found.messages); err != nil {
		return nil, err
	}
	u.warnOfEvictions(s)
	u.warnOfOverruns(s)
	return u, c.step(func(ctx context.Context) error { return creation.EndLoad(ctx, flushDue) })
}

// explainLoad adds advice and an exit code to an error of load.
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
