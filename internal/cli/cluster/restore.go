package cluster

import (
	"context"
	"fmt"
	"os"
	"sync"

	"github.com/docker/go-units"

	"weensydb/internal/backend"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/store"
)

// restoreCommand loads a backup into a running cluster.
type restoreCommand struct {
	Remote
	File string `arg:"" name:"FILE" help:"A file written by weensydb backup."`

	backupfile.FlushFlag
	backupfile.TokenFlag
}

// Help returns the detailed help text.
func (*restoreCommand) Help() string {
	return `Use it for a backup that is too large for one node. For a new cluster, use 'weensydb cluster ` +
		`create --restore'. The cluster must have shards enabled, and no items or messages. It refuses clients until ` +
		`the restore has ended, provided that it has format 10 or later. If the command fails or is interrupted, run ` +
		`it again: it empties the cluster and repeats the load. Running watches receive each item as a put. --timeout ` +
		`applies to each step.

Items keep their IDs and expiry times, and their CAS tokens unless memory is short. Messages are sent again in order, and get new numbers. Delayed messages keep their dates, and delivery counts begin again. Locks, request IDs and the outcomes of prepared transactions are not restored, and the command reports them. A backup with an open prepared transaction is refused. 'weensydb restore' keeps all of these.

` + backupfile.TokenHelp
}

// Run executes the command.
func (c *restoreCommand) Run(s *session.Session) error {
	backup, items, err := c.verify(s)
	if err != nil {
		return err
	}
	options := c.options(s)
	err = c.call(func(_ context.Context, client admin.Client) error {
		options.Client = client
		return nil
	})
	if err != nil {
		return err
	}
	result, err := admin.Restore(context.Background(), backup, options)
	switch {
	case err == nil:
	case result.Phase == admin.Completing:
		warn(s, fmt.Sprintf("cannot tell whether all nodes serve clients again: %v; see 'weensydb cluster status'", err))
	case result.Closed:
		return explainLoad(err)
	case result.MaybeClosed:
		return fmt.Errorf("%w; the cluster may refuse clients until a restore has ended, so run this command again", err)
	case result.Phase == admin.Loading:
		return fmt.Errorf("%w; the cluster has a part of the backup, so empty it before the next attempt", err)
	default:
		return err
	}
	warnOfLimits(s, result)
	return c.report(s, backup, items, result)
}

// options returns the options that both commands have in common.
func (c *restoreCommand) options(s *session.Session) admin.RestoreOptions {
	return admin.RestoreOptions{
		AfterToken: c.AfterToken, Timeout: c.Timeout, Explain: c.explainCall,
		Progress: func() (func(done, total int64), func()) {
			shown := progress.NewLines("restoring", s.Stderr)
			shown.Items, shown.Unit = true, "messages"
			return shown.Show, shown.End
		},
	}
}

// verify reads the whole backup, and counts its items.
func (c *restoreCommand) verify(s *session.Session) (backup *admin.Backup, items int64, err error) {
	if info, err := os.Stat(c.File); c.File == files.Standard || err == nil && !info.Mode().IsRegular() {
		return nil, 0, exit.Misused("%s is not a regular file; the backup is verified first, and then read again", c.File)
	}
	if err := c.CheckToken(); err != nil {
		return nil, 0, err
	}
	backup = new(admin.Backup)
	file, err := c.read(s, "verifying", backup.Note)
	if err == nil {
		err = file.CheckRestorable()
	}
	if err == nil && backup.Prepared > 0 {
		err = exit.Refused("%s has an open prepared transaction, which only 'weensydb restore' can keep", c.File)
	}
	if err == nil {
		backupfile.WarnOfFlush(s.Stderr, file.Image.FlushDue)
	}
	backup.Info, backup.Image = file.SnapshotInfo, file.Image
	backup.Read = func(visit func(uint64, *store.Record) error) error {
		_, err := c.read(s, "restoring", visit)
		return err
	}
	return backup, file.Items, err
}

// read passes each record of the backup to visit, one at a time.
func (c *restoreCommand) read(s *session.Session, doing string, visit func(uint64, *store.Record) error) (backupfile.Backup, error) {
	var mu sync.Mutex
	shown := progress.NewLines(doing, s.Stderr)
	return backupfile.ReadFile(s, shown, c.File, func(block []byte) (items int64, err error) {
		mu.Lock()
		defer mu.Unlock()
		return backend.ReadBlock(block, visit)
	})
}

// warnOfLimits reports the items that were evicted, and the quotas that the restored data exceeds.
func warnOfLimits(s *session.Session, result admin.RestoreResult) {
	if result.Evicted > 0 {
		warn(s, fmt.Sprintf("%d of the items were evicted or have expired during the restore", result.Evicted))
	}
	if err := result.EvictedErr; err != nil {
		warn(s, "cannot tell whether items were evicted during the restore: "+err.Error())
	}
	if err := result.OverrunErr; err != nil {
		warn(s, fmt.Sprintf("cannot tell whether the restore has exceeded a quota: %v; see 'weensydb stats quotas'", err))
	}
	for _, o := range result.Overruns {
		used, size := units.BytesSize(float64(o.Used)), units.BytesSize(float64(o.Size))
		warn(s, fmt.Sprintf("the prefix %q has %s on shard %d, which exceeds its quota of %s; "+
			"it takes no more data until you raise the quota or delete some", o.Prefix, used, o.Shard, size))
	}
}

// report says what was restored, and what was not.
func (c *restoreCommand) report(s *session.Session, backup *admin.Backup, items int64, result admin.RestoreResult) error {
	if result.NewTokens {
		warn(s, "the items have new CAS tokens, because the shards have too little memory to keep the old ones")
	}
	if backup.Locks > 0 {
		warn(s, "not restored: "+textio.Plural(backup.Locks, "lock", "locks"))
	}
	if backup.Answers > 0 {
		warn(s, "not restored: request IDs and the outcomes of prepared transactions")
	}
	messages := textio.Plural(int64(len(backup.Messages)), "message", "messages")
	return s.Say(fmt.Sprintf("%s: restored %s and %s of position %d",
		c.File, textio.Plural(items, "item", "items"), messages, backup.Info.Position), nil)
}
