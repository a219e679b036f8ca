package embedded

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil/dbtest"
)

// events pulls from a watch.
type events func() (weensydb.Event, error, bool)

func watch(t *testing.T, db *weensydb.DB, prefix string, options ...weensydb.WatchOption) events {
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	next, stop := iter.Pull2(db.Watch(ctx, prefix, options...))
	t.Cleanup(func() { cancel(); stop() })
	return next
}

// changes returns the changes of the next Event that has any.
func (next events) changes() ([]weensydb.Change, error) {
	for {
		if event, err, _ := next(); err != nil || len(event.Changes) > 0 {
			return event.Changes, err
		}
	}
}

func (next events) wantKey(t *testing.T, key string) weensydb.Change {
	t.Helper()
	changes, err := next.changes()
	if must(t, err); changes[0].Item.Key != key {
		t.Fatalf("the next change is of %q, want %q", changes[0].Item.Key, key)
	}
	return changes[0]
}

func (next events) wantError(t *testing.T, want error, text string) {
	t.Helper()
	if _, err := next.changes(); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		t.Fatalf("%v, want %v with %q", err, want, text)
	}
}

func position(t *testing.T, db *weensydb.DB) uint64 {
	t.Helper()
	p, err := db.Position(t.Context())
	must(t, err)
	return p
}

func TestWatchDeliversCopies(t *testing.T) {
	ctx, db := t.Context(), openEmbedded(t, weensydb.Config{})
	prefix, exact := watch(t, db, "a"), watch(t, db, "a", weensydb.ExactKey())
	prefix()
	exact()
	must(t, db.Set(ctx, "ab", nil))
	must(t, db.Set(ctx, "b", nil))
	must(t, db.Set(ctx, "a", []byte("value"), weensydb.Flags(7), weensydb.TTL(time.Hour)))
	want, err := db.Get(ctx, "a")
	must(t, err)
	must(t, db.Delete(ctx, "a"))
	prefix.wantKey(t, "ab")
	for _, w := range []events{prefix, exact} {
		got := w.wantKey(t, "a")
		if got.Kind != weensydb.Stored || fmt.Sprint(got.Item) != fmt.Sprint(want) {
			t.Errorf("%+v, want %+v", got, want)
		}
		clear(got.Item.Value)
		if got := w.wantKey(t, "a"); got.Kind != weensydb.Deleted {
			t.Errorf("%+v, want a deletion", got)
		}
	}
}

func TestWatchEnds(t *testing.T) {
	cache := dbtest.Open(t, weensydb.Config{Cache: true})
	watch(t, cache, "").wantError(t, weensydb.ErrNoLog, "")
	_, err := cache.Position(t.Context())
	wantError(t, err, "Position", "", weensydb.ErrNoLog)

	db := openEmbedded(t, weensydb.Config{Durability: weensydb.DurabilityNone})
	watch(t, db, strings.Repeat("k", 251)).wantError(t, weensydb.ErrKey, "")
	watch(t, db, "", weensydb.ExactKey()).wantError(t, weensydb.ErrKey, "")
	watch(t, db, "", weensydb.After(9)).wantError(t, weensydb.ErrCompacted, "ahead")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, err = range db.Watch(ctx, "a") {
		cancel()
	}
	wantError(t, err, "Watch", "a", context.Canceled)

	w := watch(t, db, "a")
	w()
	must(t, db.Set(t.Context(), "a", nil))
	must(t, db.Set(t.Context(), "b", nil))
	end := position(t, db)
	must(t, db.Close())
	w.wantKey(t, "a")
	if last, err, _ := w(); err != nil || last.Position != end {
		t.Errorf("the last event is %+v (%v), want progress to %d", last, err, end)
	}
	w.wantError(t, weensydb.ErrClosed, "")
	watch(t, db, "").wantError(t, weensydb.ErrClosed, "")
}

func TestWatchResumesAfterRestart(t *testing.T) {
	ctx, config := t.Context(), weensydb.Config{Dir: t.TempDir(), Memory: 16 << 20, SegmentSize: 4 << 20}
	db, value := openEmbedded(t, config), make([]byte, 1000<<10)
	for range 7 {
		must(t, db.Set(ctx, "large", value))
	}
	recent := position(t, db) // less than 2 MiB before the end, in the segment before the last
	must(t, db.Set(ctx, "a", value))
	must(t, db.Set(ctx, "b", value))
	must(t, db.Close())
	db = openEmbedded(t, config)
	watch(t, db, "", weensydb.After(0)).wantError(t, weensydb.ErrCompacted, "older")
	w := watch(t, db, "", weensydb.After(recent))
	w.wantKey(t, "a")
	w.wantKey(t, "b")
}

func TestWatchResumesAfterRestore(t *testing.T) {
	ctx, db, dir := t.Context(), openEmbedded(t, weensydb.Config{}), t.TempDir()
	var backup bytes.Buffer
	must(t, db.Set(ctx, "saved", nil))
	must(t, db.Backup(ctx, &backup))
	must(t, db.Set(ctx, "lost", nil))
	lost := position(t, db)
	_, err := wal.RestoreTo(wal.RestoreOptions{Dir: dir, Workers: 1}, &backup)
	must(t, err)
	db = openEmbedded(t, weensydb.Config{Dir: dir})
	restored := position(t, db)
	watch(t, db, "", weensydb.After(0)).wantError(t, weensydb.ErrCompacted, "older")
	must(t, db.Set(ctx, "new", nil))
	watch(t, db, "", weensydb.After(restored)).wantKey(t, "new")
	watch(t, db, "", weensydb.After(lost)).wantError(t, weensydb.ErrCompacted, "gap")
}

func TestWatchResumesAfterStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := openEmbedded(t, weensydb.Config{Memory: 64 << 20})
		w := watch(t, db, "")
		w()
		for i := range 6 {
			must(t, db.Set(t.Context(), fmt.Sprint(i), make([]byte, 1000<<10)))
		}
		time.Sleep(2 * time.Second)
		for i := range 6 {
			w.wantKey(t, fmt.Sprint(i))
		}
	})
}

// TestListThenWatch lists and follows counters while they are incremented.
func TestListThenWatch(t *testing.T) {
	ctx, db := t.Context(), openEmbedded(t, weensydb.Config{Durability: weensydb.DurabilityNone})
	const writers, writes = 4, 500
	must(t, db.Set(ctx, "other", nil))
	start := position(t, db)
	for i := range writers {
		must(t, db.Set(ctx, fmt.Sprint("n/", i), []byte("0")))
		go func() {
			for range writes {
				if _, err := db.Increment(ctx, fmt.Sprint("n/", i), 1); err != nil && ctx.Err() == nil {
					t.Error(err)
				}
			}
		}()
	}
	from, counters := position(t, db), map[string]int{}
	for item, err := range db.All(ctx, "n/") {
		must(t, err)
		counters[item.Key], _ = strconv.Atoi(string(item.Value))
	}
	w, watched := watch(t, db, "n/", weensydb.After(from)), map[string]int{}
	for range writers*(1+writes) - int(from-start) {
		changes, err := w.changes()
		must(t, err)
		key := changes[0].Item.Key
		n, _ := strconv.Atoi(string(changes[0].Item.Value))
		if last, seen := watched[key]; seen && n != last+1 || n > counters[key]+1 {
			t.Fatalf("%s is %d after %d", key, n, counters[key])
		}
		watched[key], counters[key] = n, max(n, counters[key])
	}
	for key, n := range counters {
		if n != writes {
			t.Errorf("%s is %d", key, n)
		}
	}
}
