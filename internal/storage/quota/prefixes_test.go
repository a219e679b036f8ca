package quota

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestFindAgreesWithALinearSearch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pieces := []string{"\x00", "a", "b", "\xff", "tenant-", "application:"}
	draw := func(n int) (s string) {
		for range n {
			s += pieces[r.IntN(len(pieces))]
		}
		return s
	}
	for range 500 {
		common := draw(r.IntN(2))
		var list []string
		for range r.IntN(30) {
			prefix := common + draw(1+r.IntN(4))
			overlaps := func(other string) bool { return strings.HasPrefix(prefix, other) || strings.HasPrefix(other, prefix) }
			if !slices.ContainsFunc(list, overlaps) {
				list = append(list, prefix)
			}
		}
		slices.Sort(list)
		prefixes := NewPrefixes(list)
		for range 100 {
			name := common[:r.IntN(2)*len(common)] + draw(r.IntN(6))
			want := slices.IndexFunc(list, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
			if got, ok := prefixes.Find([]byte(name)); ok != (want >= 0) || ok && got != want {
				t.Fatalf("%q among %q: got %d, %v; want %d", name, list, got, ok, want)
			}
		}
	}
}
