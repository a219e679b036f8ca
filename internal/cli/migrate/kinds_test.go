package migrate

import (
	"io"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/kindtest"
)

func TestExportHandlesEveryKind(t *testing.T) {
	kindtest.CheckSnapshot(t, func(_ *testing.T, r *store.Record) error {
		w := &LineWriter{Out: io.Discard}
		_, err := w.WriteBlock(store.AppendItem(nil, 1, r))
		return err
	})
}

func TestImportHandlesEveryKind(t *testing.T) {
	kindtest.CheckSnapshot(t, func(_ *testing.T, r *store.Record) error {
		if r.Effects[0].Kind == store.Put {
			return nil // An item needs a server, as in the other tests of imports.
		}
		i := &importer{tally: new(Tally)}
		return i.record(1, r)
	})
}
