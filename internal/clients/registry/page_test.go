package registry

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"weensydb/client"
)

// TestLocksOfPage compares pages with the full listing, for names whose order differs from that of
// their locks, and checks that a page reads few locks.
func TestLocksOfPage(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	word := func(least int) (w string) {
		for range least + r.IntN(4) {
			w += string("ab.-0"[r.IntN(5)])
		}
		return w
	}
	var names []string
	for range 2000 {
		names = append(names, Root+word(1)+[]string{"/h:1", "/h:2", "/h:3", "/invalid", "", "!/h:1"}[r.IntN(6)])
	}
	slices.Sort(names)
	names = slices.Compact(names)
	read := 0
	list := func(prefix, after string, limit int) (held []client.HeldLock) {
		for _, name := range names {
			if strings.HasPrefix(name, prefix) && name > after && (limit == 0 || len(held) < limit) {
				held = append(held, client.HeldLock{Name: name})
			}
		}
		read += len(held)
		return held
	}
	for range 200 {
		prefix, after := word(1)[:r.IntN(2)], word(0)
		want := group(list(Root+prefix, "", 0), after)
		read = 0
		got := group(LocksOfPage(list, prefix, after, 3), after)
		if n := min(3, len(want)); len(got) != min(4, len(want)) || !reflect.DeepEqual(got[:n], want[:n]) || read > 100 {
			t.Fatalf("prefix %q after %q, having read %d locks:\ngot  %v\nwant %v", prefix, after, read, got, want[:n])
		}
	}
}
