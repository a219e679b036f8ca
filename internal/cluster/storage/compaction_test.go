package storage

import (
	"math"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/sim"
)

// A reader that is refused an entry must learn from FirstIndex where to continue, also before Publish returns.
func TestFirstIndexFollowsACompactionInProgress(t *testing.T) {
	var m *member
	var publishing atomic.Bool
	removals := 0
	disk := sim.NewDisk(1)
	disk.Hold = func(op, name string) {
		if !publishing.Load() || op != "remove" || !strings.HasSuffix(name, ".log") {
			return
		}
		removals++
		if _, err := m.Entries(1, 2, math.MaxUint64); !isCompacted(err) {
			t.Errorf("entry 1: %v", err)
		}
		first, _ := m.FirstIndex()
		if _, err := m.Entries(first, 201, math.MaxUint64); err != nil {
			t.Errorf("the log begins at %d: %v", first, err)
		}
	}
	m = newMember(t, disk, testIdentity)
	m.extend(200, 104)
	m.settle()
	publishing.Store(true)
	must(t, m.publish(checkpointAt(198, 1)))
	publishing.Store(false)
	if removals == 0 {
		t.Error("no segment was removed")
	}
}
