//go:build lockcheck

package engine

import (
	"io"
	"log/slog"
	"strings"
	"testing"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/wal"
)

// TestChecksLocks checks that the holder of a lock may not use the disk, log or wake a waiter.
func TestChecksLocks(t *testing.T) {
	config, options := testConfig(), wal.Options{Dir: t.TempDir(), SegmentSize: defaultSegment}
	config.Logger = lockcheck.Logger(slog.New(slog.NewTextHandler(io.Discard, nil)))
	db, err := start(config, options)
	if err != nil {
		t.Fatal(err)
	}
	var mu lockcheck.Mutex
	for _, c := range []struct {
		name   string
		broken func()
		want   string
	}{
		{"the log is opened", func() { wal.Open(options) }, "mkdir while"},
		{"a line is logged", func() { db.logger.With("a", 1).WithGroup("b").Error("c") }, "log while"},
		{"a wait ends at once", func() { db.WhenStable(0, func() {}) }, "wake while"},
	} {
		mu.Lock()
		got := lockcheck.Catch(c.broken)
		mu.Unlock()
		if !strings.HasPrefix(got, "lockcheck: "+c.want) {
			t.Errorf("%s: %q", c.name, got)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}
