package migrate

import (
	"weensydb/internal/backend"
	"weensydb/internal/cli/remote"
	"weensydb/internal/core/recordkind"
	"weensydb/lock"
	"weensydb/store"
)

// ImportRecords stores the items of a backup through conn. read passes each of its blocks to readBlock,
// possibly from several goroutines.
func ImportRecords(read func(readBlock func([]byte) (int64, error)) error, conn *remote.Client, t *Tally) error {
	to := newImporter(conn, t)
	err := read(func(block []byte) (int64, error) { return backend.ReadBlock(block, to.record) })
	return t.ended(to.finish(err))
}

// record puts an item of a backup, or counts what is not one.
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
	case store.Kind(lock.Sent):
		i.tally.count(&i.tally.messages)
	case store.Promise:
		i.tally.count(&i.tally.prepared)
	default:
		return recordkind.Skip(recordkind.Import, e.Kind)
	}
	return nil
}
