package shard

import (
	"testing"

	"weensydb/internal/storage/store"
)

// A part that is wrongly taken for a read could commit although its decision is lost.
func TestPartsOnlyRead(t *testing.T) {
	foreign := store.Step{Foreign: [2]bool{true, true}}
	won := store.Step{Foreign: foreign.Foreign, Outcome: store.Outcome{WonNow: true}}
	for name, c := range map[string]struct {
		request store.Request
		step    store.Step
		want    bool
	}{
		"get":                   {store.Request{Op: store.Get}, foreign, true},
		"get that may win":      {store.Request{Op: store.Get, MayWin: true}, foreign, true},
		"get that has won":      {store.Request{Op: store.Get, MayWin: true}, won, false},
		"touch":                 {store.Request{Op: store.Get, Touch: true}, foreign, false},
		"set":                   {store.Request{Op: store.Set}, foreign, false},
		"set on shard 0":        {store.Request{Op: store.Set}, store.Step{}, true},
		"exchange with shard 0": {store.Request{Op: store.Exchange}, store.Step{Foreign: [2]bool{false, true}}, false},
	} {
		tx := transaction{
			whole: &store.Request{Tx: &store.Transaction{Requests: []store.Request{{Op: store.Get}, c.request}}},
			span:  store.Span{Steps: []store.Step{foreign, c.step}},
		}
		if got := tx.partsOnlyRead(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
