package engine

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// The whole-node simulation detects a lost session by this message.
func TestLostTouchesAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		c := testConfig()
		c.Logger = slog.New(slog.NewTextHandler(&lines, nil))
		db, err := Open(c, wal.Options{FS: sim.NewDisk(1), SegmentSize: defaultSegment})
		testutil.Must(t, err)
		wantReports := func(n int) {
			t.Helper()
			if strings.Count(lines.String(), "touches of missing items") != n {
				t.Errorf("want %d reports in:\n%s", n, &lines)
			}
		}
		touch := store.Effect{Kind: store.Retime, Key: []byte("a"), Item: store.Item{Expiry: 1 << 45}}
		record := (&store.Record{Effects: []store.Effect{touch}}).AppendTo(nil)
		testutil.Must(t, db.Recover(func() error { return db.table.Apply(1, record) }))
		wantReports(1)

		testutil.Must(t, db.table.Apply(2, record)) // as on a follower
		db.Start()
		time.Sleep(3 * trimPause) // virtual
		testutil.Must(t, db.Close())
		wantReports(2)
	})
}
