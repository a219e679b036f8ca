package gateway

import (
	"testing"

	"weensydb/internal/testutil/kindtest"
	"weensydb/store"
)

func TestRestoreRejectsEveryKindThatItIsNotSent(t *testing.T) {
	kindtest.CheckRejections(t, func(t *testing.T, r *store.Record) error {
		g := &Gateway{life: t.Context()}
		return g.Restore(t.Context(), store.Numbers{}, store.AppendItem(nil, 1, r))
	})
}
