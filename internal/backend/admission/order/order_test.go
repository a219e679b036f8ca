package order

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// A modelled is a Place as a plain list has it.
type modelled struct {
	*Place
	keys   []string
	prefix string
	wakes  int
}

func (m *modelled) has(key string) bool {
	return slices.Contains(m.keys, key) || len(m.keys) == 0 && strings.HasPrefix(key, m.prefix)
}

func (m *modelled) conflicts(other *modelled) bool {
	return slices.ContainsFunc(m.keys, other.has) || slices.ContainsFunc(other.keys, m.has)
}

func TestModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	names := []string{"a", "aa", "ab", "b", "ba", "c", "d", "e"}
	var q Queue
	var list []*modelled
	for range 20_000 {
		if i := rng.IntN(12); i < len(list) {
			list[i].Leave()
			list[i].Leave()
			if list[i].wakes != 1 {
				t.Fatalf("a Place that has left was woken %d times", list[i].wakes)
			}
			list = slices.Delete(list, i, i+1)
		} else {
			m := &modelled{prefix: names[rng.IntN(len(names))][:rng.IntN(2)]}
			for range (rng.IntN(10) + 2) / 3 {
				m.keys = append(m.keys, names[rng.IntN(len(names))])
			}
			m.Place = q.Enter(m.keys, m.prefix)
			if m.Await(func() { m.wakes++ }) {
				m.wakes++
			}
			list = append(list, m)
		}
		for i, m := range list {
			if blocked := slices.ContainsFunc(list[:i], m.conflicts); blocked != (m.wakes == 0) {
				t.Fatalf("%q with the prefix %q: blocked is %t after %d wake-ups", m.keys, m.prefix, blocked, m.wakes)
			}
		}
		for _, key := range names {
			if want := slices.ContainsFunc(list, func(m *modelled) bool { return m.has(key) }); q.Has(key) != want {
				t.Fatalf("Has(%q) is not %t", key, want)
			}
		}
		if q.Empty() != (len(list) == 0) || q.Empty() && len(q.newest)+len(q.prefixes) > 0 {
			t.Fatalf("with %d Places, Empty is %t and %d keys remain", len(list), q.Empty(), len(q.newest))
		}
	}
}

func TestSend(t *testing.T) {
	var q Queue
	first, second := q.Enter([]string{"k"}, ""), q.Enter([]string{"other", "k"}, "")
	lane := Lane{Channel: 1}
	onlyOther := func(key string) bool { return key == "other" }
	for i, step := range []struct {
		what    string
		place   *Place
		lane    Lane
		has     func(string) bool
		ok      bool
		follows []uint64
	}{
		{"behind an unsent write", second, lane, nil, false, nil},
		{"the first", first, lane, nil, true, nil},
		{"another channel", second, Lane{Channel: 2}, nil, false, nil},
		{"another channel, without the key", second, Lane{Channel: 2}, onlyOther, true, nil},
		{"after a move", second, Lane{1, Part{Division: 1}}, nil, false, nil},
		{"the same lane", second, lane, nil, true, []uint64{2}},
		{"repeated alone", second, lane, nil, false, nil},
		{"the first, repeated", first, lane, nil, true, nil},
		{"repeated too", second, lane, nil, true, []uint64{8}},
	} {
		follows, ok := step.place.Send(step.lane, uint64(i+1), step.has, nil)
		if ok != step.ok || ok && !slices.Equal(follows, step.follows) {
			t.Errorf("%s: got %v and %t", step.what, follows, ok)
		}
	}
}

func TestExecutedPlaceHoldsBackOnlyOtherLeaders(t *testing.T) {
	var q Queue
	first := q.Enter([]string{"k"}, "")
	first.SetExecuted(true)
	if q.Has("k") {
		t.Error("the leader cannot write the key directly")
	}
	if _, ok := q.Enter([]string{"k"}, "").Send(Lane{Channel: 1}, 1, nil, nil); ok {
		t.Error("a later write is sent ahead of one that may be repeated")
	}
}

func TestDisband(t *testing.T) {
	var q Queue
	first, woken := q.Enter([]string{"k"}, ""), 0
	for range 3 {
		q.Enter([]string{"k"}, "").Await(func() { woken++ })
	}
	q.Enter([]string{"other"}, "")
	first.Disband()
	if woken != 3 || q.Has("k") || !q.Has("other") {
		t.Errorf("%d of 3 were woken; the keys are %v", woken, q.newest)
	}
}
