package engine

import (
	"errors"
	"testing"
	"time"

	"weensydb/internal/backend/logpage"
	"weensydb/internal/testutil"
	"weensydb/internal/watch"
	"weensydb/store"
)

// readLog reads a page as an archiver does.
func (db *shrinkingDB) readLog(after logpage.Cursor) (logpage.Cursor, error) {
	page, err := db.ReadLog(db.t.Context(), logpage.Request{After: after, Limit: 1 << 20})
	return page.Cursor, err
}

// stopArchiver returns the cursor of an archiver that has stopped at the end of the log.
func (db *shrinkingDB) stopArchiver() logpage.Cursor {
	db.each(1, store.Request{Op: store.Set})
	cursor, err := db.readLog(logpage.Cursor{})
	testutil.Must(db.t, err)
	cursor, err = db.readLog(cursor)
	testutil.Must(db.t, err)
	return cursor
}

// overwrite logs about so many bytes, and takes a snapshot.
func (db *shrinkingDB) overwrite(bytes int64) {
	value := make([]byte, 16<<10)
	for range bytes / int64(len(value)) {
		db.each(1, store.Request{Op: store.Set, Value: value})
	}
	db.snapshot()
}

func (db *shrinkingDB) wantGap(cursor logpage.Cursor, want bool) {
	db.t.Helper()
	if _, err := db.readLog(cursor); errors.Is(err, watch.ErrCompacted) != want || !want && err != nil {
		db.t.Errorf("the archiver gets %v", err)
	}
}

func TestLogIsKeptForStoppedArchiver(t *testing.T) {
	testutil.Heavy(t)
	runShrinking(t, "across snapshots and restarts", minMemory, func(db *shrinkingDB) {
		cursor := db.stopArchiver()
		db.overwrite(1 << 20)
		time.Sleep(2 * snapshotPause)
		db.kill()
		db.restart()
		db.overwrite(1 << 20)
		db.wantGap(cursor, false)
	})
	runShrinking(t, "up to twice the memory", minMemory, func(db *shrinkingDB) {
		cursor := db.stopArchiver()
		db.overwrite(holdMemories*minMemory + 1<<20)
		db.wantGap(cursor, true)
	})
	runShrinking(t, "for a day", minMemory, func(db *shrinkingDB) {
		cursor := db.stopArchiver()
		db.stop()
		time.Sleep(holdTime + time.Minute)
		db.restart()
		db.overwrite(1 << 20)
		db.wantGap(cursor, true)
	})
}
