package embedded

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
)

// TestRecipe runs the test that docs/go.md shows.
func TestRecipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := weensydb.Open(weensydb.Config{InMemory: true})
		must(t, err)
		defer db.Close()
		must(t, db.Set(t.Context(), "session", nil, weensydb.TTL(24*time.Hour)))
		time.Sleep(24 * time.Hour)
		if _, err := db.Get(t.Context(), "session"); !errors.Is(err, weensydb.ErrNotFound) {
			t.Errorf("the session has not expired: %v", err)
		}
	})
}
