package store

import (
	"fmt"
	"sync"
	"testing"

	"weensydb/internal/testutil"
)

// setAndRead stores items and reads each three times. It returns how many were refused.
func setAndRead(tab *Table, prefix string, n, size int) (refused int) {
	var res Result
	value := make([]byte, size)
	for i := range n {
		key := fmt.Append(nil, prefix, i)
		if tab.Execute(&Request{Op: Set, Key: key, Value: value}, linearNow, &res); res.Status != OK {
			refused++
		}
		for range 3 {
			tab.Execute(&Request{Op: Get, Key: key, NoValue: true}, linearNow, &res)
		}
	}
	return refused
}

func TestCacheRefusesNothingThatFits(t *testing.T) {
	testutil.SoakOnly(t) // see TestRefusedSetInACache
	const mib = 1 << 20
	for name, run := range map[string]func(t *testing.T) (refused int){
		"all items are read": func(t *testing.T) int {
			tab := checkedTable(t, 32*mib, mib, true)
			return setAndRead(tab, "k", 9000, 4000) + setAndRead(tab, "large", 40, mib-100)
		},
		"other writers take the freed pages": func(t *testing.T) (refused int) {
			tab := checkedTable(t, 12*mib, mib, true)
			var counts [8]int
			var writers sync.WaitGroup
			for i := range counts {
				size := []int{mib - 100, 5000}[i%2]
				writers.Go(func() { counts[i] = setAndRead(tab, fmt.Sprint(i, ":"), 20*mib/size, size) })
			}
			writers.Wait()
			for _, n := range counts {
				refused += n
			}
			return refused
		},
		"the limit was lowered": func(t *testing.T) int {
			tab := checkedTable(t, 32*mib, mib, true)
			setAndRead(tab, "k", 600, 50_000)
			tab.arena.SetLimit(8 * mib)
			refused := setAndRead(tab, "new", 100, 50_000)
			if used := tab.arena.Used(); used > 8*mib {
				t.Errorf("%d bytes are still in use", used)
			}
			return refused
		},
		"an item needs most of the memory": func(t *testing.T) int {
			tab := checkedTable(t, 8*mib, 3*mib, true)
			return setAndRead(tab, "k", 50_000, 10) + setAndRead(tab, "large", 3, 3*mib-100)
		},
		"every value is pinned": func(t *testing.T) (refused int) {
			tab := checkedTable(t, 8*mib, mib, true)
			tab.arena.ChargeRetained(func(int64) {})
			for i := range 30 {
				refused += setAndRead(tab, fmt.Sprint(i, ":"), 1, mib/2)
				res := Result{Stream: func(int) bool { return true }}
				tab.Execute(&Request{Op: Get, Key: fmt.Append(nil, i, ":0")}, linearNow, &res)
				defer res.Pinned.Unpin()
			}
			return refused
		},
	} {
		t.Run(name, func(t *testing.T) {
			if refused := run(t); refused > 0 {
				t.Errorf("%d items were refused", refused)
			}
		})
	}
}

func TestCacheKeepsItemsForOneThatCannotFit(t *testing.T) {
	tab := checkedTable(t, 16<<20, 4<<20, true)
	setAndRead(tab, "k", 10, 10)
	tab.arena.SetLimit(7 << 20)
	if refused := setAndRead(tab, "large", 1, 3<<20); refused != 1 || tab.Stats().Evictions != 0 {
		t.Errorf("%d refusals and %d evictions", refused, tab.Stats().Evictions)
	}
}
