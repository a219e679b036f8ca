package store_test

import (
	"bytes"
	"cmp"
	"errors"
	"testing"

	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/kindtest"
)

func emptyTable(t *testing.T) *store.Table { return newMember(t, new([][]byte), 64<<20).Table }

func TestEveryKindIsParsedAsItWasEncoded(t *testing.T) {
	kindtest.Each(t, func(t *testing.T, kind store.Kind) {
		record := kindtest.Record(kind)
		data := record.AppendTo(nil)
		if record.Size() != len(data) {
			t.Errorf("Size is %d, but the record has %d bytes", record.Size(), len(data))
		}
		parsed, err := store.ParseRecord(data)
		testutil.Must(t, err)
		again := parsed.AppendTo(nil)
		if !bytes.Equal(again, data) {
			t.Errorf("%x is encoded again as %x", data, again)
		}
	})
}

func TestParserRejectsEveryKindWithoutARow(t *testing.T) {
	for kind, row := range recordkind.Table {
		_, err := store.ParseRecord([]byte{1, byte(kind)})
		if row.Subject == recordkind.Undefined && !errors.Is(err, store.ErrRecord) {
			t.Errorf("kind %d has the error %v", kind, err)
		}
	}
}

func TestReplayHandlesEveryKind(t *testing.T) {
	kindtest.CheckLog(t, func(t *testing.T, r *store.Record) error {
		return emptyTable(t).Replay(1, r.AppendTo(nil))
	})
}

func TestReplayerHandlesEveryKind(t *testing.T) {
	kindtest.CheckLog(t, func(t *testing.T, r *store.Record) error {
		replayer := emptyTable(t).NewReplayer(2)
		err := replayer.Replay(1, r.AppendTo(nil))
		return cmp.Or(err, replayer.Close())
	})
}

func TestSurveyHandlesEveryKind(t *testing.T) {
	kindtest.CheckLog(t, func(t *testing.T, r *store.Record) error {
		_, err := emptyTable(t).ReplayCurrent(1, func(table *store.Table) error {
			return table.Replay(1, r.AppendTo(nil))
		})
		return err
	})
}

func TestRestoreHandlesEveryKind(t *testing.T) {
	restore := func(t *testing.T, r *store.Record) error { return emptyTable(t).Restore(1, r.AppendTo(nil)) }
	kindtest.CheckVerifier(t, restore)
	kindtest.CheckRejections(t, restore)
}

func TestPreparedTransactionRejectsEveryKindThatItWouldDrop(t *testing.T) {
	for name, load := range map[string]func(*store.Table, uint64, []byte) error{
		"log": (*store.Table).Replay, "snapshot": (*store.Table).Restore,
	} {
		t.Run(name, func(t *testing.T) {
			kindtest.CheckRejections(t, func(t *testing.T, r *store.Record) error {
				prepared := kindtest.Record(store.Promise)
				prepared.Effects = append(prepared.Effects, r.Effects...)
				return load(emptyTable(t), 1, prepared.AppendTo(nil))
			})
		})
	}
}
