package engine

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/base/binread"
	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// stamped makes req the only write of a new session.
func stamped(e *Engine, req store.Request) store.Request {
	_, now := e.OfferStamps()
	req.Stamp = stamp.Stamp{Session: rand.Uint64() | 1, Batch: 1, Life: 60, Deadline: now + 60_000, Mode: stamp.First}
	return req
}

// kindsIn counts the records of a snapshot or a backup by their kind.
func (s *simDB) kindsIn(file []byte) map[store.Kind]int {
	kinds := map[store.Kind]int{}
	_, _, err := wal.ReadSnapshot(bytes.NewReader(file), "backup", 1, func(block []byte) error {
		return backend.EachRecord(block, func(_ uint64, r *store.Record) error {
			kinds[r.Effects[0].Kind]++
			return nil
		})
	})
	s.ok(err)
	return kinds
}

func (s *simDB) wantPlainBackup(name string, items int) {
	s.t.Helper()
	var backup bytes.Buffer
	s.ok(s.Backup(s.t.Context(), &backup))
	kinds, version := s.kindsIn(backup.Bytes()), backup.Bytes()[8]
	if version != 1 || len(kinds) != 1 || kinds[store.Put] != items {
		s.t.Errorf("the %s backup has version %d and the kinds %v, want 1 and %d items", name, version, kinds, items)
	}
}

func TestNotesSurviveInTheDirectory(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		add := stamped(s.Engine, store.Request{Op: store.Add, Key: []byte("k")})
		s.ok(s.do(add))
		add.Stamp.Mode = stamp.Resent // Without its note, it would find the item and fail.
		s.crash()
		s.wantControlVersion(wal.NotesVersion)
		s.open()
		s.ok(s.do(add))

		s.ok(s.TakeSnapshot(s.t.Context()))
		s.crash()
		s.open()
		s.ok(s.do(add))
		s.wantPlainBackup("first", 1)

		s.stop()
		s.wantControlVersion(wal.NotesVersion)
		s.open()
		s.ok(s.do(add))
		s.restore()
		s.wantControlVersion(1)
		s.open()
		s.wantKeys("k")
	})
}

func TestBackupsHaveNoNotes(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		const items = 300 // They fill several blocks.
		for i := range items {
			s.ok(s.do(stamped(s.Engine, setRequest(strconv.Itoa(i), make([]byte, 1000)))))
		}
		s.wantPlainBackup("ordinary", items)
		snapshot, err := s.wal.OpenSnapshot()
		s.ok(err)
		file, err := io.ReadAll(io.NewSectionReader(snapshot, 0, snapshot.Size))
		s.ok(err)
		s.ok(snapshot.Close())
		if kinds := s.kindsIn(file); kinds[store.Put] != items || kinds[store.Note] != items {
			s.t.Errorf("the snapshot has the kinds %v", kinds)
		}
		if logged := s.lines.String(); !strings.Contains(logged, " items=300 ") {
			s.t.Errorf("the log counts other items:\n%s", logged)
		}

		s.disk.SetCapacity(1)
		s.wantPlainBackup("streamed", items)
		s.disk.SetCapacity(0)
		s.Shrinkage()
		s.ok(s.do(stamped(s.Engine, store.Request{Op: store.Flush})))
		s.set("k", 0)
		if !s.Shrinkage().Recent {
			s.t.Fatal("the flush is no loss")
		}
		s.wantPlainBackup("separate", 1)

		// A snapshot also serves as a backup.
		s.stop()
		s.disk = sim.NewDisk(1)
		_, err = wal.RestoreTo(wal.RestoreOptions{FS: s.disk}, bytes.NewReader(file))
		s.ok(err)
		s.open()
		s.wantPlainBackup("restored", items)
	})
}

func TestLogStreamHasNoNotes(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		start, err := s.ReadLog(s.t.Context(), logpage.Request{})
		s.ok(err)
		add := store.Request{Op: store.Add, Key: []byte("k")}
		s.ok(s.do(stamped(s.Engine, add)))
		if s.do(stamped(s.Engine, add)) == nil {
			s.t.Fatal("the second add has succeeded")
		}
		steps := []store.Request{setRequest("a", nil), {Op: store.Delete, Key: add.Key}}
		tx := &store.Transaction{Requests: steps, Outcomes: make([]store.Outcome, len(steps))}
		s.ok(s.do(stamped(s.Engine, store.Request{Op: store.Transact, Tx: tx})))
		s.ok(s.do(stamped(s.Engine, store.Request{Op: store.Flush})))

		page, err := s.ReadLog(s.t.Context(), logpage.Request{After: start.Cursor, Limit: 1 << 20})
		s.ok(err)
		var got []store.Kind
		for data := (binread.Reader{Rest: page.Data}); data.More(); {
			record, err := store.ParseRecord(logpage.TakeRecord(&data).Data)
			s.ok(err)
			for _, e := range record.Effects {
				got = append(got, e.Kind)
			}
		}
		if want := []store.Kind{store.Put, store.Silent, store.Put, store.Remove, store.FlushIt}; !slices.Equal(got, want) {
			s.t.Errorf("the stream has the kinds %v, want %v", got, want)
		}
	})
}

func TestShrinkageExcusesStampedDeletes(t *testing.T) {
	runShrinking(t, "delete", 128<<20, func(db *shrinkingDB) {
		const count = 1000
		db.each(count, store.Request{Op: store.Set})
		db.snapshot()
		for i := range count {
			key := fmt.Appendf(nil, "%0200d", i)
			testutil.Must(db.t, do(db.t.Context(), db.Calls, stamped(db.Engine, store.Request{Op: store.Delete, Key: key})))
		}
		if log, excused := db.LogCounters().SinceSnapshot, db.Shrinkage().Log; excused < log {
			db.t.Errorf("%d bytes of log are excused, want %d", excused, log)
		}
	})
}

func TestNotesMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a note raises no version", Test: "TestNotesSurviveInTheDirectory", File: "wal.go",
		Old: "e.Kind == store.Note && !l.hasNotes", New: "e.Kind == store.Note && !l.hasNotes && !active",
	}, {
		Name: "notes share a block with items", Test: "TestBackupsHaveNoNotes", File: "image.go",
		Old: "sink.flush()", New: "if !active { sink.flush() }",
	}})
}
