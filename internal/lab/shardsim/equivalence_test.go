package shardsim

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// The steps of these transactions depend on each other, as in a chain of exchanges over three shards.
func TestTransactionsMatchOneTable(t *testing.T) {
	model := newTable(store.NewCounter(0))
	defer model.free()
	left, committed := testutil.Pick(1500, 5000), 0
	var request func(c *client)
	request = func(c *client) {
		steps := make([]store.Request, 1+c.random.IntN(6))
		for i := range steps {
			key := func() []byte { return []byte(registers[c.random.IntN(len(registers))]) }
			ops := [...]store.Op{store.Op(c.random.IntN(int(store.Exchange))), store.Exchange, store.Set, store.Get}
			steps[i] = store.Request{
				Op: ops[c.random.IntN(len(ops))], Key: key(), Key2: key(), Value: []byte(strconv.Itoa(c.random.IntN(20))[1:]),
				Flags: c.random.Uint32N(3), Delta: 1, Stale: c.random.IntN(2) == 0, MayWin: true,
			}
		}
		sharded, single := transaction(steps...), transaction(steps...)
		if left%4 == 0 {
			id := [16]byte{byte(left), byte(left >> 8)}
			sharded.Tx.Receipt, single.Tx.Receipt = &store.Receipt{ID: id}, &store.Receipt{ID: id}
		}
		var res store.Result
		model.Execute(&single, 1, &res)
		c.do(sharded, func(o *operation) {
			if got, want := describe(o.Status, sharded.Tx), describe(res.Status, single.Tx); got != want {
				t.Errorf("%+v\n got %s\nwant %s", steps, got, want)
			} else if o.Status == store.OK {
				committed++
			}
			if left--; left > 0 && !t.Failed() {
				request(c)
			} else {
				c.unsettled = ""
			}
		})
	}
	if f := sim.NewWorld(Scenario(Config{Shards: 3, Lesson: Transaction, Calm: time.Hour, workload: request})).Run(*seed); f != nil || committed < 500 {
		t.Errorf("%d transactions were committed: %v", committed, f)
	}
}

func describe(status store.Status, tx *store.Transaction) string {
	text := fmt.Sprint("status ", status, " in step ", tx.Failed)
	for _, o := range tx.Outcomes {
		if it := o.Item; status == store.OK {
			text += fmt.Sprintf("; %d %q %d %v", o.Status, o.Value, o.Number, []any{it.Flags, it.Stale, it.Won, it.ID != 0, o.ID2 != 0, it.CAS != 0, it.CAS < 1<<48})
		}
	}
	return text
}
