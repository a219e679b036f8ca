package watch

import (
	"math/rand/v2"
	"slices"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/store"
)

func TestTrie(t *testing.T) {
	rng := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	key := func() []byte {
		b := make([]byte, rng.IntN(6))
		for i := range b {
			b[i] = "ab\x00"[rng.IntN(3)]
		}
		return b
	}
	var root *trie
	var topics []*topic
	check := func(root *trie) {
		e := store.Effect{Kind: store.Put, Key: key()}
		got := root.match(e.Key, nil)
		for _, want := range topics {
			if slices.Contains(got, want) != want.selects(&e) {
				t.Fatalf("key %q, topic %+v: selected is %v", e.Key, want.selector, !want.selects(&e))
			}
		}
		if all := root.all(nil); len(all) != len(topics) {
			t.Fatalf("the trie has %d topics, want %d", len(all), len(topics))
		}
	}
	for step := 0; step < 5000 || len(topics) > 0; step++ {
		s, before := selector{string(key()), rng.IntN(2) == 0}, root
		i := slices.IndexFunc(topics, func(t *topic) bool { return t.selector == s })
		if len(topics) > rng.IntN(40) || step >= 5000 {
			i = rng.IntN(len(topics))
		}
		if i >= 0 {
			root = root.with(topics[i].selector, nil)
			check(before) // writers may still be using it
			topics = slices.Delete(topics, i, i+1)
		} else {
			added := newTopic(s)
			root = root.with(s, added)
			check(before)
			topics = append(topics, added)
		}
		check(root)
	}
	if root != nil {
		t.Error("nodes remain without topics")
	}
}
