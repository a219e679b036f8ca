package simulated

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"weensydb/client"
)

// contents are items by key.
type contents map[string]version

type version struct {
	value string
	cas   uint64
}

// number returns 0 if the item is missing.
func (v version) number() int {
	n, _ := strconv.Atoi(v.value)
	return n
}

// A mirror is a copy of the watched items, from a listing and the events since. It checks each event.
type mirror struct {
	items    contents
	position uint64
	atomic   bool              // a transaction is one event, as it is without shards
	tokens   map[string]uint64 // the latest that events have shown
	counter  int               // the latest value of counterKey in an event, or -1
	listed   int               // the highest value that its first event may have
}

func newMirror(items contents, position uint64, sharded bool) *mirror {
	return &mirror{items: items, position: position, atomic: !sharded, tokens: map[string]uint64{}, counter: -1, listed: items[counterKey].number() + 1}
}

func (m *mirror) apply(event client.Event) error {
	if event.Position < m.position || event.Position == m.position && len(event.Changes) > 0 {
		return fmt.Errorf("position %d follows %d", event.Position, m.position)
	}
	m.position = event.Position
	for _, change := range event.Changes {
		switch item := change.Item; change.Kind {
		case client.Flushed:
			clear(m.items)
		case client.Deleted:
			delete(m.items, item.Key)
		default:
			if err := m.put(item, len(event.Changes)); err != nil {
				return fmt.Errorf("at position %d: %w", event.Position, err)
			}
		}
	}
	return nil
}

// put applies one of so many changes of an event.
func (m *mirror) put(item client.Item, changes int) error {
	v := version{string(item.Value), item.CAS}
	if item.CAS <= m.tokens[item.Key] {
		return fmt.Errorf("%s has the CAS token %d after %d", item.Key, item.CAS, m.tokens[item.Key])
	}
	m.items[item.Key], m.tokens[item.Key] = v, item.CAS
	if item.Key != counterKey {
		return nil
	}
	before := m.counter
	m.counter = v.number()
	switch {
	case m.counter == 0: // the bank opens
	case before >= 0 && m.counter != before+1:
		return fmt.Errorf("transfer %d follows %d", m.counter, before)
	case before < 0 && m.counter > m.listed: // a listing may be ahead of its position, but not behind
		return fmt.Errorf("transfer %d follows a listing with %d", m.counter, m.listed-1)
	case m.atomic && changes != 3:
		return fmt.Errorf("transfer %d is in an event with %d changes", m.counter, changes)
	}
	return nil
}

func (m *mirror) equals(database contents) error {
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(database)), slices.Sorted(maps.Keys(m.items))) {
		if m.items[key] != database[key] {
			return fmt.Errorf("at position %d, %s is %.20v in the copy and %.20v in the database", m.position, key, m.items[key], database[key])
		}
	}
	return nil
}

// A watcher keeps a mirror through one machine. It lists again only if its position was compacted.
type watcher struct {
	name    string
	machine *machine

	mu     sync.Mutex
	mirror *mirror // nil while it lists
}

func (l *load) startWatcher(m *machine, rng *rand.Rand) {
	protocol := pick(rng, protocols...)
	w, u := &watcher{name: m.name + "/watch", machine: m}, l.newUser(protocol, m, rng)
	l.note(w.name, "uses the protocol %s", protocol)
	l.watchers = append(l.watchers, w)
	delay := upTo(rng, 2*time.Second) // so that there is something to list
	l.running.Go(func() {
		defer u.close()
		for time.Sleep(delay); m.life.Err() == nil; time.Sleep(300 * time.Millisecond) {
			err := w.follow(l, u)
			switch {
			case m.life.Err() != nil:
			case errors.Is(err, client.ErrCompacted):
				l.counts.add("watch: compacted", 1)
				l.noteResult(w.name, "watch", err)
				w.setMirror(nil)
			case outcomeOf(err) == invalid:
				l.report(w.name, "watch", err)
				return
			default: // even in a healthy cluster, it may only now notice a dead connection
				l.noteResult(w.name, "watch", err)
			}
		}
	})
}

func (w *watcher) setMirror(m *mirror) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mirror = m
}

// follow returns when one listing has failed or one stream has ended.
func (w *watcher) follow(l *load, u user) error {
	if w.mirror == nil {
		began := l.now()
		items, position, err := u.list()
		if err != nil {
			return err
		}
		m := newMirror(items, position, l.sharded)
		if l.items.flushedSince(began) { // the listing may have seen the bank opened again
			m.listed = math.MaxInt
		}
		w.setMirror(m)
	}
	events := 0
	defer func() { l.counts.add("watch: events", events) }()
	for event, err := range u.watch(w.machine.life, w.mirror.position) {
		if err == nil {
			events++
			w.mu.Lock()
			err = w.mirror.apply(event)
			w.mu.Unlock()
		}
		if err != nil {
			return err
		}
	}
	return errors.New("the watch has ended without an error")
}

// checkWatchers waits until every copy equals the database. The workers must have stopped.
func (l *load) checkWatchers(u user) {
	database, _, err := u.list()
	l.report("auditor", "listing", err)
	l.await("a watcher's copy is wrong", func() (err error) {
		for _, w := range l.watchers {
			if w.machine.life.Err() == nil {
				err = errors.Join(err, w.equals(database))
			}
		}
		return err
	})
}

func (w *watcher) equals(database contents) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mirror == nil {
		return fmt.Errorf("%s has no listing", w.name)
	}
	if err := w.mirror.equals(database); err != nil {
		return fmt.Errorf("%s: %w", w.name, err)
	}
	return nil
}
