package replay

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// The changes are many times the memory, so replaced and deleted values must not count.
func TestMergerEqualsMap(t *testing.T) {
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	m := newMerger(16<<10, 2<<10)
	for _, changes := range []int{10, 5000, 30, 60, 100, 100, 1000} {
		m.reset()
		model := map[string][2]string{}
		for i := range changes {
			key := fmt.Sprint(random.IntN(20))
			op, value := setValue, strings.Repeat(fmt.Sprint(i, " "), 1+random.IntN(20))
			switch random.IntN(4) {
			case 0:
				value = ""
				delete(model, key)
			case 1:
				op = setSuffix
				model[key] = [2]string{model[key][0], value}
			default:
				model[key] = [2]string{value}
			}
			testutil.Must(t, m.add(op, []byte(key), []byte(value)))
		}
		var got, want []string
		for _, parts := range model {
			want = append(want, parts[0]+parts[1])
		}
		testutil.Must(t, m.each(func(value []byte) error {
			got = append(got, string(value))
			return nil
		}))
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("after %d changes, the values are\n%q, want\n%q", changes, got, want)
		}
	}
}
