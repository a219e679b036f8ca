package cluster

import (
	"errors"
	"testing"

	"weensydb/internal/base/slot"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/kindtest"
)

// partOf returns what a shard without slots copies of a record.
func partOf(r *store.Record, isFirstShard bool) ([]byte, error) {
	return appendOwned(nil, store.AppendItem(nil, 1, r), new(slot.Set), isFirstShard)
}

func TestBackupPartHandlesEveryKind(t *testing.T) {
	kindtest.CheckVerifier(t, func(_ *testing.T, r *store.Record) error {
		_, err := partOf(r, true)
		return err
	})
}

func TestBackupPartGivesEveryKindItsShard(t *testing.T) {
	kindtest.Each(t, func(t *testing.T, kind store.Kind) {
		leading := kindtest.Record(kind).Effects[0].Kind // Some kinds occur only within a prepared transaction.
		omitted := leading == store.Annotate || leading == store.Note
		belongsToFirst := recordkind.Table[leading].InSnapshot && leading != store.Put && !omitted
		first, _ := partOf(kindtest.Record(kind), true)
		if copied := len(first) > 0; copied != belongsToFirst {
			t.Errorf("shard 0 copies the record: %v, want %v", copied, belongsToFirst)
		}
		other, _ := partOf(kindtest.Record(kind), false)
		if len(other) > 0 {
			t.Error("another shard copies the record, although it has no slots")
		}
	})
}

func TestBackupPartRejectsEveryKindWithoutOwner(t *testing.T) {
	recordkind.Table[kindtest.Unknown] = recordkind.Properties{Name: "new", Subject: recordkind.Other, InSnapshot: true}
	defer func() { recordkind.Table[kindtest.Unknown] = recordkind.Properties{} }()
	_, err := partOf(kindtest.Record(kindtest.Unknown), true)
	if !errors.Is(err, recordkind.UnhandledError(kindtest.Unknown)) {
		t.Errorf("the error is %v, want an UnhandledError", err)
	}
}
