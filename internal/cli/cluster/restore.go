package cluster

import (
	"fmt"
	"os"
	"slices"
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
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
	admin.BackupSummary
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
	u.warnOfOverruns(s)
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
	shown := progress.NewLines(doing, s.Stderr)
	return backupfile.ReadFile(s, shown, c.File, func(block []byte) (items int64, err error) {
		mu.Lock()
		defer mu.Unlock()
		return backend.ReadBlock(block, visit)
	})
}

// load sends the items, then the messages, and then a delayed flush, which may be due.
func (c *restoreCommand) load(s *session.Session, u *upload, image store.Image, messages []lock.Change) error {
	defer u.blocks.Close()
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
	u.addMessages(s, messages)
	if image.FlushDue != 0 {
		u.add(0, &store.Record{Effects: []store.Effect{{Kind: store.FlushAt, Item: store.Item{Expiry: image.FlushDue}}}})
		u.flush()
	}
	return u.err
}
