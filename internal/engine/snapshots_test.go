package engine

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/base/errs"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// TestSnapshotMakesRoom: the disk has no room for the four segments after which a snapshot is due.
// One is taken all the same, or a single item would fill the disk for ever.
func TestSnapshotMakesRoom(t *testing.T) {
	t.Parallel()
	const segment, size = 1 << 20, 100 << 10
	disk := sim.NewDisk(1)
	disk.Refuse = func(op, name string) error {
		if op == "create" && name == "new.tmp" && disk.Used() >= 2*segment {
			return syscall.ENOSPC
		}
		return nil
	}
	c := testConfig()
	c.MaxItemSize = 2 * size
	db, err := start(c, wal.Options{FS: disk, SegmentSize: segment})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for written, began := 0, time.Now(); written < 2*segment+size; time.Sleep(time.Millisecond) {
		err := do(t.Context(), db.Calls, setRequest("k", make([]byte, size)))
		if err == nil {
			written += size
		} else if !errors.Is(err, errs.ErrNoDisk) || time.Since(began) > testutil.Timeout {
			t.Fatalf("after %d bytes: %v", written, err)
		}
	}
}
