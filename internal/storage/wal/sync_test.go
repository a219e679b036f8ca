package wal

import (
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// TestSyncBehindSealed asks for a sync of a record in the batch that is being
// filled, while a full one is before it: both are written, in a mode that would let
// the second wait.
func TestSyncBehindSealed(t *testing.T) {
	l := open(t, Options{FS: sim.NewDisk(1), SegmentSize: 4 << 10, Mode: None})
	defer l.Close()
	large := make(Bytes, 2<<10)
	for range 40 {
		var last uint64
		for range 2 { // a segment has room for one: the second seals the first
			last = l.Append(reserve(t, l, len(large)), 0, 0, 0, large)
		}
		synced := make(chan struct{})
		l.WhenSynced(last, func() { close(synced) })
		testutil.Eventually(t, "the sync that was asked for", func() bool {
			select {
			case <-synced:
				return true
			default:
				return false
			}
		})
	}
}
