package store

import (
	"errors"
	"fmt"
	"testing"
)

// TestSystemRefusesMemory: the limit allows more memory than the system provides.
func TestSystemRefusesMemory(t *testing.T) {
	var records []kept
	for position := uint64(1); position <= 100; position++ {
		e := Effect{Kind: Put, Key: fmt.Append(nil, position), Item: Item{ID: position}, FreshCAS: true}
		e.parts[0].bytes = make([]byte, 50_000)
		records = append(records, kept{position, (&Record{linearNow, []Effect{e}}).AppendTo(nil)})
	}
	for name, fill := range map[string]func(*Table) error{
		"Replay":   func(t *Table) error { return feed(t.Replay, records) },
		"Restore":  func(t *Table) error { return feed(t.Restore, records) },
		"Apply":    func(t *Table) error { return feed(t.Apply, records) },
		"Load":     func(t *Table) error { return loadAll(t, Image{Position: 100}, records, 2) },
		"Replayer": func(t *Table) error { _, err := replayAll(t, records, 2, 10); return err },
	} {
		table := recoveryTable(t, 256<<20)
		extents := arenaField[[]*[extentPages]page](table.arena, "extents")
		*extents = (*extents)[:1]
		if err := fill(table); !errors.Is(err, ErrSystemMemory) || !errors.Is(err, ErrMemory) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
