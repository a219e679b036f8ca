package archive

import (
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/kindtest"
)

func TestListOfChangesHandlesEveryKind(t *testing.T) {
	kindtest.CheckLog(t, func(_ *testing.T, r *store.Record) error {
		record := archive.Record{Position: 1, Data: r.AppendTo(nil)}
		return describeChanges(record, timeSpan{until: r.Now}, nil, func(int64, string) {})
	})
}
