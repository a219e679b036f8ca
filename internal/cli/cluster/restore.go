package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/group"
	"weensydb/internal/core/recordkind"
	"weensydb/internal/textio"
	"weensydb/lock"
	"weensydb/store"
)

// restoreCommand loads a backup into a running cluster.
type restoreCommand struct {
	Remote
	File string `arg:"" name:"FILE" help:"A file written by weensydb backup."`

	CancelFlush bool `env:"-" help:"Leave out a delayed flush_all that was pending in the backup, and so keep the items."`
	backupfile.TokenFlag
}

// Help returns the detailed help text.
func (*restoreCommand) Help() string {
	return `Use it for a backup that is too large for one node. For a new cluster, prefer 'weensydb cluster ` +
		`create --restore', which keeps clients away by itself. The cluster must have shards enabled, and no ` +
		`items or messages. Keep clients away until the command has ended: the restore is not atomic. Watchers ` +
		`receive each item as a put. --timeout applies to each step.

Items keep their IDs and expiry times, and their CAS tokens unless memory is short. Messages are sent again in order, and get new numbers. Delayed messages keep their dates, and delivery counts begin again. Locks, request IDs and the outcomes of prepared transactions are not restored, and the command reports them. A backup with an open prepared transaction is refused. 'weensydb restore' keeps all of these.

` + backupfile.TokenHelp
}

// contents is what the first pass over a backup finds.
type contents struct {
	cluster.Restore
	backup                   backupfile.Backup
	messages                 []lock.Change
	locks, answers, prepared int64
	delayed                  bool // one of the messages
}

func (c *contents) note(position uint64, r *store.Record) error {
	switch e := &r.Effects[0]; e.Kind {
	case store.Put:
		c.AddItem(e)
	case store.Kind(lock.Sent), store.Kind(lock.Enqueued):
		c.addMessage(e.Lock.MessageNumber(position), e.Lock)
	case store.Kind(lock.Grant):
		c.locks++
	case store.Kind(lock.Answered), store.Committed, store.Aborted:
		c.answers++
	case store.Promise:
		c.prepared++
	default:
		return recordkind.Skip(recordkind.Upload, e.Kind)
	}
	return nil
}

// addMessage keeps the body and the delay of a message. Without a delay, it is a Sent, which every node accepts.
func (c *contents) addMessage(number uint64, e *lock.Effect) {
	message := lock.Effect{Kind: lock.Sent, Names: e.Names, Body: slices.Clone(e.Body)}
	if e.Until != 0 {
		message.Kind, message.Until, message.TTL = lock.Enqueued, e.Until, e.TTL
		c.delayed = true
	}
	c.AddMessage(message.Body)
	c.messages = append(c.messages, lock.Change{Position: number, Effect: message})
}

// Run executes the command.
func (c *restoreCommand) Run(s *session.Session) error {
	found, err := c.verify(s)
	if err != nil {
		return err
	}
	u := &upload{remote: &c.Remote}
	if err := u.begin(found); err != nil {
		return err
	}
	image := found.backup.Image
	backupfile.WarnOfFlush(s.Stderr, image, "To keep them, empty the cluster, and restore again with --cancel-flush")
	if err := c.load(s, u, image, found.messages); err != nil {
		return fmt.Errorf("%w; the cluster has a part of the backup, so empty it before the next attempt", err)
	}
	u.warnOfEvictions(s)
	return c.report(s, u, found)
}

// verify reads the whole backup, and applies the flags to what it has found.
func (c *restoreCommand) verify(s *session.Session) (*contents, error) {
	if info, err := os.Stat(c.File); c.File == files.Standard || err == nil && !info.Mode().IsRegular() {
		return nil, exit.Misused("%s is not a regular file; the backup is verified first, and then read again", c.File)
	}
	if err := c.CheckToken(); err != nil {
		return nil, err
	}
	found := new(contents)
	b, err := c.read(s, "verifying", found.note)
	if err == nil {
		err = b.CheckRestorable()
	}
	if err != nil {
		return nil, err
	}
	if found.prepared > 0 {
		return nil, exit.Refused("%s has an open prepared transaction, which only 'weensydb restore' can keep", c.File)
	}
	b.Positions, b.IDs = max(b.Positions, c.AfterToken), max(b.IDs, c.AfterToken)
	found.After.Position, found.After.NextID = b.RestoredNumbers()
	if c.CancelFlush {
		b.Image.FlushDue = store.Never
	}
	found.backup = b
	return found, nil
}

// report says what was restored, and what was not.
func (c *restoreCommand) report(s *session.Session, u *upload, found *contents) error {
	b := &found.backup
	if u.NewTokens {
		warn(s, "the items have new CAS tokens, because the shards have too little memory to keep the old ones")
	}
	if found.locks > 0 {
		fmt.Fprintf(s.Stderr, "weensydb: warning: not restored: %s\n", textio.Plural(found.locks, "lock", "locks"))
	}
	if found.answers > 0 {
		fmt.Fprintln(s.Stderr, "weensydb: warning: not restored: request IDs and the outcomes of prepared transactions")
	}
	items, messages := textio.Plural(b.Items, "item", "items"), textio.Plural(int64(len(found.messages)), "message", "messages")
	return s.Say(fmt.Sprintf("%s: restored %s and %s of position %d", c.File, items, messages, b.Position), nil)
}

// read passes each record of the backup to visit, one at a time.
func (c *restoreCommand) read(s *session.Session, doing string, visit func(uint64, *store.Record) error) (backupfile.Backup, error) {
	var mu sync.Mutex
	return backupfile.ReadFile(s, doing, c.File, func(block []byte) (items int64, err error) {
		mu.Lock()
		defer mu.Unlock()
		return backend.ReadBlock(block, visit)
	})
}

// messagesPerBlock keeps a call short, because each message takes a round.
const messagesPerBlock = 128

// load sends the items, then the messages, and then a delayed flush, which may be due.
func (c *restoreCommand) load(s *session.Session, u *upload, image store.Image, messages []lock.Change) error {
	_, err := c.read(s, "restoring", func(position uint64, r *store.Record) error {
		if e := &r.Effects[0]; e.Kind == store.Put && (e.Item.Expiry == store.Never || e.Item.Expiry > image.Clock) {
			u.addItem(position, r)
		}
		return u.err
	})
	if u.flush(); u.err == nil && err != nil {
		return err
	}
	slices.SortFunc(messages, lock.Change.Compare)
	for some := range slices.Chunk(messages, messagesPerBlock) {
		for _, m := range some {
			u.add(0, &store.Record{Effects: []store.Effect{{Lock: &m.Effect}}})
		}
		u.flush()
	}
	if image.FlushDue != 0 {
		u.add(0, &store.Record{Effects: []store.Effect{{Kind: store.FlushAt, Item: store.Item{Expiry: image.FlushDue}}}})
		u.flush()
	}
	return u.err
}

// An upload sends records in blocks, until the first error.
type upload struct {
	cluster.Begun
	remote *Remote
	block  []byte
	items  int64 // sent so far
	evicts bool  // the cluster has an eviction policy
	err    error
}

var errDelaysNeedFormat = fmt.Errorf(
	"the backup has delayed messages, which need cluster format %d; run 'weensydb cluster upgrade'", group.Jobs)

// begin waits until new shards have their slots, or the first shards would fill up.
func (u *upload) begin(backup *contents) error {
	return u.remote.call(func(ctx context.Context, admin cluster.Admin) error {
		status, err := admin.Status(ctx)
		for err == nil && status.Moving != nil && *status.Moving {
			time.Sleep(50 * time.Millisecond)
			if status, err = admin.Status(ctx); ctx.Err() != nil {
				err = errors.New("slots are still moving")
			}
		}
		if err == nil && backup.delayed && !group.Supports(status.Version, group.Jobs) {
			err = errDelaysNeedFormat
		}
		if err == nil {
			u.evicts = status.Eviction != store.EvictNone
			u.Begun, err = admin.BeginRestore(ctx, backup.Restore)
		}
		return err
	})
}

// warnOfEvictions reports if a cluster that evicts has fewer items than were sent.
func (u *upload) warnOfEvictions(s *session.Session) {
	if !u.evicts {
		return
	}
	err := u.remote.call(func(ctx context.Context, admin cluster.Admin) error {
		status, err := admin.Status(ctx)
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

func (u *upload) addItem(position uint64, r *store.Record) {
	if u.NewTokens {
		position, r.Effects[0].FreshCAS = 0, true
	}
	u.add(position, r)
	u.items++
}

func (u *upload) add(position uint64, r *store.Record) {
	if u.block = store.AppendItem(u.block, position, r); len(u.block) >= cluster.RestoreBytes*7/8 {
		u.flush()
	}
}

func (u *upload) flush() {
	if u.err == nil {
		u.err = u.remote.call(func(ctx context.Context, admin cluster.Admin) error { return admin.Restore(ctx, u.ID, u.block) })
	}
	u.block = u.block[:0]
}
