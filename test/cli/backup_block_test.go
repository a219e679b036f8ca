package cli

import (
	"errors"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

func TestReadBlockRejectsChangesWithoutItem(t *testing.T) {
	for kind, want := range map[store.Kind]error{
		store.Put: nil, store.Remove: store.ErrRecord, store.Retime: store.ErrRecord,
	} {
		e := store.Effect{Kind: kind, Key: []byte("a"), Item: store.Item{Expiry: 2000}, FreshCAS: true}
		block := store.AppendItem(nil, 1, &store.Record{Effects: []store.Effect{e}})
		if _, err := backend.CheckBlock(block); !errors.Is(err, want) {
			t.Errorf("kind %d: got %v, want %v", kind, err, want)
		}
	}
}
