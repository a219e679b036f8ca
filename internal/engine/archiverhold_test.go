package engine

import (
	"errors"
	"testing"
	"time"

	"weensydb/internal/backend/config"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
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
	runShrinking(t, "beside another reader", minMemory, func(db *shrinkingDB) {
		cursor, running := db.stopArchiver(), db.stopArchiver()
		db.overwrite(1 << 20)
		for range 3 {
			var err error
			running, err = db.readLog(running)
			testutil.Must(db.t, err)
		}
		if need := db.hold.Need(); need.After > cursor.Position {
			db.t.Errorf("the hold is %+v, and the stopped archiver at %d", need, cursor.Position)
		}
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

// A holdReader reads a log in which every position has a record.
type holdReader struct {
	hold   *ArchiverHold
	cursor logpage.Cursor
}

func cursorAt(position uint64) logpage.Cursor {
	return logpage.Cursor{Position: position, Marks: []logpage.Mark{{Position: position}}}
}

func newHoldReader(h *ArchiverHold, end uint64) *holdReader {
	h.note(logpage.Request{}, cursorAt(end))
	return &holdReader{h, cursorAt(end)}
}

// catchUp reads up to a position, and then finds no more.
func (r *holdReader) catchUp(end uint64) {
	for range 2 {
		r.hold.note(logpage.Request{After: r.cursor, Limit: 1}, cursorAt(end))
		r.cursor = cursorAt(end)
	}
}

func TestHoldTellsReadersApart(t *testing.T) {
	now := time.Unix(1e9, 0)
	config := Config{Resolved: config.Settings{Memory: minMemory, Now: func() time.Time { return now }}.Resolve()}
	dir, err := wal.Dir(t.TempDir())
	testutil.Must(t, err)
	for name, next := range map[string]func(*ArchiverHold) *ArchiverHold{
		"on one node": func(h *ArchiverHold) *ArchiverHold { return h },
		"after a restart": func(h *ArchiverHold) *ArchiverHold {
			testutil.Must(t, h.Save(dir))
			h = NewArchiverHold(config)
			h.Load(dir)
			return h
		},
		"after a failover": func(h *ArchiverHold) *ArchiverHold {
			follower := NewArchiverHold(config)
			follower.Follow(h.News())
			return follower
		},
	} {
		h := NewArchiverHold(config)
		want := func(after uint64) {
			t.Helper()
			if need := h.Need(); need.After != after || need.Limit == 0 {
				t.Errorf("%s: the hold is %+v, want it after %d", name, need, after)
			}
		}
		stopped, running := newHoldReader(h, 100), newHoldReader(h, 100)
		running.catchUp(200)
		h = next(h)
		stopped.hold, running.hold = h, h
		running.catchUp(300)
		want(100)

		now = now.Add(time.Hour)
		running.catchUp(400)
		stopped.cursor = cursorAt(90) // it has lost its buffer
		stopped.catchUp(500)
		want(400)

		for end := range uint64(2 * maxPlaces) {
			newHoldReader(h, 500+end)
		}
		want(400)
		if len(h.places) > maxPlaces {
			t.Errorf("%s: there are %d places", name, len(h.places))
		}
	}
}

// They may have begun under an earlier release, which has kept no places.
func TestHoldSeparatesUnknownReaders(t *testing.T) {
	h := NewArchiverHold(Config{Resolved: config.Settings{Memory: minMemory, Now: func() time.Time { return time.Unix(1e9, 0) }}.Resolve()})
	stopped, running := holdReader{h, cursorAt(100)}, holdReader{h, cursorAt(100)}
	stopped.catchUp(200)
	running.catchUp(200)
	running.catchUp(300)
	if need := h.Need(); need.After != 200 {
		t.Errorf("the hold is %+v", need)
	}
}

func TestHoldFollowsRepeatedReadOfShard(t *testing.T) {
	h := NewArchiverHold(Config{Resolved: config.Settings{Memory: minMemory, Now: func() time.Time { return time.Unix(1e9, 0) }}.Resolve()})
	r := newHoldReader(h, 100)
	for range 2 {
		h.note(logpage.Request{After: r.cursor, Through: 150, Limit: 1}, cursorAt(150))
	}
	r.cursor = cursorAt(150)
	r.catchUp(200)
	if need := h.Need(); need.After != 200 {
		t.Errorf("the hold is %+v", need)
	}
}

func TestArchiverHoldCatchesMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "the hold follows the latest read", Test: "TestHoldTellsReadersApart", File: "archiverhold.go",
		Old: "p.position < need.After", New: "active || p.position < need.After",
	}, {
		Name: "a reader takes the place of a running one", Test: "TestHoldSeparatesUnknownReaders", File: "archiverhold.go",
		Old: "if p.inherited || returns", New: "if active || p.inherited || returns",
	}})
}
