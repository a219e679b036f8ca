//go:build integration

package cli

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func TestMaxBackupAge(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	config := clitest.Small(t.TempDir())
	config.Memcache, config.MaxBackupAge = []string{"127.0.0.1:0"}, time.Second
	began := time.Now()
	config.Now = func() time.Time { return began.Add(time.Duration(ahead.Load())) }
	db := dbtest.Open(t, config)
	awaitHealth := func(text string) {
		t.Helper()
		testutil.Eventually(t, "health says "+text, func() bool {
			return strings.Contains(clitest.Invoke(t, "", "health", "--server", db.MemcacheAddr()).Stdout, text)
		})
	}
	ahead.Add(int64(27 * time.Hour))
	awaitHealth("No backup or archive is known after 27h")
	clitest.Ask(t, db.MemcacheAddr(), "backup_verified 0")
	awaitHealth("healthy")
	ahead.Add(int64(30 * time.Hour))
	awaitHealth("can restore is 30h")

	archiver := startArchiver(t, "base", filepath.Join(t.TempDir(), "archive"), db.MemcacheAddr())
	awaitHealth("healthy")
	stopArchiver(t, archiver)
	testutil.Must(t, db.Close())
	ahead.Add(int64(40 * time.Hour))
	db = dbtest.Open(t, config)
	awaitHealth("can restore is 40h")
	says(t, 0, "max_backup_age 1\n", "stats", "settings", "--server", db.MemcacheAddr())
}

// TestBackupReportsItsStart lets the clock of the server stand still, so that the whole backup exceeds the limit.
func TestBackupReportsItsStart(t *testing.T) {
	t.Parallel()
	began := time.Now()
	config := clitest.Small(t.TempDir())
	config.Memcache, config.MaxBackupAge = []string{"127.0.0.1:0"}, time.Millisecond
	config.Now = func() time.Time {
		time.Sleep(2 * time.Millisecond)
		return began
	}
	addr := dbtest.Open(t, config).MemcacheAddr()
	says(t, 0, "verified", "backup", filepath.Join(t.TempDir(), "backup"), "--server", addr)
	testutil.Eventually(t, "the backup is too old", func() bool {
		return strings.Contains(clitest.Invoke(t, "", "health", "--server", addr).Stdout, "can restore is")
	})
}

func TestCacheIgnoresMaxBackupAge(t *testing.T) {
	t.Parallel()
	addr := dbtest.Open(t, weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}, MaxBackupAge: 1}).MemcacheAddr()
	says(t, 0, "healthy", "health", "--server", addr)
	if reply := clitest.Ask(t, addr, "backup_archived 1 1"); !strings.HasPrefix(reply, "SERVER_ERROR") {
		t.Errorf("a cache answers a report with %q", reply)
	}
}
