package replay

import (
	"hash/maphash"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/kindtest"
)

func emptyState(t *testing.T) *state {
	s := newState("", &Resources{TempDir: t.TempDir()})
	t.Cleanup(s.close)
	return s
}

func TestArchiveReplayHandlesEveryKind(t *testing.T) {
	kindtest.CheckLog(t, func(t *testing.T, r *store.Record) error {
		s := emptyState(t)
		testutil.Must(t, s.apply(&record{Record: *kindtest.Record(store.Promise), position: 1})) // r may commit it.
		err := s.apply(&record{Record: *r, position: 2})
		if err != nil || r.Effects[0].Kind != store.Promise {
			return err
		}
		return s.apply(&record{Record: *kindtest.Record(store.Committed), position: 3})
	})
}

func TestArchiveBaseHandlesEveryKind(t *testing.T) {
	load := func(t *testing.T, r *store.Record) error {
		_, err := eachInBlock(store.AppendItem(nil, 1, r), emptyState(t).load)
		return err
	}
	kindtest.CheckVerifier(t, load)
	kindtest.CheckRejections(t, load)
}

func TestArchiveComparisonHandlesEveryKind(t *testing.T) {
	kindtest.CheckSnapshot(t, func(_ *testing.T, r *store.Record) error {
		f := &fingerprint{seed: maphash.MakeSeed()}
		return f.add(&record{Record: *r, position: 1})
	})
}
