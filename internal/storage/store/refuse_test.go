package store

import "testing"

func TestRefusedSetInACache(t *testing.T) {
	tab := checkedTable(t, 16<<20, 4<<20, true)
	tab.arena.SetLimit(7 << 20)
	var res Result
	for keep, want := range map[bool]Status{false: NotFound, true: OK} {
		tab.Execute(&Request{Op: Set, Key: []byte("k")}, linearNow, &res)
		tab.Execute(&Request{Op: Set, Key: []byte("k"), Value: make([]byte, 3<<20), KeepIfRefused: keep}, linearNow, &res)
		if res.Status != NoMemory {
			t.Fatalf("the set has status %d", res.Status)
		}
		tab.Execute(&Request{Op: Peek, Key: []byte("k")}, linearNow, &res)
		if res.Status != want {
			t.Errorf("with KeepIfRefused %t, a read has status %d, want %d", keep, res.Status, want)
		}
	}
}
