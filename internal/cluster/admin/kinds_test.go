package admin

import (
	"testing"

	"weensydb/internal/testutil/kindtest"
	"weensydb/store"
)

func TestClusterRestoreHandlesEveryKind(t *testing.T) {
	kindtest.CheckSnapshot(t, func(_ *testing.T, r *store.Record) error { return new(Backup).Note(1, r) })
}
