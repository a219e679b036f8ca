package watch

import (
	"errors"
	"testing"

	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/kindtest"
)

// logRecord appends a record to the log, and reports it to the Hub.
func (f *fixture) logRecord(r *store.Record) {
	_, status := f.config.Table.Shard().Log(nil, r.Effects...)
	if status != store.OK {
		f.t.Fatalf("the record has status %d", status)
	}
}

// watchAcross returns the error that a watcher gets between its events before and after r, or nil.
func watchAcross(t *testing.T, r *store.Record, resume bool) (err error) {
	withHub(t, 1<<20, func(f *fixture) {
		var c *consumer
		if !resume {
			c = f.follow("watched")
		}
		f.logRecord(kindtest.Record(store.Promise)) // r may commit it.
		before := f.set("watched", 1)
		f.logRecord(r)
		after := f.set("watched", 1)
		if resume {
			c = f.watch(Request{Key: []byte("watched"), Resume: true})
			c.want(0, 0)
		}
		c.want(before, 1)
		for e := (Event{}); err == nil && e.Position < after; {
			e, err, _ = c.next()
		}
	})
	return err
}

func TestLiveWatchHandlesEveryKind(t *testing.T) {
	kindtest.CheckLog(t, func(t *testing.T, r *store.Record) error { return watchAcross(t, r, false) })
}

func TestResumedWatchHandlesEveryKind(t *testing.T) {
	kindtest.CheckLog(t, func(t *testing.T, r *store.Record) error { return watchAcross(t, r, true) })
}

// A client must learn that it has lost events, even if the record also has a change that it could receive.
func TestUnhandledKindEndsAWatchAsCompacted(t *testing.T) {
	recordkind.Table[kindtest.Unknown] = recordkind.Properties{Name: "new", Subject: recordkind.Other}
	defer func() { recordkind.Table[kindtest.Unknown] = recordkind.Properties{} }()
	r := &store.Record{Effects: []store.Effect{{Kind: store.Remove, Key: []byte("watched")}, {Kind: kindtest.Unknown}}}
	for _, resume := range []bool{false, true} {
		err := watchAcross(t, r, resume)
		if !errors.Is(err, ErrCompacted) {
			t.Errorf("with Resume %v, the error is %v", resume, err)
		}
	}
}
