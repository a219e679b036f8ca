package embedded

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// longWait is how long a test waits for what must happen.
const longWait = testutil.Timeout

// openEmbedded opens a database without listeners until the test ends.
func openEmbedded(t testing.TB, config weensydb.Config) *weensydb.DB {
	t.Helper()
	if config.Dir == "" {
		config.Dir = t.TempDir()
	}
	db, err := weensydb.Open(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return db
}

var must = testutil.Must

var wantError = dbtest.WantError

// operationsOn are all methods that take a context, called with key.
func operationsOn(key string) []dbtest.Operation {
	return append(dbtest.OperationsOn(key), dbtest.All(key))
}

// TestItemIDs: an item keeps its ID until it is deleted. Only the embedded API shows IDs.
func TestItemIDs(t *testing.T) {
	ctx, db := t.Context(), openEmbedded(t, weensydb.Config{})
	must(t, db.Set(ctx, "a", nil))
	first, err := db.Get(ctx, "a")
	must(t, err)
	must(t, db.CompareAndSwap(ctx, first))
	if swapped, err := db.Get(ctx, "a"); err != nil || first.ID == 0 || swapped.ID != first.ID {
		t.Errorf("it was %+v, and after a swap %+v, %v", first, swapped, err)
	}
	must(t, db.Delete(ctx, "a"))
	must(t, db.Add(ctx, "a", nil))
	if again, err := db.Get(ctx, "a"); err != nil || again.ID <= first.ID {
		t.Errorf("inserted again: %+v, %v", again, err)
	}
}

// TestTooLarge: the limit is on key and value together.
func TestTooLarge(t *testing.T) {
	const most = weensydb.MinMaxItemSize
	for _, cache := range []bool{false, true} {
		ctx, db := t.Context(), openEmbedded(t, weensydb.Config{MaxItemSize: most, Cache: cache})
		must(t, db.Set(ctx, "key", make([]byte, most-3)))
		wantError(t, db.Add(ctx, "other", make([]byte, most)), "Add", "other", weensydb.ErrTooLarge)
		wantError(t, db.Replace(ctx, "key", make([]byte, most-2)), "Replace", "key", weensydb.ErrTooLarge)
		wantError(t, db.CompareAndSwap(ctx, weensydb.Item{Key: "key", Value: make([]byte, most)}), "CompareAndSwap", "key", weensydb.ErrTooLarge)
		it, err := db.Get(ctx, "key")
		if err != nil || len(it.Value) != most-3 {
			t.Errorf("cache %v: %d bytes left, %v", cache, len(it.Value), err)
		}
		wantError(t, db.Set(ctx, "key", make([]byte, most-2)), "Set", "key", weensydb.ErrTooLarge)
		if _, err := db.Get(ctx, "key"); errors.Is(err, weensydb.ErrNotFound) != cache {
			t.Errorf("cache %v: after a set that was too large: %v", cache, err)
		}
	}
}

// TestNoMemory: a full database refuses and keeps what it has; a cache evicts.
func TestNoMemory(t *testing.T) {
	fill := func(db *weensydb.DB) (n int, err error) {
		value := bytes.Repeat([]byte("v"), 100_000)
		for ; n < 1000 && err == nil; n++ {
			err = db.Set(t.Context(), fmt.Sprintf("item:%d", n), value)
		}
		return n, err
	}
	full := openEmbedded(t, weensydb.Config{Memory: weensydb.MinMemory, MaxItemSize: 1 << 17})
	must(t, full.Set(t.Context(), "first", []byte("value")))
	if n, err := fill(full); !errors.Is(err, weensydb.ErrNoMemory) {
		t.Errorf("after %d items: %v", n, err)
	}
	if it, err := full.Get(t.Context(), "first"); err != nil || string(it.Value) != "value" {
		t.Errorf("the first: %+v, %v", it, err)
	}
	cache := openEmbedded(t, weensydb.Config{Memory: weensydb.MinMemory, MaxItemSize: 1 << 17, Cache: true})
	if n, err := fill(cache); err != nil {
		t.Errorf("a cache after %d items: %v", n, err)
	}
}

// clock is one that the test sets.
type clock struct{ ms atomic.Int64 }

func newClock() *clock {
	c := new(clock)
	c.ms.Store(1_700_000_000_000)
	return c
}

func (c *clock) now() time.Time          { return time.UnixMilli(c.ms.Load()) }
func (c *clock) advance(d time.Duration) { c.ms.Add(d.Milliseconds()) }

// TestExpiry: each way to say when an item expires, to the millisecond.
func TestExpiry(t *testing.T) {
	t.Parallel()
	begin := newClock().now()
	never := time.Time{}
	for _, c := range []struct {
		name   string
		option weensydb.Option
		expiry time.Time
	}{
		{"TTL of a second", weensydb.TTL(time.Second), begin.Add(time.Second)},
		{"TTL of a nanosecond", weensydb.TTL(1), begin.Add(time.Millisecond)},
		{"TTL above a millisecond", weensydb.TTL(time.Millisecond + 1), begin.Add(2 * time.Millisecond)},
		{"TTL of 0", weensydb.TTL(0), never},
		{"TTL of centuries", weensydb.TTL(math.MaxInt64), begin.Add(math.MaxInt64).Truncate(time.Millisecond).Add(time.Millisecond)},
		{"ExpireAt", weensydb.ExpireAt(begin.Add(time.Minute)), begin.Add(time.Minute)},
		{"ExpireAt between milliseconds", weensydb.ExpireAt(begin.Add(time.Minute + 1)), begin.Add(time.Minute + time.Millisecond)},
		{"ExpireAt never", weensydb.ExpireAt(never), never},
		{"ExpireAt far away", weensydb.ExpireAt(time.Unix(math.MaxInt64/2, 0)), time.UnixMilli(1<<48 - 1)},
	} {
		t.Run(c.name, func(t *testing.T) {
			clock := newClock()
			ctx, db := t.Context(), openEmbedded(t, weensydb.Config{Now: clock.now})
			must(t, db.Set(ctx, "a", nil, c.option))
			it, err := db.Get(ctx, "a")
			if err != nil || !it.Expiry.Equal(c.expiry) {
				t.Fatalf("it expires at %v (%v), want %v", it.Expiry, err, c.expiry)
			}
			must(t, db.CompareAndSwap(ctx, it))
			if again, err := db.Get(ctx, "a"); err != nil || !again.Expiry.Equal(c.expiry) {
				t.Errorf("after a swap it expires at %v (%v), want %v", again.Expiry, err, c.expiry)
			}
			if c.expiry.IsZero() {
				return
			}
			clock.advance(c.expiry.Sub(begin) - time.Millisecond)
			_, err = db.Get(ctx, "a")
			wantError(t, err, "Get", "a", nil)
			clock.ms.Store(c.expiry.UnixMilli())
			_, err = db.Get(ctx, "a")
			wantError(t, err, "Get", "a", weensydb.ErrNotFound)
		})
	}
	for name, option := range map[string]weensydb.Option{
		"negative TTL": weensydb.TTL(-1), "ExpireAt now": weensydb.ExpireAt(begin), "ExpireAt long ago": weensydb.ExpireAt(time.Unix(math.MinInt64/2, 0)),
	} {
		db := openEmbedded(t, weensydb.Config{Now: newClock().now})
		must(t, db.Set(t.Context(), "a", nil, option))
		if _, err := db.Get(t.Context(), "a"); !errors.Is(err, weensydb.ErrNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestTouch: Touch and GetAndTouch set the expiry and nothing else.
func TestTouch(t *testing.T) {
	clock := newClock()
	ctx, db := t.Context(), openEmbedded(t, weensydb.Config{Now: clock.now})
	must(t, db.Set(ctx, "a", []byte("one"), weensydb.Flags(3)))
	before, err := db.Get(ctx, "a")
	must(t, err)
	touch := map[string]func(d time.Duration) (weensydb.Item, error){
		"GetAndTouch": func(d time.Duration) (weensydb.Item, error) { return db.GetAndTouch(ctx, "a", d) },
		"Touch": func(d time.Duration) (weensydb.Item, error) {
			must(t, db.Touch(ctx, "a", d))
			return db.Get(ctx, "a")
		},
	}
	for name, touch := range touch {
		for _, d := range []time.Duration{time.Hour, 0, time.Minute} {
			it, err := touch(d)
			want := time.Time{}
			if d > 0 {
				want = clock.now().Add(d)
			}
			if err != nil || !it.Expiry.Equal(want) || string(it.Value) != "one" || it.Flags != 3 || it.CAS != before.CAS || it.ID != before.ID {
				t.Errorf("%s %v: %+v, %v, want expiry %v, all else as in %+v", name, d, it, err, want, before)
			}
		}
	}
	must(t, db.Touch(ctx, "a", -1))
	wantError(t, db.Touch(ctx, "a", 0), "Touch", "a", weensydb.ErrNotFound)
}
