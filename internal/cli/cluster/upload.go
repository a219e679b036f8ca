package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/docker/go-units"

	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/lock"
	"weensydb/store"
)

// An upload sends records in blocks, until the first error.
type upload struct {
	admin.Begun
	remote *Remote
	blocks *admin.Upload
	block  []byte
	items  int64 // sent so far
	evicts bool  // the cluster has an eviction policy
	quotas bool  // one of its nodes has a quota file
	err    error
}

var errDelaysNeedFormat = fmt.Errorf(
	"the backup has delayed messages, which need cluster format %d; run 'weensydb cluster upgrade'", group.Jobs)

// begin waits until new shards have their slots, or the first shards would fill up.
func (u *upload) begin(backup *contents) error {
	return u.remote.call(func(ctx context.Context, client admin.Client) error {
		status, err := client.Status(ctx)
		for err == nil && status.Moving != nil && *status.Moving {
			time.Sleep(50 * time.Millisecond)
			if status, err = client.Status(ctx); ctx.Err() != nil {
				err = errors.New("slots are still moving")
			}
		}
		if err == nil && backup.delayed && !group.Supports(status.Version, group.Jobs) {
			err = errDelaysNeedFormat
		}
		if err == nil {
			u.evicts = status.Eviction != store.EvictNone
			u.quotas = status.HasQuotas()
			u.Begun, err = client.BeginRestore(ctx, backup.BackupSummary)
		}
		if err == nil {
			u.blocks = client.NewUpload(u.Begun)
		}
		return err
	})
}

// warnOfEvictions reports if a cluster that evicts has fewer items than were sent.
func (u *upload) warnOfEvictions(s *session.Session) {
	if !u.evicts {
		return
	}
	err := u.remote.call(func(ctx context.Context, client admin.Client) error {
		status, err := client.Status(ctx)
		missing := u.items
		for _, shard := range status.Shards {
			missing -= shard.Items
		}
		if err == nil && missing > 0 {
			warn(s, fmt.Sprintf("%d of the items were evicted or have expired during the restore", missing))
		}
		return err
	})
	if err != nil {
		warn(s, "cannot tell whether items were evicted during the restore: "+err.Error())
	}
}

// warnOfOverruns reports the quotas that the restored data exceeds.
func (u *upload) warnOfOverruns(s *session.Session) {
	if !u.quotas {
		return
	}
	var overruns []admin.Overrun
	err := u.remote.call(func(ctx context.Context, client admin.Client) (err error) {
		overruns, err = client.Overruns(ctx)
		return err
	})
	if err != nil {
		warn(s, fmt.Sprintf("cannot tell whether the restore has exceeded a quota: %v; see 'weensydb stats quotas'", err))
	}
	for _, o := range overruns {
		used, size := units.BytesSize(float64(o.Used)), units.BytesSize(float64(o.Size))
		warn(s, fmt.Sprintf("the prefix %q has %s on shard %d, which exceeds its quota of %s; "+
			"it takes no more data until you raise the quota or delete some", o.Prefix, used, o.Shard, size))
	}
}

func (u *upload) addItem(position uint64, r *store.Record) {
	if u.NewTokens {
		position, r.Effects[0].FreshCAS = 0, true
	}
	u.items++
	if u.add(position, r) {
		u.send()
	}
}

// messagesPerBlock keeps a call short, because each message takes a round.
const messagesPerBlock = 128

// addMessages sends one block at a time, which keeps the order.
func (u *upload) addMessages(s *session.Session, messages []lock.Change) {
	shown := progress.NewLines("restoring", s.Stderr)
	shown.Items, shown.Unit = true, "messages"
	defer shown.End()
	for i := 0; i < len(messages) && u.err == nil; i++ {
		full := u.add(0, &store.Record{Effects: []store.Effect{{Lock: &messages[i].Effect}}})
		if done := i + 1; full || done%messagesPerBlock == 0 || done == len(messages) {
			u.flush()
			shown.Show(int64(done), int64(len(messages)))
		}
	}
}

// add appends a record to the block, and reports whether that must be sent now.
func (u *upload) add(position uint64, r *store.Record) (full bool) {
	u.block = store.AppendItem(u.block, position, r)
	return len(u.block) >= admin.RestoreBytes*7/8
}

// send starts to send the block.
func (u *upload) send() {
	if u.err == nil && len(u.block) > 0 {
		u.err = u.remote.withTimeout(func(ctx context.Context) error { return u.blocks.Send(ctx, u.block) })
	}
	u.block = u.block[:0]
}

// flush returns when all records are stored, so that no later one passes them.
func (u *upload) flush() {
	u.send()
	if u.err == nil {
		u.err = u.remote.withTimeout(u.blocks.Wait)
	}
}
