package raftsim

import (
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
)

// undo runs an Undo job, and compares the Table with a replay of the committed log up to index.
func (n *node) undo(index uint64) error {
	if n.handedOver {
		n.run.fail(violated(CleanHandoff, "node %d has uncommitted changes", n.disk.id))
	}
	if err := n.table.Table.Undo(); err != nil {
		return err
	}
	n.run.count("undo")
	n.tell("undoes its uncommitted writes")
	if n.capture != nil {
		n.run.count("undo during a snapshot")
		n.capture.stop() // A digest waits for the end of Snapshot.
	}
	replayed, err := n.run.history.replay(index)
	defer replayed.free()
	if err != nil {
		n.run.fail(violated(NoStop, "the committed log: %v", err))
		return nil
	}
	got, gotImage := group.Digest(n.table.Table)
	want, wantImage := group.Digest(replayed.Table)
	if got != want || gotImage != wantImage {
		n.run.fail(violated(EqualDigests, "after an undo, node %d differs from the log up to entry %d", n.disk.id, index))
	}
	return nil
}

// replay returns a new Table with the committed entries up to index. The caller frees it, also after an error.
func (h *history) replay(index uint64) (*table, error) {
	t, err := loadTable(h.first, store.NewCounter(0))
	cursor := h.first.checkpoint.Start()
	for i := 0; cursor.Index < index && err == nil; i++ {
		err = cursor.Apply(t.Table, h.entries[i])
	}
	return t, err
}
