//go:build lockcheck

package engine

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"

	"weensydb/lockcheck"
	"weensydb/stable"
)

// TestCloseMu: whoever holds closeMu for reading neither waits for the disk nor
// comes back for it.
func TestCloseMu(t *testing.T) {
	config, options := testConfig(), stable.Options{Dir: t.TempDir(), SegmentSize: defaultSegment}
	config.Logger = CheckedLogger(slog.New(slog.NewTextHandler(io.Discard, nil)))
	db, err := start(config, options)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		broken func()
		want   string
	}{
		{"the log is opened", func() { stable.Open(options) }, "mkdir while"},
		{"a line is logged", func() { db.logger.With("a", 1).WithGroup("b").Error("c") }, "log while"},
		{"a method is called", func() { do(context.Background(), db.Calls, getRequest("a")) }, "a lock of rank 1 taken while"},
		{"a wait ends at once", func() { db.WhenStable(0, func() {}) }, "wake while"},
	} {
		db.Calls.closeMu.RLock()
		got := lockcheck.Catch(c.broken)
		db.Calls.closeMu.RUnlock()
		if !strings.HasPrefix(got, "lockcheck: "+c.want) {
			t.Errorf("%s: %q", c.name, got)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}
