package watch

import (
	"container/list"
	"unsafe"

	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
)

const (
	// maxQueue is the size of one topic's queue, in bytes. A single event may exceed it.
	maxQueue = 4 << 20

	// budgetShare is the part of the Budget that all queues may use together: a quarter.
	budgetShare = 4

	entrySize = int64(unsafe.Sizeof(entry{}) + unsafe.Sizeof(list.Element{}))
)

// A topic is the queue that the watchers of one selector share. Hub.mu guards it.
type topic struct {
	selector
	cursors    map[*cursor]struct{}
	head, tail *entry // tail is empty, and receives the next event
	size       int64  // bytes
	dirty      bool   // it is in Hub.dirty
	wake       chan struct{}

	// Only for observe:
	selected     []int // indexes of effects
	selectedSize int64
}

// An entry is an event in a queue.
type entry struct {
	Event
	topic   *topic
	next    *entry
	size    int64         // bytes
	cursors int           // that point to it
	age     *list.Element // in Hub.entries
}

// A cursor is a watcher's place in a queue. Hub.mu guards it.
type cursor struct {
	topic  *topic
	at     *entry // the next one to deliver; nil once the cursor is detached
	missed uint64 // the position of the first event that was dropped undelivered

	delivered uint64 // the position of the last event that the watcher's consumer has taken
}

func newTopic(s selector) *topic {
	end := new(entry)
	return &topic{selector: s, cursors: map[*cursor]struct{}{}, head: end, tail: end, wake: make(chan struct{})}
}

func (t *topic) newCursor() *cursor {
	c := &cursor{topic: t, at: t.tail}
	t.cursors[c] = struct{}{}
	c.at.cursors++
	return c
}

// attach returns a cursor at the end of the queue for s.
func (h *Hub) attach(s selector) *cursor {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[s]
	if t == nil {
		t = newTopic(s)
		h.topics[s] = t
		h.route(s, t)
	}
	return t.newCursor()
}

// detach removes c from its queue, if it is still there.
func (h *Hub) detach(c *cursor) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.detachLocked(c)
}

func (h *Hub) detachLocked(c *cursor) {
	if c.at == nil {
		return
	}
	t := c.topic
	c.at.cursors--
	c.at = nil
	delete(t.cursors, c)
	h.trim(t)
	if len(t.cursors) == 0 && h.topics[t.selector] == t {
		delete(h.topics, t.selector)
		delete(h.expecting, t)
		h.route(t.selector, nil)
	}
}

// route adds or removes a topic for writers. A Table without topics has no observer.
func (h *Hub) route(s selector, t *topic) {
	if t != nil {
		h.filter.count(s, 1)
	} else {
		h.filter.count(s, -1)
	}
	before := h.trie.Load()
	after := before.with(s, t)
	h.trie.Store(after)
	switch {
	case h.stopped: // the Table may belong to a later Hub
	case after == nil:
		h.config.Table.Observe(nil)
	case before == nil:
		h.config.Table.Observe(h.observe)
	}
}

// advance returns the event at c and moves c to the next one.
func (h *Hub) advance(c *cursor) Event {
	e := c.at
	e.cursors--
	c.at = e.next
	c.at.cursors++
	h.trim(c.topic)
	return e.Event
}

// trim releases the entries that all cursors have passed.
func (h *Hub) trim(t *topic) {
	for ; t.head != t.tail && t.head.cursors == 0; t.head = t.head.next {
		h.entries.Remove(t.head.age)
		t.size -= t.head.size
		if !h.stopped {
			h.size -= t.head.size
			h.config.Budget.Refund(t.head.size)
		}
	}
}

// dropOldest detaches the cursors that are furthest behind in t. If the queue is empty, they miss
// the event at position.
func (h *Hub) dropOldest(t *topic, position uint64) {
	oldest := t.head
	if oldest != t.tail {
		position = oldest.Position
	}
	for c := range t.cursors {
		if c.at == oldest {
			c.missed = position
			h.detachLocked(c)
		}
	}
	h.markDirty(t)
}

// dropAll detaches all cursors before a record that watches cannot handle. Their watchers continue from the
// log, where they receive the earlier events, and then the error.
func (h *Hub) dropAll(position uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range h.topics {
		for len(t.cursors) > 0 {
			h.dropOldest(t, position)
		}
	}
}

// observe queues the changes of a record. The Table calls it for one record at a time.
func (h *Hub) observe(position uint64, effects []store.Effect) {
	root, topics := h.trie.Load(), h.selecting[:0]
	for i := 0; i < len(effects) && effects[0].Kind != store.Silent; i++ {
		e := &effects[i]
		kind, err := KindOf(e)
		ofItem := kind == Put || kind == Delete
		switch {
		case err != nil:
			h.dropAll(position)
			continue
		case ofItem && h.filter.mayMatch(e.Key):
			h.matches = root.match(e.Key, h.matches[:0])
		case !ofItem && (selector{}).selects(e):
			h.matches = root.all(h.matches[:0])
		default:
			continue
		}
		for _, t := range h.matches {
			if len(t.selected) == 0 {
				topics = append(topics, t)
			}
			t.selected = append(t.selected, i)
			t.selectedSize += changeSize(e)
		}
	}
	h.logged += int64((&store.Record{Effects: effects}).Size())
	if limit := h.config.ReportBytes; limit > 0 && h.logged >= limit {
		h.logged = 0
		chans.Signal(h.grown)
	}
	if len(topics) > 0 {
		h.enqueue(topics, position, effects)
		clear(topics)
		h.selecting = topics
	}
	if h.expected.Load() {
		h.advanced()
	}
}

// enqueue adds the selected effects to each topic. It copies an effect at most once.
func (h *Hub) enqueue(topics []*topic, position uint64, effects []store.Effect) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.copies = append(h.copies[:0], make([]Change, len(effects))...)
	defer clear(h.copies)
	for _, t := range topics {
		selected, size := t.selected, t.selectedSize+entrySize
		t.selected, t.selectedSize = t.selected[:0], 0
		if h.stopped || !h.makeRoom(t, size, position) {
			continue
		}
		changes := make([]Change, len(selected))
		for n, i := range selected {
			if h.copies[i].Kind == 0 {
				h.copies[i] = ChangeOf(&effects[i], position)
			}
			changes[n] = h.copies[i]
		}
		h.push(t, Event{position, changes}, size)
		h.markDirty(t)
	}
}

// push appends an event for which makeRoom has succeeded.
func (h *Hub) push(t *topic, event Event, size int64) {
	e := t.tail
	e.Event, e.topic, e.size, e.next, e.age = event, t, size, new(entry), h.entries.PushBack(e)
	t.tail = e.next
	t.size += size
	h.size += size
}

// hold puts events from the log into a queue of their own, which writers do not reach. They are
// charged and dropped like any others.
func (h *Hub) hold(events []Event) (*cursor, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stopped {
		return nil, ErrStopped
	}
	t := newTopic(selector{})
	c := t.newCursor()
	for _, event := range events {
		if size := event.Size(); h.makeRoom(t, size, event.Position) {
			h.push(t, event, size)
		}
	}
	return c, nil
}

// makeRoom borrows size bytes for the event at position, at the expense of the watchers that are
// furthest behind. It reports false if t has no watchers left.
func (h *Hub) makeRoom(t *topic, size int64, position uint64) bool {
	limit := h.config.Budget.Limit() / budgetShare
	for len(t.cursors) > 0 {
		switch {
		case size > limit, t.size > 0 && t.size+size > maxQueue:
			h.dropOldest(t, position)
		case h.size+size <= limit && h.config.Budget.Borrow(size):
			return true
		case h.size > 0:
			h.dropOldest(h.entries.Front().Value.(*entry).topic, position)
		default:
			h.dropOldest(t, position)
		}
	}
	return false
}

// markDirty has the watchers of t woken when all that is appended is durable.
func (h *Hub) markDirty(t *topic) {
	if t.dirty {
		return
	}
	t.dirty, h.dirty = true, append(h.dirty, t)
	chans.Signal(h.work)
}
