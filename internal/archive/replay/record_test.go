package replay

import (
	"bytes"
	"testing"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func TestChangedRecordIsEncodedAgain(t *testing.T) {
	item := []store.Effect{{Kind: store.Put, Key: []byte("k"), Item: store.Item{Expiry: 9000}}}
	message := lockEffects(&lock.Effect{Kind: lock.Sent, Names: []string{"box"}})
	touch := &record{Record: store.Record{Now: 3000, Effects: []store.Effect{{Kind: store.Retime}}}}
	admit := func(o Options) func(*record) {
		out := &output{cut: &cut{state: emptyState(t), options: &o}}
		return func(r *record) { out.admit(r) }
	}
	for name, c := range map[string]struct {
		effects []store.Effect
		change  func(*record)
	}{
		"unchanged":     {item, func(*record) {}},
		"touched":       {item, func(r *record) { r.retime(touch) }},
		"extended":      {item, admit(Options{Now: time.UnixMilli(3000), ExtendTTL: true})},
		"in the future": {item, admit(Options{Now: time.UnixMilli(1000)})},
		"delayed":       {message, func(r *record) { r.setDelay(&lock.Effect{Until: 9000}) }},
	} {
		original := store.Record{Now: 2000, Effects: c.effects}
		var r record
		testutil.Must(t, r.parse(archive.Record{Position: 300, Data: original.AppendTo(nil)}))
		c.change(&r)
		got, want := r.appendItem(nil, &r.Effects[0]), store.AppendItem(nil, r.position, &r.Record)
		if !bytes.Equal(got, want) {
			t.Errorf("%s: the block is %x, want %x", name, got, want)
		}
	}
}
