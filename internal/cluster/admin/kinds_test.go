package admin

import (
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/kindtest"
)

func TestClusterRestoreHandlesEveryKind(t *testing.T) {
	kindtest.CheckSnapshot(t, func(_ *testing.T, r *store.Record) error { return new(Backup).Note(1, r) })
}
