package watch

import (
	"container/list"
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/store"
)

const (
	// ProgressInterval is the time between two progress events.
	ProgressInterval = 5 * time.Second

	// reportPause is the minimum time between two progress events for Config.ReportBytes.
	reportPause = 100 * time.Millisecond

	// restPerWatcher is a few times the CPU time that it takes to wake a watcher and send it an event. A rest
	// below minRest is skipped, because timers are too coarse for it.
	restPerWatcher   = 40 * time.Microsecond
	minRest, maxRest = time.Millisecond, 5 * time.Millisecond

	// reportPolls is how many milliseconds Report waits for a watcher that does not read.
	reportPolls = 100

	// maxReaders is how many watchers read the log at a time, and how many read a touched item here or elsewhere.
	maxReaders = 2
)

// A Log is the log of the watched Table.
type Log interface {
	// Barrier and WhenSynced together wait until a position is durable. See engine.Log.
	Barrier(position uint64) uint64
	WhenSynced(barrier uint64, wake func())
	Failed() <-chan struct{}

	History
}

// A Budget is the memory that queues and caches borrow from, in bytes. Its methods take no lock.
type Budget interface {
	Limit() int64
	Scarce() bool
	Exhausted() bool
	Borrow(n int64) bool
	Force(n int64)
	Refund(n int64)
}

// Config holds what a Hub works with.
type Config struct {
	Table  *store.Table
	Log    Log
	Budget Budget
	Logger *slog.Logger

	// ReadMoved reads a key that the Table, as a shard, does not serve. It returns the committed item as
	// store.Table.CopyItem does. Its errors are those of a watch.
	ReadMoved func(ctx context.Context, key []byte) (record []byte, err error)

	// MinPosition replaces a lower position of the Table. No record lies between the two.
	MinPosition uint64

	// ReportBytes is how much the log may grow before watchers get a progress event, so that the
	// position of a quiet watcher stays within the retained log. 0 means no limit.
	ReportBytes int64
}

// A Hub serves the watches of a Table from Start until Stop. It is safe for concurrent use.
type Hub struct {
	config  Config
	trie    atomic.Pointer[trie] // written under mu
	filter  *filter              // likewise
	readers chan struct{}        // holds a token for each watcher that is reading the log
	loaders chan struct{}        // likewise for the item of a short touch
	askers  chan struct{}        // likewise for such an item on another shard, which may be unavailable
	began   uint64               // the position of the Table at Start
	cache   *Cache

	copying sync.RWMutex // is held for reading while an item is copied from the Table

	expected atomic.Bool // expecting has topics; written under mu

	life  context.Context
	end   context.CancelFunc
	work  chan struct{} // holds one token
	grown chan struct{} // holds one token: ReportBytes were logged
	done  chan struct{} // closed when stopped is set

	// Only for observe:
	matches, selecting []*topic
	copies             []Change
	logged             int64 // bytes since the last token in grown

	mu      lockcheck.Mutex // guards the rest; taken after the Table's locks
	topics  map[selector]*topic
	dirty   []*topic  // whose watchers are to be woken
	entries list.List // of all queues, oldest first
	size    int64     // bytes borrowed
	durable uint64    // position up to which events may be delivered
	ticks   uint64    // counts progress intervals
	report  uint64    // a watcher that is before this position gets a progress event
	tails   []*tail   // of ReadLog, oldest first
	stopped bool

	expecting map[*topic]struct{} // to be woken after the next record; see Goal
}

// Start returns a running Hub. A Table has at most one at a time.
func Start(c Config) *Hub {
	h := &Hub{
		config: c, filter: newFilter(), cache: NewCache(c.Budget), readers: make(chan struct{}, maxReaders),
		work: make(chan struct{}, 1), grown: make(chan struct{}, 1), done: make(chan struct{}), topics: map[selector]*topic{},
		expecting: map[*topic]struct{}{}, loaders: make(chan struct{}, maxReaders),
		askers: make(chan struct{}, maxReaders), began: c.Table.Position(),
	}
	h.cache.watched = h.Watched
	h.life, h.end = context.WithCancel(context.Background())
	go h.run()
	return h
}

// Stop ends all watches with ErrStopped, and repays what the queues have borrowed. Watchers first receive the queued
// events that are known to be durable. Stop does not wait for them.
func (h *Hub) Stop() {
	h.copying.Lock() // the Table may be freed afterwards
	h.end()
	h.copying.Unlock()
	<-h.done
}

// Watched reports whether any watcher is following the Table.
func (h *Hub) Watched() bool { return h.trie.Load() != nil }

// Position returns the position of the newest record, once that is durable.
func (h *Hub) Position(ctx context.Context) (uint64, error) {
	if err := h.interrupted(ctx); err != nil {
		return 0, err
	}
	position, synced := max(h.config.Table.Position(), h.config.MinPosition), make(chan struct{})
	h.config.Log.WhenSynced(h.config.Log.Barrier(position), func() { close(synced) })
	select {
	case <-synced:
	case <-ctx.Done():
	case <-h.life.Done():
	case <-h.config.Log.Failed():
	}
	// This also applies if synced is closed: a barrier of a later term proves nothing.
	if err := h.interrupted(ctx); err != nil {
		return 0, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.durable = max(h.durable, position)
	return position, nil
}

// interrupted returns the error of ctx, or ErrStopped, or nil.
func (h *Hub) interrupted(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if h.life.Err() != nil || chans.IsClosed(h.config.Log.Failed()) {
		return ErrStopped
	}
	return nil
}

// run wakes watchers when their events are durable. One barrier serves all of them.
func (h *Hub) run() {
	defer h.finish()
	ticker := time.NewTicker(ProgressInterval)
	defer ticker.Stop()
	grown := h.grown
	var pause <-chan time.Time
	for {
		tick := false
		select {
		case <-h.work:
		case <-grown:
			if h.announce(h.life) != nil {
				return
			}
			grown, pause = nil, time.After(reportPause)
		case <-pause:
			grown = h.grown
		case <-ticker.C:
			tick = true
		case <-h.life.Done():
			return
		case <-h.config.Log.Failed():
			return
		}
		topics := h.takeDirty(tick)
		if len(topics) > 0 {
			if _, err := h.Position(h.life); err != nil {
				return
			}
		}
		woken := h.wake(topics, tick)
		h.rest(woken)
	}
}

// rest lets events accumulate after many watchers have been woken. Otherwise the CPUs would spend most of
// their time on one system call per watcher and event, and writers would wait for them.
func (h *Hub) rest(woken int) {
	pause := time.Duration(woken/runtime.GOMAXPROCS(0)) * restPerWatcher
	if pause >= minRest {
		chans.Sleep(h.life, min(pause, maxRest))
	}
}

// announce has all watchers woken for a progress event, unless they are at the current position.
func (h *Hub) announce(ctx context.Context) error {
	position, err := h.Position(ctx)
	if err != nil {
		return err
	}
	h.mu.Lock()
	h.report = max(h.report, position)
	topics := h.trie.Load().all(nil)
	h.mu.Unlock()
	h.wake(topics, false)
	return nil
}

// Report returns when all watchers have been given the current position, or have had a moment to take it.
func (h *Hub) Report(ctx context.Context) {
	if h.announce(ctx) != nil {
		return
	}
	for i := 0; i < reportPolls && !h.reported(); i++ {
		time.Sleep(time.Millisecond)
	}
}

func (h *Hub) reported() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range h.topics {
		for c := range t.cursors {
			if c.delivered < h.report {
				return false
			}
		}
	}
	return true
}

// takeDirty returns the topics that have changed, or all.
func (h *Hub) takeDirty(all bool) []*topic {
	h.mu.Lock()
	defer h.mu.Unlock()
	topics := h.dirty
	h.dirty = nil
	for _, t := range topics {
		t.dirty = false
	}
	if all {
		topics = h.trie.Load().all(topics)
	}
	return topics
}

// wake returns the number of watchers of topics.
func (h *Hub) wake(topics []*topic, tick bool) (woken int) {
	channels := make([]chan struct{}, len(topics))
	h.mu.Lock()
	if tick {
		h.ticks++
	}
	for i, t := range topics {
		channels[i], t.wake = t.wake, make(chan struct{})
		woken += len(t.cursors)
	}
	h.mu.Unlock()
	for _, c := range channels {
		close(c)
	}
	return woken
}

func (h *Hub) finish() {
	h.mu.Lock()
	h.config.Table.Observe(nil)
	h.config.Budget.Refund(h.size)
	h.stopped, h.size = true, 0
	h.mu.Unlock()
	close(h.done)
}
