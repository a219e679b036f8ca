package shardsim

import (
	"maps"
	"slices"
	"sort"

	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// observe adds the changes to the record that was just appended.
func (t *term) observe(position uint64, effects []store.Effect) {
	r := &t.open[len(t.open)-1]
	for i := 0; i < len(effects) && effects[i].Kind != store.Silent; i++ {
		kind, err := watch.KindOf(&effects[i])
		must(err)
		if kind != 0 {
			r.Changes = append(r.Changes, watch.ChangeOf(&effects[i], position))
		}
	}
}

// A watcher keeps a copy of one key, or of all. It reads the committed logs, each at its own pace.
type watcher struct {
	*run
	key      string
	merge    *shard.Merge
	cursors  map[*shard.Source]uint64
	raising  [shard.MaxShards]bool
	position uint64
	items    map[string]string
	tokens   map[string]uint64
}

func (r *run) watch(catalog *shard.Catalog, key string) {
	w := &watcher{run: r, key: key, cursors: map[*shard.Source]uint64{}, items: map[string]string{}, tokens: map[string]uint64{}}
	w.merge = shard.NewMerge(catalog, shard.SlotOf(watch.Request{Key: []byte(key), Exact: key != ""}), 0)
	r.watchers = append(r.watchers, w)
	w.poll()
}

func (w *watcher) ignores(c watch.Change) bool {
	return c.Kind < watch.Flush && w.key != "" && string(c.Key) != w.key
}

func (w *watcher) poll() {
	for _, s := range slices.Clone(w.merge.Sources()) {
		log, after := w.groups[s.Shard.ID].log, max(w.cursors[s], s.After)
		for i := sort.Search(len(log), func(i int) bool { return log[i].Position > after }); i < len(log) && !s.Done() && !w.chance(16); i++ {
			e := log[i].Event
			if w.cursors[s] = e.Position; w.key != "" {
				e.Changes = slices.DeleteFunc(slices.Clone(e.Changes), w.ignores)
			}
			must(w.merge.Add(s, e))
		}
	}
	e, ok, err := w.merge.Next()
	for ; ok; e, ok, err = w.merge.Next() {
		w.apply(e)
	}
	if err != nil { // only a delayed flush ends a watch here
		w.counts["watch compacted"]++
		w.watchers = slices.DeleteFunc(w.watchers, func(other *watcher) bool { return other == w })
		return
	}
	for _, s := range w.merge.Sources() {
		if goal, id := w.merge.Goal(s), s.Shard.ID; goal != 0 && !w.raising[id] {
			w.raising[id] = true
			w.exchange(s.Shard, shard.Probe(goal), func() bool { return false }, func([]byte) { w.raising[id] = false })
		}
	}
	w.front().after(w.about(wait/8), w.poll)
}

func (w *watcher) apply(e watch.Event) {
	if e.Position <= w.position {
		w.fail(WatchAgrees, "the event at %d follows position %d", e.Position, w.position)
	}
	w.position = e.Position
	for _, c := range e.Changes {
		switch key := string(c.Key); c.Kind {
		case watch.Put:
			if c.CAS <= w.tokens[key] {
				w.fail(WatchAgrees, "%s has the CAS token %d after %d", key, c.CAS, w.tokens[key])
			}
			w.items[key], w.tokens[key] = string(c.Value), c.CAS
		case watch.Delete:
			delete(w.items, key)
		case watch.Flush:
			clear(w.items)
		}
	}
}

// behind reports whether a shard has a change for w after its position.
func (w *watcher) behind(g *group) bool {
	for i := len(g.log) - 1; i >= 0 && g.log[i].Position > w.position; i-- {
		if slices.ContainsFunc(g.log[i].Changes, func(c watch.Change) bool {
			return c.Kind < watch.Flush && !w.ignores(c) || c.Kind == watch.Flush && (w.key == "" || g.catalog.Owner([]byte(w.key)) == g.shard)
		}) {
			return true
		}
	}
	return false
}

func (w *watcher) compare(items map[string]string) {
	items = maps.Clone(items)
	if maps.DeleteFunc(items, func(key, _ string) bool { return w.key != "" && key != w.key }); !maps.Equal(items, w.items) {
		w.fail(WatchAgrees, "the watcher of %q has %v, and the database %v", w.key, w.items, items)
	}
}
