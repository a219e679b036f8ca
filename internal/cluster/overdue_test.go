package cluster

import (
	"testing"

	"weensydb/internal/engine"
)

// The snapshotter has no Node here, so Overdue cannot use the Table.
func TestStepLeavesTheTableToTheSnapshotter(t *testing.T) {
	s := &snapshotter{recheck: make(chan struct{}, 1)}
	s.shrinkage.Store(&engine.Shrinkage{Due: true})
	storage := shrinkingStorage{snapshots: s}
	if storage.Overdue() || len(s.recheck) == 0 {
		t.Error("Overdue does not ask for a new observation first")
	}
	s.overdue.Store(true)
	if !storage.Overdue() {
		t.Error("the snapshot is not due after the confirmation")
	}
}
