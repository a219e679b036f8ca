//go:build lockcheck

package embedded

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/base/lockcheck"
)

func TestListenChecksLocks(t *testing.T) {
	var mu lockcheck.Mutex
	mu.SetRank(lockcheck.Outermost)
	mu.Lock()
	got := lockcheck.Catch(func() { weensydb.Open(weensydb.Config{Cache: true}) })
	mu.Unlock()
	if !strings.HasPrefix(got, "lockcheck: listen while") {
		t.Errorf("Open with a lock held: %q", got)
	}
}
