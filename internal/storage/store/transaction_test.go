package store

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil"
)

// transact runs requests as one transaction.
func transact(t *Table, res *Result, requests ...Request) *Transaction {
	tx := &Transaction{Requests: requests, Outcomes: make([]Outcome, len(requests))}
	t.Execute(&Request{Op: Transact, Tx: tx}, linearNow, res)
	return tx
}

// TestTransactionChurn executes large transactions on few stripes, with little
// memory, and compares the Table with a map: their indexes grow and their pages are
// emptied under them.
func TestTransactionChurn(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.Sequential(t)
	t.Parallel()
	rounds := testutil.Size(2, 8, 8)
	r := newRand(t)
	done, refused := 0, 0
	for round := range rounds {
		tab := newTestTable(int64(2+round%4)<<20, 20_000, false)
		var keys [][]byte
		for i := 0; len(keys) < 1500; i++ {
			key := fmt.Appendf(nil, "key-%d", i)
			if stripe, _ := tab.place(key); stripe < 3 {
				keys = append(keys, key)
			}
		}
		want := map[string]string{}
		for step := range 120 {
			after, requests := drawLarge(r, keys, want)
			var res Result
			switch transact(tab, &res, requests...); res.Status {
			case OK:
				want = after
				done++
			case NoMemory, TooLarge:
				refused++
			default:
				t.Fatalf("step %d: status %d", step, res.Status)
			}
			if step%10 == 0 {
				tab.Sweep(linearNow, Buckets, math.MaxInt)
			}
			if err := tab.checkInvariants(); err != nil {
				t.Fatalf("step %d, status %d: %v", step, res.Status, err)
			}
		}
		var res Result
		for _, key := range keys {
			tab.Execute(&Request{Op: Get, Key: key}, linearNow, &res)
			value, ok := want[string(key)]
			if (res.Status == OK) != ok || string(res.Value) != value {
				t.Fatalf("%s is %q (status %d), not %q", key, shorten(string(res.Value)), res.Status, shorten(value))
			}
		}
		tab.arena.Close()
	}
	if done == 0 || !testutil.Quick() && refused == 0 { // a round alone may have drawn small ones
		t.Errorf("%d transactions done, %d refused: the test shows little", done, refused)
	}
}

// drawLarge draws a transaction that cannot fail but for want of memory, and returns
// what it makes of the items.
func drawLarge(r *rand.Rand, keys [][]byte, items map[string]string) (after map[string]string, requests []Request) {
	after = maps.Clone(items)
	most := []int{3, 30, 400}[r.IntN(3)]
	size := []int{10, 300, 6_000}[r.IntN(3)]
	for range 1 + r.IntN(most) {
		key, other := keys[r.IntN(len(keys))], keys[r.IntN(len(keys))]
		value := bytes.Repeat([]byte{byte('a' + r.IntN(26))}, r.IntN(size))
		cur, ok := after[string(key)]
		_, ok2 := after[string(other)]
		req := Request{Op: Set, Key: key, Value: value}
		switch n := r.IntN(10); {
		case n < 2 && ok:
			req.Op = Delete
			delete(after, string(key))
		case n < 4 && ok && ok2:
			req.Op, req.Key2 = Exchange, other
			after[string(key)], after[string(other)] = after[string(other)], cur
		case n < 6 && ok && len(cur)+len(value) < 15_000:
			req.Op = Append
			after[string(key)] = cur + string(value)
		default:
			after[string(key)] = string(value)
		}
		requests = append(requests, req)
	}
	return after, requests
}

// TestTransactionLimits shows the last that is allowed and the first that is not.
func TestTransactionLimits(t *testing.T) {
	testutil.Heavy(t)
	const most, half = MaxTransaction, MaxTransaction / 2
	tab := newTestTable(128<<20, 2*most, false)
	defer tab.arena.Close()
	key := []byte("key")
	for _, c := range []struct {
		name     string
		was      int // length of the value before
		requests []Request
		status   Status
	}{
		{"writes", 0, []Request{{Op: Set, Key: key, Value: make([]byte, half)}, {Op: Append, Key: key}}, OK},
		{"writes too much", 0, []Request{{Op: Set, Key: key, Value: make([]byte, half)}, {Op: Append, Key: key, Value: []byte("x")}}, TooLarge},
		{"reads", half, []Request{{Op: Get, Key: key}, {Op: Get, Key: key}}, OK},
		{"reads too much", half + 1, []Request{{Op: Get, Key: key}, {Op: Get, Key: key}}, TooLarge},
		{"looks without reading", half + 1, []Request{{Op: Get, Key: key, NoValue: true}, {Op: Get, Key: key}}, OK},
		{"replaces", most, []Request{{Op: Delete, Key: key}, {Op: Set, Key: key}}, OK},
		{"replaces too much", most + 1, []Request{{Op: Set, Key: key}}, TooLarge},
	} {
		var res Result
		before := make([]byte, c.was)
		tab.Execute(&Request{Op: Set, Key: key, Value: before}, linearNow, &res)
		if res.Status != OK {
			t.Fatalf("%s: status %d of the item before", c.name, res.Status)
		}
		tx := transact(tab, &res, c.requests...)
		if res.Status != c.status || c.status != OK && tx.Failed == 0 {
			t.Errorf("%s: status %d in request %d, want %d", c.name, res.Status, tx.Failed, c.status)
		}
		tab.Execute(&Request{Op: Get, Key: key}, linearNow, &res)
		if c.status != OK && !bytes.Equal(res.Value, before) {
			t.Errorf("%s: refused, and yet something has changed", c.name)
		}
	}
}

// TestTransactionRoom refuses a transaction whose values nobody has room for, before
// anything has changed.
func TestTransactionRoom(t *testing.T) {
	tab := newTestTable(16<<20, 1000, false)
	defer tab.arena.Close()
	res := Result{}
	a, b := []byte("a"), []byte("b")
	transact(tab, &res, Request{Op: Set, Key: a, Value: []byte("one")}, Request{Op: Set, Key: b, Value: []byte("two")})
	asked := 0
	res.Room = func(n int) []byte { asked = n; return nil }
	read := []Request{{Op: Set, Key: a, Value: []byte("three")}, {Op: Get, Key: a}, {Op: Get, Key: b}}
	if tx := transact(tab, &res, read...); res.Status != NoRoom || asked != len("threetwo") || tx.Failed != 2 {
		t.Errorf("status %d in request %d, %d bytes asked for", res.Status, tx.Failed, asked)
	}
	res.Room = nil
	if tx := transact(tab, &res, read[1:]...); string(tx.Outcomes[0].Value)+string(tx.Outcomes[1].Value) != "onetwo" {
		t.Errorf("%q %q", tx.Outcomes[0].Value, tx.Outcomes[1].Value)
	}
}

// TestTransactionVanishes inserts and removes: that leaves nothing, but an ID was
// given.
func TestTransactionVanishes(t *testing.T) {
	tab, rec := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
	defer tab.arena.Close()
	var res Result
	key := []byte("key")
	tx := transact(tab, &res, Request{Op: Add, Key: key}, Request{Op: Delete, Key: key}, Request{Op: Add, Key: key}, Request{Op: Delete, Key: key})
	if res.Status != OK || tx.Outcomes[0].Item.ID != 1 || tx.Outcomes[1].Item.ID != 1 || tx.Outcomes[2].Item.ID != 2 {
		t.Errorf("status %d, %+v", res.Status, tx.Outcomes)
	}
	if len(rec.records) > 0 {
		t.Errorf("%d records of nothing", len(rec.records))
	}
	if err := tab.checkInvariants(); err != nil {
		t.Error(err)
	}
}

// TestTransactionRefused: a transaction for which there is no memory leaves what there is to
// others.
func TestTransactionRefused(t *testing.T) {
	tab := checkedTable(t, 8<<20, 200_000, false)
	var res Result
	var requests []Request
	tab.reclaimed.Store(linearNow) // so that no sweep frees the spare pages
	for i := range 80 {            // too much, even if all keys share a stripe
		requests = append(requests, Request{Op: Set, Key: fmt.Append(nil, i), Value: make([]byte, 100_000)})
	}
	if transact(tab, &res, requests...); res.Status != NoMemory {
		t.Fatalf("status %d", res.Status)
	}
	if used := tab.arena.Used(); used > 0 {
		t.Errorf("%d bytes are used after the refusal", used)
	}
	if tab.Execute(&requests[0], linearNow, &res); res.Status != OK {
		t.Errorf("status %d of another request: %d bytes are used", res.Status, tab.arena.Used())
	}
}

// TestTransactionDependsOnLarge: a transaction can depend on an item that is larger than a new
// one may be, since the limit was lowered after it was stored.
func TestTransactionDependsOnLarge(t *testing.T) {
	tab := newTestTable(2<<20, 20_000, false)
	defer tab.arena.Close()
	var res Result
	tab.Execute(&Request{Op: Set, Key: []byte("k"), Value: make([]byte, 10_000)}, linearNow, &res)
	tab.maxItemSize = 1000
	token := res.Item.CAS
	expect := Request{Op: Append, Key: []byte("k"), HasCompare: true, Compare: token, HasNewCAS: true, NewCAS: token}
	if transact(tab, &res, expect); res.Status != OK {
		t.Errorf("status %d", res.Status)
	}
	expect.Value = []byte("x")
	if transact(tab, &res, expect); res.Status != NotStored {
		t.Errorf("it grows: status %d", res.Status)
	}
}
