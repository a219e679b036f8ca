package watch

import (
	"math/rand/v2"
	"slices"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func TestTrieAndFilter(t *testing.T) {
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
	f := newFilter()
	check := func(root *trie) {
		e := store.Effect{Kind: store.Put, Key: key()}
		got := root.match(e.Key, nil)
		for _, want := range topics {
			if slices.Contains(got, want) != want.selects(&e) {
				t.Fatalf("key %q, topic %+v: selected is %v", e.Key, want.selector, !want.selects(&e))
			}
		}
		if len(got) > 0 && !f.mayMatch(e.Key) {
			t.Fatalf("the filter rules out %q", e.Key)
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
			f.count(topics[i].selector, -1)
			topics = slices.Delete(topics, i, i+1)
		} else {
			added := newTopic(s)
			root = root.with(s, added)
			check(before)
			f.count(s, 1)
			topics = append(topics, added)
		}
		check(root)
	}
	if root != nil || f.mayMatch(key()) || len(f.bitCounts) > 0 {
		t.Error("something remains without topics")
	}
}

func TestFilterWithManyLengths(t *testing.T) {
	f, key := newFilter(), []byte("abcdefghijklmnopqrstuvwxyz")
	for n := 2 * maxLengths; n > 0; n-- {
		if f.count(selector{key: string(key[:n])}, 1); !f.mayMatch(key[:n]) {
			t.Errorf("the filter rules out %q", key[:n])
		}
	}
}
