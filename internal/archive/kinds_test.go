package archive_test

import (
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/kindtest"
)

func TestSegmentHeaderHandlesEveryKind(t *testing.T) {
	kindtest.CheckLog(t, func(_ *testing.T, r *store.Record) error {
		return new(archive.Builder).Add(archive.Record{Position: 1, Data: r.AppendTo(nil)})
	})
}
