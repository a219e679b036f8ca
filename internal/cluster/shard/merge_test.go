package shard

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/backend/watch"
)

// threeShards returns a catalog in which shard 1 owns slot 1, owner has slot 2, and shard 0 the rest.
func threeShards(version, moved uint64, owner uint8) *Catalog {
	c := &Catalog{Version: version, Moved: moved, Shards: []Shard{{State: Active}, {ID: 1, State: Active, Since: 1}, {ID: 2, State: Active, Since: 5}}}
	c.Owners[1], c.Owners[2] = 1, owner
	return c
}

// describeMerge returns the deliverable events, and then each source as shard@reached>goal.
func describeMerge(m *Merge) string {
	var b strings.Builder
	e, ok, err := m.Next()
	for ; ok; e, ok, err = m.Next() {
		fmt.Fprint(&b, e.Position)
		for _, c := range e.Changes {
			b.Write(c.Key)
			if c.Kind == watch.Flush {
				b.WriteString("!")
			}
		}
		b.WriteString(" ")
	}
	if errors.Is(err, watch.ErrCompacted) {
		return b.String() + "compacted"
	}
	b.WriteString("|")
	for _, s := range m.Sources() {
		if fmt.Fprintf(&b, " %d@%d", s.Shard.ID, s.Reached()); m.Goal(s) != 0 {
			fmt.Fprint(&b, ">", m.Goal(s))
		}
	}
	return b.String()
}

func TestMerge(t *testing.T) {
	change := func(kind watch.Kind, key string, value ...byte) []watch.Change {
		return []watch.Change{{Kind: kind, Key: []byte(key), Value: value}}
	}
	install := func(version, moved uint64, owner uint8) []watch.Change {
		return change(watch.Annotation, watch.CatalogKey, threeShards(version, moved, owner).Encode()...)
	}
	a, b, delayed := change(watch.Put, "a"), change(watch.Delete, "b"), change(watch.Flush, "")
	flush, large := append(install(1, 10, 1), delayed...), change(watch.Put, "c", make([]byte, mergeBytes)...)
	reached, hold := change(watch.Reached, ""), change(watch.Annotation, watch.HoldKey, 1)
	type step struct {
		shard    int
		position uint64
		changes  []watch.Change
		want     string
	}
	for name, test := range map[string]struct {
		slot  int
		after uint64
		steps []step
	}{
		"equal positions": {AnySlot, 10, []step{{1, 12, b, "| 0@10>12 1@12"}, {0, 12, a, "12ab | 0@12 1@12"}}},
		"progress":        {AnySlot, 10, []step{{1, 12, nil, "| 0@10>12 1@12"}, {0, 20, reached, "12 | 0@20 1@12"}}},
		"one flush":       {AnySlot, 10, []step{{0, 11, flush, "| 0@11 1@10>11"}, {1, 12, flush, "11! | 0@11>12 1@12"}, {0, 12, reached, "12 | 0@12 1@12"}}},
		"a delayed flush": {AnySlot, 10, []step{
			{0, 11, delayed, "| 0@11 1@10>11"}, {0, 12, a, "| 0@12 1@10>12"}, {1, 13, b, "| 0@12>13 1@13"}, {1, 14, delayed, "| 0@12>14 1@14"},
			{0, 15, b, "14b!a | 0@15 1@14>15"},
		}},
		"a watch begins within a delayed flush": {AnySlot, 10, []step{{1, 11, delayed, "| 0@10>11 1@11"}, {0, 12, install(2, 10, 1), "compacted"}}},
		"two delayed flushes are not one": {AnySlot, 10, []step{
			{0, 12, install(2, 10, 1), "| 0@12 1@10>12"}, {0, 13, delayed, "| 0@13 1@10>13"}, {1, 11, delayed, "compacted"},
		}},
		"too much before a delayed flush": {AnySlot, 10, []step{{0, 11, delayed, "| 0@11 1@10>11"}, {1, 12, large, "compacted"}}},
		"too much after a delayed flush":  {AnySlot, 10, []step{{0, 11, delayed, "| 0@11 1@10>11"}, {0, 12, large, "| 0@12 1@10>12"}, {1, 13, delayed, "compacted"}}},
		"a shard comes and goes": {AnySlot, 10, []step{
			{0, 21, install(2, 20, 2), "| 0@21 1@10>21 2@20>21"}, {1, 40, reached, "20 | 0@21 1@40 2@20>21"},
			{0, 31, install(3, 30, 1), "| 0@31 1@40 2@20>30"}, {2, 25, a, "25a | 0@31 1@40 2@25>30"}, {2, 30, reached, "31 | 0@31 1@40"},
		}},
		"a shard was read beyond its absence": {AnySlot, 10, []step{
			{0, 21, install(2, 20, 2), "| 0@21 1@10>21 2@20>21"}, {1, 60, reached, "20 | 0@21 1@60 2@20>21"}, {2, 45, a, "21 | 0@21>45 1@60 2@45"},
			{0, 31, install(3, 30, 1), "31 | 0@31>45 1@60"}, {0, 41, install(4, 40, 2), "40 | 0@41>45 1@60 2@40>45"},
			{2, 45, a, "41 | 0@41>45 1@60 2@45"}, {0, 45, reached, "45a | 0@45 1@60 2@45"},
		}},
		"the slot moves": {2, 10, []step{
			{1, 11, hold, "| 1@10"}, {1, 50, nil, "| 1@10"}, {1, 51, install(2, 20, 2), "20 | 2@20"}, {2, 22, a, "22a | 2@22"}, {2, 23, flush, "23! | 2@23"},
		}},
		"another slot moves": {1, 10, []step{{1, 11, hold, "| 1@10"}, {1, 12, a, "12a | 1@12"}, {1, 21, install(2, 20, 2), "21 | 1@21"}}},
		"the owner misses a move": {2, 10, []step{
			{1, 11, hold, "| 1@10"}, {1, 31, install(3, 30, 0), "| 0@10>30 2@10>30"}, {2, 22, a, "| 0@10>30 2@22>30"}, {0, 30, reached, "22a | 0@30 2@22>30"},
		}},
		"a cursor before a move": {2, 3, []step{{0, 4, a, "| 0@4>10 1@3>10 2@5>10"}, {1, 11, b, "4a | 0@4>10 1@11 2@5>10"}, {0, 12, flush, "5 | 1@11 2@5>10"}, {2, 10, nil, "11b | 1@11"}}},
	} {
		m := NewMerge(threeShards(1, 10, 1), test.slot, test.after)
		for i, step := range test.steps {
			var source *Source
			for _, s := range m.Sources() {
				if s.Shard.ID == step.shard {
					source = s
				}
			}
			err := m.Add(source, watch.Event{Position: step.position, Changes: step.changes})
			if got := describeMerge(m); got != step.want || err != nil {
				t.Fatalf("%s, step %d: %q (%v), want %q", name, i, got, err, step.want)
			}
		}
	}
}

func TestMergeLimitsWhatItHoldsBack(t *testing.T) {
	m := NewMerge(threeShards(1, 10, 1), AnySlot, 10)
	quiet, busy := m.Sources()[0], m.Sources()[1]
	m.Add(busy, watch.Event{Position: 11, Changes: []watch.Change{{Kind: watch.Put, Value: make([]byte, mergeBytes)}}})
	if m.HasRoom(busy) || !m.HasRoom(quiet) {
		t.Error("only the lagging shard should have room")
	}
	m = NewMerge(threeShards(1, 10, 1), AnySlot, 10)
	quiet, busy = m.Sources()[0], m.Sources()[1]
	m.Add(busy, watch.Event{Position: 11, Changes: []watch.Change{{Kind: watch.Put}}})
	if m.Cramped = true; m.HasRoom(busy) || !m.HasRoom(quiet) {
		t.Error("without memory, only the lagging shard should have room")
	}
	m.Add(quiet, watch.Event{Position: 11, Changes: []watch.Change{{Kind: watch.Flush}}})
	if _, _, err := m.Next(); err != nil || !m.HasRoom(busy) {
		t.Errorf("a lack of memory has interrupted a delayed flush: %v", err)
	}
}
