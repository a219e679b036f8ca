package migrate

import (
	"fmt"
	"strings"

	"weensydb/internal/backend"
	"weensydb/internal/cli/remote"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// ImportRecords stores the items of a backup through conn, and then its messages if the options select them.
// read passes each of its blocks to readBlock, possibly from several goroutines.
func ImportRecords(
	backup wal.SnapshotInfo, read func(readBlock func([]byte) (int64, error)) error, conn *remote.Client, t *Tally,
	newMessageBar func() Progress,
) error {
	readAll := func(to *importer) error {
		return read(func(block []byte) (int64, error) { return backend.ReadBlock(block, to.record) })
	}
	identify := func(*backlog, string) (string, error) { return fmt.Sprint(backup.Identity, " ", backup.Position), nil }
	return importAll(conn, t, newMessageBar, readAll, identify)
}

// An identifier returns a text that identifies the source of the sorted messages of a mailbox.
type identifier func(b *backlog, mailbox string) (string, error)

// importAll imports the items that read passes to an importer, and then the messages.
func importAll(
	conn *remote.Client, t *Tally, newMessageBar func() Progress, read func(*importer) error, identify identifier,
) (err error) {
	var messages *backlog
	if t.Messages {
		if messages, err = newBacklog(); err != nil {
			return err
		}
		defer messages.close()
	}
	to := newImporter(conn, t)
	to.backlog = messages
	err = to.finish(read(to))
	if err != nil || !t.Messages {
		return t.ended(err)
	}
	if to.policy == store.EvictAny && len(messages.boxes) > 0 {
		fmt.Fprintln(t.Out, "weensydb: warning: this server can evict the progress keys; another run would then add the messages again")
	}
	return t.ended(importMessages(messages, identify, conn, t, newMessageBar()))
}

// record puts an item or a message of a backup, or counts what is neither.
func (i *importer) record(position uint64, r *store.Record) error {
	switch e := &r.Effects[0]; e.Kind {
	case store.Put:
		it := movedItem{
			key: e.Key, value: e.AppendValue(nil),
			flags: e.Item.Flags, expiry: e.Item.Expiry, cas: e.Item.CAS, stale: e.Item.Stale, won: e.Item.Won,
		}
		if e.FreshCAS {
			it.cas = position
		}
		return i.put(&it, itemName{key: string(e.Key)})
	case store.Kind(lock.Grant):
		i.tally.count(&i.tally.locks)
	case store.Kind(lock.Sent), store.Kind(lock.Enqueued):
		return i.message(e.Lock.MessageNumber(position), e.Lock)
	case store.Promise:
		i.tally.count(&i.tally.prepared)
	default:
		return recordkind.Skip(recordkind.Import, e.Kind)
	}
	return nil
}

// message keeps a message for importMessages, or counts it as left out.
func (i *importer) message(number uint64, e *lock.Effect) error {
	switch {
	case !i.Messages:
		i.tally.count(&i.tally.messages)
	case !strings.HasPrefix(e.Names[0], i.Prefix):
		i.tally.count(&i.tally.unselectedMessages)
	default:
		return i.backlog.add(number, e)
	}
	return nil
}
