package replica

import (
	"testing"

	"weensydb/internal/storage/store"
)

func TestWitnessedReads(t *testing.T) {
	n := newNetwork(t, 3)
	x := n.leader(nil)
	witness, expiry := n.others(x)[0].config.ID, x.table.Clock(0)+1000
	want := func(witnessed bool, by uint64, now int64, what string) {
		t.Helper()
		var res store.Result
		if x.table.Execute(&store.Request{Op: store.Get, Key: []byte("k")}, now, &res); x.rounds.NeedsRound(x.rounds.Prove(by), x.table, res.Position) == witnessed {
			t.Errorf("%s: NeedsRound is %t", what, witnessed)
		}
	}
	x.table.Execute(&store.Request{Op: store.Set, Key: []byte("k"), Expiry: expiry}, 0, new(store.Result))
	want(false, witness, 0, "an uncommitted write")
	x.do(store.Get, "other", store.NotFound)
	want(true, witness, 0, "a committed write")
	want(false, x.config.ID, 0, "the leader as its own witness")
	want(false, 9, 0, "a node that does not vote")
	want(false, witness, expiry, "an expiry that is not logged")
	x.do(store.Get, "other", store.NotFound)
	want(true, witness, expiry, "a logged expiry")
	n.isolate(x)
	n.until("it is deposed", func() bool { return !x.leading() })
	if x.rounds.committed.Load() != nil {
		t.Error("a deposed leader accepts witnesses")
	}

	n = newNetwork(t, 5)
	x = n.leader(nil)
	want(false, n.others(x)[0].config.ID, 0, "two of five voters")
}
