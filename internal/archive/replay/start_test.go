package replay

import (
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestPositionBeforeTheDatabaseInAnArchive(t *testing.T) {
	const start = 1 << 40
	h := newHistory(t)
	h.base(1000, 1000)
	h.position = start
	h.log(0, 2000, put("k", "1"))
	h.seal(2000)
	h.want(AtPosition(0), "")
	h.want(AtPosition(start), "")
	h.want(AtPosition(start+1), "k=1")
	h.wantError(Options{Target: AtPosition(2)}, ErrOutside)
}

func TestPositionBeforeTheDatabaseInADirectory(t *testing.T) {
	dir := t.TempDir()
	db := dbtest.Open(t, weensydb.Config{Dir: dir, MaxItemSize: 1 << 10, SegmentSize: 16 << 10})
	testutil.Must(t, db.Set(t.Context(), "k", []byte("1")))
	first, err := db.Position(t.Context())
	testutil.Must(t, err)
	wantDirectory(t, copyDirectory(t, dir), map[Target]string{
		AtPosition(0): "", AtPosition(first - 1): "", AtPosition(first): "k=1", AtPosition(2): "error: " + beforeDatabase,
	})
}
