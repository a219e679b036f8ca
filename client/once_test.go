package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// TestExactlyOnceLosesReplies drops the connection at the first two replies to every commit.
func TestExactlyOnceLosesReplies(t *testing.T) {
	t.Parallel()
	for name, check := range map[string]func(*testing.T, database){
		"counter": checkIncrementOrAdd,
		"conditions": func(t *testing.T, db database) {
			must(t, db.Add(t.Context(), "k", nil))
			if err := db.Add(t.Context(), "k", nil); !errors.Is(err, client.ErrNotStored) || errors.Is(err, client.ErrUnknownOutcome) {
				t.Errorf("the second Add: %v", err)
			}
			must(t, db.Delete(t.Context(), "k"))
		},
		"conflict": func(t *testing.T, db database) {
			must(t, db.Update(t.Context(), []string{"k"}, func(tx *client.Tx) error {
				item, err := tx.Get("k")
				if err != nil {
					must(t, db.Set(t.Context(), "k", []byte("a")))
				}
				return tx.Set("k", append(item.Value, 'b'))
			}))
			wantValue(t, db, "k", "ab")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var commits atomic.Int32
			check(t, openOnce(t, meddler(func(_ int, line string) fate {
				switch word, _, _ := strings.Cut(line, " "); {
				case word == "commit_once" && !strings.Contains(line, "probe"):
					commits.Add(1)
				case (word == "COMMITTED" || word == "ABORTED") && commits.Load()%3 != 0:
					return severed
				}
				return passed
			}).serve(t, openServer(t))))
			if commits.Load() < 9 {
				t.Errorf("only %d commits were sent", commits.Load())
			}
		})
	}
}

func TestFullDatabase(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Memory: weensydb.MinMemory, Dir: t.TempDir(), Durability: "none"})
	ctx, cl, value := t.Context(), openOnce(t, db.MemcacheAddr()), make([]byte, 500<<10)
	var err error
	for i := 0; err == nil; i++ {
		err = db.Set(ctx, fmt.Sprint(i), value)
	}
	wantCause(t, err, client.ErrNoMemory, "Config.Memory")
	wantCause(t, cl.Set(ctx, "k", value), client.ErrNoMemory, "--memory")
	if got, err := client.Fetch(ctx, cl, "k", 0, func(context.Context) ([]byte, error) { return value, nil }); err != nil || len(got) != len(value) {
		t.Errorf("Fetch: %d bytes, %v", len(got), err)
	}

	// Stored results fill the rest.
	for err = client.ErrNotFound; errors.Is(err, client.ErrNotFound); {
		err = cl.Touch(ctx, "missing", 0)
	}
	wantCause(t, err, client.ErrNoMemory, "--memory")
	must(t, cl.Delete(ctx, "0"))
	wantError(t, db.Delete(ctx, "0"), "Delete", "0", client.ErrNotFound)
}

func TestExactlyOnceRefusesCache(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true})
	_, err := client.Open(client.Config{Addr: db.MemcacheAddr(), ExactlyOnce: true})
	wantCause(t, err, client.ErrNoLog, "Config.ExactlyOnce: the server is a cache")
}
