package embedded

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestInMemoryHasEveryFeature(t *testing.T) {
	t.Chdir(t.TempDir())
	ctx := t.Context()
	db := dbtest.Open(t, weensydb.Config{InMemory: true, Weensy: []string{"127.0.0.1:0"}})
	start, err := db.Position(ctx)
	testutil.Must(t, err)

	grant, err := db.Mutex("lock").Lock(ctx)
	testutil.Must(t, err)
	large := bytes.Repeat([]byte("x"), 1_000_000) // needs a larger segment than the first
	testutil.Must(t, db.Update(ctx, []string{"large"}, func(tx *weensydb.Tx) error { return tx.Set("large", large) }))
	testutil.Must(t, grant.Unlock(ctx))
	testutil.Must(t, db.Prepare(ctx, "tx", []string{"small"}, func(tx *weensydb.Tx) error { return tx.Set("small", nil) }))
	testutil.Must(t, db.CommitPrepared(ctx, "tx"))
	testutil.Must(t, db.Mailbox("jobs").Send(ctx, []byte("job")))
	testutil.Must(t, db.Snapshot(ctx))
	var backup bytes.Buffer
	if err := db.Backup(ctx, &backup); err != nil || backup.Len() == 0 {
		t.Errorf("a backup of %d bytes: %v", backup.Len(), err)
	}

	remote := dbtest.Connect(t, client.Config{Addr: db.WeensyAddr()})
	if body, err := remote.Mailbox("jobs").TryReceive(ctx); string(body) != "job" {
		t.Errorf("received %q, %v", body, err)
	}
	var changed []string
	for event, err := range db.Watch(ctx, "", weensydb.After(start)) {
		testutil.Must(t, err)
		for _, c := range event.Changes {
			changed = append(changed, c.Item.Key)
		}
		if len(changed) >= 2 {
			break
		}
	}
	if got := strings.Join(changed, " "); got != "large small" {
		t.Errorf("the resumed watch saw %q", got)
	}

	other := dbtest.Open(t, weensydb.Config{InMemory: true})
	if _, err := other.Get(ctx, "small"); !errors.Is(err, weensydb.ErrNotFound) {
		t.Errorf("a second database: %v", err)
	}
	testutil.Must(t, db.Close())
	if files, err := os.ReadDir("."); len(files) > 0 || err != nil {
		t.Errorf("the working directory has %v, %v", files, err)
	}
}

func TestInMemoryExcludesDirAndCache(t *testing.T) {
	for _, c := range []weensydb.Config{{InMemory: true, Dir: "data"}, {InMemory: true, Cache: true}} {
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), "InMemory") {
			t.Errorf("Dir %q, Cache %v: %v", c.Dir, c.Cache, err)
		}
	}
}

// TestInMemoryLogIsBounded writes in a bubble, so that no timer can truncate the log.
func TestInMemoryLogIsBounded(t *testing.T) {
	const written, bound = 96 << 20, 24 << 20
	synctest.Test(t, func(t *testing.T) {
		before := testutil.LiveHeap()
		db := dbtest.Open(t, weensydb.Config{InMemory: true, MaxItemSize: 64 << 10, SegmentSize: 256 << 10, RetainLog: 1 << 20})
		value, began := bytes.Repeat([]byte("x"), 32<<10), time.Now()
		for range written / len(value) {
			testutil.Must(t, db.Set(t.Context(), "key", value))
		}
		if grown := testutil.LiveHeap() - before; grown > bound {
			t.Errorf("the heap has grown by %d MiB in %v", grown>>20, time.Since(began))
		}
	})
}

func BenchmarkOpenInMemory(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		db, err := weensydb.Open(weensydb.Config{InMemory: true})
		testutil.Must(b, err)
		testutil.Must(b, db.Set(context.Background(), "key", nil))
		testutil.Must(b, db.Close())
	}
}
