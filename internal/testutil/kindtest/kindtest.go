// Package kindtest checks that a consumer of records decides about every kind in package recordkind.
// Its checks modify recordkind.Table, so the tests that call them must not be parallel.
package kindtest

import (
	"errors"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
)

// Unknown is a kind without a row.
const Unknown store.Kind = 255

// A Consumer passes a record to a new instance of the code under test, and returns its error.
type Consumer func(t *testing.T, r *store.Record) error

// Each runs a subtest for each kind that has a row.
func Each(t *testing.T, test func(t *testing.T, kind store.Kind)) {
	for kind, row := range recordkind.Table {
		if row.Subject != recordkind.Undefined {
			t.Run(row.Name, func(t *testing.T) { test(t, store.Kind(kind)) })
		}
	}
}

// CheckLog checks that a consumer accepts every kind, and rejects the kinds that it has not been taught.
func CheckLog(t *testing.T, consume Consumer) {
	Each(t, func(t *testing.T, kind store.Kind) { wantAccepted(t, kind, consume) })
	CheckRejections(t, consume)
}

// CheckSnapshot is CheckLog for a consumer that receives only the records of snapshots.
func CheckSnapshot(t *testing.T, consume Consumer) {
	Each(t, func(t *testing.T, kind store.Kind) {
		if recordkind.Table[kind].InSnapshot {
			wantAccepted(t, kind, consume)
		}
	})
	CheckRejections(t, consume)
}

// CheckVerifier checks that a consumer accepts exactly the kinds that a snapshot may hold.
func CheckVerifier(t *testing.T, consume Consumer) {
	wantRejected := func(t *testing.T, effects ...store.Effect) {
		err := consume(t, &store.Record{Now: 1, Effects: effects})
		if !errors.Is(err, store.ErrRecord) {
			t.Errorf("no snapshot has this record, but the error is %v", err)
		}
	}
	Each(t, func(t *testing.T, kind store.Kind) {
		if recordkind.Table[kind].InSnapshot {
			wantAccepted(t, kind, consume)
		} else {
			wantRejected(t, Effect(kind))
		}
	})
	t.Run("two items", func(t *testing.T) { wantRejected(t, Effect(store.Put), Effect(store.Put)) })
	t.Run("prepared flush", func(t *testing.T) { wantRejected(t, Effect(store.Promise), Effect(store.FlushIt)) })
	t.Run("no row", func(t *testing.T) { wantRejected(t, Effect(Unknown)) })
}

func wantAccepted(t *testing.T, kind store.Kind, consume Consumer) {
	err := consume(t, Record(kind))
	if err != nil {
		t.Errorf("this consumer must handle or ignore the kind %q (see package recordkind): %v",
			recordkind.Table[kind].Name, err)
	}
}

// CheckRejections checks that a consumer fails on a kind without a row, and on new kinds that only have a row.
func CheckRejections(t *testing.T, consume Consumer) {
	t.Run("no row", func(t *testing.T) {
		if consume(t, Record(Unknown)) == nil {
			t.Error("this consumer passes over a kind that has no row")
		}
	})
	for _, row := range []recordkind.Properties{
		{Name: "new kind for items", Fields: recordkind.Key, Subject: recordkind.OneItem, InSnapshot: true},
		{Name: "new kind for locks", Fields: recordkind.Names, Subject: recordkind.Locks, InSnapshot: true},
		{Name: "new other kind", Subject: recordkind.Other, InSnapshot: true},
	} {
		t.Run(row.Name, func(t *testing.T) {
			recordkind.Table[Unknown] = row
			defer func() { recordkind.Table[Unknown] = recordkind.Properties{} }()
			err := consume(t, Record(Unknown))
			if !errors.Is(err, recordkind.UnhandledError(Unknown)) && !errors.Is(err, store.ErrRecord) {
				t.Errorf("this consumer has not been taught the kind, but its error is %v", err)
			}
		})
	}
}

// Record returns a valid record with an effect of a kind.
func Record(kind store.Kind) *store.Record {
	if kind == store.Hold || kind == store.Kind(lock.Pinned) {
		return &store.Record{Now: 1, Effects: []store.Effect{Effect(store.Promise), Effect(kind)}}
	}
	return &store.Record{Now: 1, Effects: []store.Effect{Effect(kind)}}
}

// Effect returns an effect of a kind, with a value in each field that its row lists.
func Effect(kind store.Kind) store.Effect {
	row := recordkind.Table[kind]
	has := func(fields recordkind.Fields) bool { return row.Fields&fields != 0 }
	var e store.Effect
	if has(recordkind.Item | recordkind.Value) {
		e = store.Annotation("", []byte("value")) // No other constructor sets a value.
	}
	if kind == store.Note { // session, user, batch, deadline, lead, index, slot, position, and the result NotFound
		e = store.Annotation("", []byte("session!\x00\x01\x02\x00\x00\x03\x00\x01\x00"))
	}
	e.Kind, e.Key = kind, nil
	if has(recordkind.Item | recordkind.Key) {
		e.Key = []byte("key")
	}
	if has(recordkind.Item | recordkind.Expiry) {
		e.Item.Expiry = 2000
	}
	if row.Subject != recordkind.Locks {
		return e
	}
	e.Lock = &lock.Effect{Kind: lock.Kind(kind)}
	if has(recordkind.Names) {
		e.Lock.Names = []string{"name"}
	}
	if has(recordkind.Number) {
		e.Lock.Number = 3
	}
	if has(recordkind.TTL) {
		e.Lock.TTL = 400
	}
	if has(recordkind.Delay) {
		e.Lock.Until, e.Lock.TTL = 2000, 400
	}
	if has(recordkind.History) {
		e.Lock.Place, e.Lock.Deliveries = 5, 2
	}
	if has(recordkind.ID) {
		e.Lock.ID = "id"
	}
	if has(recordkind.Body) {
		e.Lock.Body = []byte("body")
	}
	return e
}
