package embedded

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestDatabasesInBubbles: an application's tests may open a database in each synctest bubble, and others outside.
func TestDatabasesInBubbles(t *testing.T) {
	use := func(t *testing.T) *weensydb.DB {
		db, err := weensydb.Open(weensydb.Config{Dir: t.TempDir()})
		testutil.Must(t, err)
		t.Cleanup(func() { db.Close() })
		for range 20 {
			testutil.Must(t, db.Set(t.Context(), "key", nil, weensydb.TTL(time.Second)))
		}
		return db
	}
	for range 2 {
		synctest.Test(t, func(t *testing.T) {
			db := use(t)
			time.Sleep(time.Second)
			if _, err := db.Get(t.Context(), "key"); !errors.Is(err, weensydb.ErrNotFound) {
				t.Errorf("after the TTL: %v", err)
			}
		})
		use(t)
	}
}
