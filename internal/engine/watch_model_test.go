package engine

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

var watchedKeys = []string{"a", "ab", "abc", "abd", "ac", "b", "ba", "c"}

// A recorder collects the events of one watch.
type recorder struct {
	cancel context.CancelFunc

	mu     sync.Mutex // guards the rest
	events []watch.Event
	err    error
}

func startRecorder(e *Engine, r watch.Request) *recorder {
	ctx, cancel := context.WithCancel(context.Background())
	rec := &recorder{cancel: cancel}
	go func() {
		for event, err := range watch.Whole(ctx, e.Watch(ctx, r)) {
			rec.mu.Lock()
			if rec.err = err; err == nil {
				rec.events = append(rec.events, event)
			}
			rec.mu.Unlock()
		}
	}()
	return rec
}

// take returns what has arrived since the last call, once the bubble is idle.
func (r *recorder) take() ([]watch.Event, error) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	events := r.events
	r.events = nil
	return events, r.err
}

func withChanges(events []watch.Event) []watch.Event {
	return slices.DeleteFunc(slices.Clone(events), func(e watch.Event) bool { return len(e.Changes) == 0 })
}

// A mirror is a copy of some keys that one watcher maintains across restarts.
type mirror struct {
	watch.Request // After is the position of the last event
	*recorder
	items   map[string]watch.Change
	history []watch.Event // since it was listed, progress included
}

func (m *mirror) selects(key string) bool {
	return key == string(m.Key) || !m.Exact && strings.HasPrefix(key, string(m.Key))
}

// A watchWorld runs random requests, snapshots and restarts, in a synctest bubble.
type watchWorld struct {
	rng     *rand.Rand
	disk    *sim.Disk
	stalled atomic.Pointer[chan struct{}] // if set, syncs wait until it is closed
	mode    wal.Mode
	short   bool                      // whether short touches are on
	flaw    func(watch.Log) watch.Log // may be nil
	db      *Local
	opened  uint64 // the position at which db was opened
	mirrors []*mirror
	names   int            // of prepared transactions
	seen    map[string]int // how often each case has occurred
}

func (w *watchWorld) open() error {
	c := testConfig()
	c.MaxItemSize = 1 << 10
	c.ShortTouches = w.short
	db, err := start(c, wal.Options{FS: w.disk, Mode: w.mode, SegmentSize: 4 << 10, Retain: 6 << 10, SkipRetained: true})
	if err != nil {
		return err
	}
	w.opened = db.table.Position()
	if w.db = db; w.flaw != nil {
		db.stopWatches()
		db.watches.Store(watch.Start(watch.Config{Table: db.table, Log: w.flaw(db.log), Budget: db.buffers, Logger: db.logger}))
	}
	for _, m := range w.mirrors {
		m.recorder = startRecorder(db.Engine, m.Request)
	}
	return w.compare()
}

func (w *watchWorld) execute(req store.Request) *store.Result {
	res := new(store.Result)
	w.db.apply(&req, res)
	if res.Status == store.LogBusy {
		synctest.Wait()
	}
	return res
}

func (w *watchWorld) write() store.Request {
	key := func() []byte { return []byte(watchedKeys[w.rng.IntN(len(watchedKeys))]) }
	ops := []store.Op{store.Set, store.Set, store.Set, store.Set, store.Append, store.Touch, store.Exchange, store.Delete, store.Get}
	req := store.Request{Op: ops[w.rng.IntN(len(ops))], Key: key(), Flags: w.rng.Uint32N(3)}
	switch req.Op {
	case store.Set, store.Append:
		req.Value = []byte(strings.Repeat(fmt.Sprint(w.rng.IntN(100)), w.rng.IntN(60)))
		req.HasNewCAS, req.NewCAS = w.rng.IntN(8) == 0, 1+w.rng.Uint64N(99)
		if w.short && req.Op == store.Set {
			req.Expiry = 1 << 44
		}
	case store.Touch:
		req.Expiry = 1<<45 + w.rng.Int64N(1000)
	case store.Exchange:
		req.Key2 = key()
	}
	return req
}

func (w *watchWorld) request() {
	switch n := w.rng.IntN(40); {
	case n < 12:
		w.execute(stamped(w.db.Engine, w.write()))
	case n < 24:
		w.execute(w.write())
	case n < 34:
		tx := &store.Transaction{}
		for range 1 + w.rng.IntN(3) {
			tx.Requests, tx.Outcomes = append(tx.Requests, w.write()), append(tx.Outcomes, store.Outcome{})
		}
		req := store.Request{Op: store.Transact, Tx: tx}
		if n < 29 {
			w.names++
			tx.Name = fmt.Sprint("t", w.names)
		} else if n < 32 {
			req = stamped(w.db.Engine, req)
		}
		w.execute(req)
	case n < 38:
		if held := w.prepared(); len(held) > 0 {
			op := []store.Op{store.Commit, store.Commit, store.Abort}[w.rng.IntN(3)]
			w.execute(store.Request{Op: op, Key: []byte(held[w.rng.IntN(len(held))].Name)})
			w.seen[fmt.Sprint("settled with ", op)]++
		}
	case n == 38:
		w.execute(stamped(w.db.Engine, store.Request{Op: store.Flush}))
	default:
		w.execute(store.Request{Op: store.Flush, Expiry: w.db.Now() + 1000})
	}
}

// item returns the state of a key as the Change that would lead to it.
func (w *watchWorld) item(key string) (c watch.Change, status store.Status) {
	res := w.execute(store.Request{Op: store.Get, Key: []byte(key)})
	if res.Status == store.OK {
		it := &res.Item
		c = watch.Change{Kind: watch.Put, Key: []byte(key), Value: append([]byte{}, res.Value...), Flags: it.Flags, Expiry: it.Expiry, CAS: it.CAS, ID: it.ID}
	}
	return c, res.Status
}

// receive applies the new events of m, and returns the error of its watch.
func (m *mirror) receive() error {
	events, err := m.take()
	for _, e := range events {
		if e.Position < m.After || e.Position == m.After && len(e.Changes) > 0 {
			return fmt.Errorf("position %d follows %d", e.Position, m.After)
		}
		for _, c := range e.Changes {
			switch {
			case c.Kind == watch.Flush:
				clear(m.items)
			case !m.selects(string(c.Key)):
				return fmt.Errorf("a watch of %q has received %q", m.Key, c.Key)
			case c.Kind == watch.Delete:
				delete(m.items, string(c.Key))
			default:
				m.items[string(c.Key)] = c
			}
		}
		m.After, m.history = e.Position, append(m.history, e)
	}
	return err
}

// compare checks that each mirror equals the database.
func (w *watchWorld) compare() error {
	w.item("c") // performs a delayed flush that is due
	if _, err := w.db.Position(context.Background()); err != nil {
		return err
	}
	for _, m := range w.mirrors {
		if err := m.receive(); w.excused(err, m, m.After) {
			return w.list(m)
		} else if err != nil {
			return err
		}
		for _, key := range watchedKeys {
			want, status := w.item(key)
			if got := m.items[key]; m.selects(key) && status != store.Held && !reflect.DeepEqual(got, want) {
				return fmt.Errorf("the mirror of %q has %+v, the database %+v", m.Key, got, want)
			}
		}
	}
	return nil
}

// list starts m again with list-then-watch.
func (w *watchWorld) list(m *mirror) (err error) {
	held := w.prepared()
	for _, h := range held {
		w.execute(store.Request{Op: store.Abort, Key: []byte(h.Name)})
	}
	if m.After, err = w.db.Position(context.Background()); err != nil {
		return err
	}
	m.items, m.history = map[string]watch.Change{}, nil
	for _, key := range watchedKeys {
		if c, status := w.item(key); m.selects(key) && status == store.OK {
			m.items[key] = c
		}
		w.execute(w.write())
	}
	m.recorder = startRecorder(w.db.Engine, m.Request)
	return w.compare()
}

// excused reports whether err is ErrCompacted, and the log does lack what m needs after a position.
func (w *watchWorld) excused(err error, m *mirror, after uint64) (lacks bool) {
	if !errors.Is(err, watch.ErrCompacted) {
		return false
	}
	first, prepared := true, map[string]bool{}
	readErr := w.db.log.ReadFrom(0)(func(r watch.Record) bool {
		parsed, _ := store.ParseRecord(r.Data)
		e := parsed.Effects[0]
		prepared[string(e.Key)] = prepared[string(e.Key)] || e.Kind == store.Promise
		lacks = first && r.Previous > after || e.Kind == store.Committed && r.Position > after && !prepared[string(e.Key)]
		first = false
		return !lacks
	})
	w.seen["compacted"]++
	return lacks && readErr == nil
}

// resume checks that the log gives the same events as m has received.
func (w *watchWorld) resume(m *mirror) error {
	if err := w.compare(); err != nil {
		return err
	}
	i := len(m.history) - 1 - w.rng.IntN(min(len(m.history), 20<<w.rng.IntN(6)))
	r := m.Request
	r.After = m.history[i].Position
	rec := startRecorder(w.db.Engine, r)
	defer rec.cancel()
	got, err := rec.take()
	if w.excused(err, m, r.After) {
		return nil
	}
	want := w.withoutSuperseded(withChanges(m.history[i+1:]), withChanges(got))
	if err != nil || got[0].Position != r.After || len(got[0].Changes) > 0 ||
		!slices.EqualFunc(withChanges(got), want, func(a, b watch.Event) bool { return reflect.DeepEqual(a, b) }) {
		return fmt.Errorf("after %d the log gives %+v (%v), want %+v", r.After, got, err, want)
	}
	w.seen["resumed"]++
	return nil
}

// withoutSuperseded removes the short touches whose items a later event stores, deletes or flushes. If the item is only
// touched again, a watcher may skip the first touch only if a write with a lower token or a restart has followed it.
func (w *watchWorld) withoutSuperseded(events, received []watch.Event) (kept []watch.Event) {
	short := map[uint64]bool{}
	w.db.log.ReadFrom(0)(func(r watch.Record) bool {
		parsed, _ := store.ParseRecord(r.Data)
		short[r.Position] = parsed.Effects[0].Kind == store.Retime
		return true
	})
	lowToken, _ := w.db.table.LastUnordered(w.opened)
	for i, e := range events {
		replaces := func(c watch.Change) bool { return c.Kind == watch.Flush || string(c.Key) == string(e.Changes[0].Key) }
		delivered := slices.ContainsFunc(received, func(r watch.Event) bool { return r.Position == e.Position })
		skipped := !delivered && lowToken > e.Position
		supersedes := func(later watch.Event) bool {
			return (skipped || !short[later.Position]) && slices.ContainsFunc(later.Changes, replaces)
		}
		if short[e.Position] && slices.ContainsFunc(events[i+1:], supersedes) {
			continue
		}
		if short[e.Position] {
			w.seen["short touch"]++
		}
		kept = append(kept, e)
	}
	return kept
}

// restart closes the database, kills it or cuts its power. In the last two cases the disk has been
// stalled for some requests.
func (w *watchWorld) restart() error {
	how := []string{"close", "kill", "power"}[w.rng.IntN(3)]
	if w.seen[how]++; how != "close" {
		stalled, old := make(chan struct{}), w.disk
		w.stalled.Store(&stalled)
		for range w.rng.IntN(6) {
			w.request()
		}
		synctest.Wait()
		if how == "kill" {
			w.disk = old.Kill()
		} else {
			w.disk = old.Crash()
		}
		w.stalled.Store(nil)
		close(stalled)
	}
	if err := w.db.Close(); err != nil && how == "close" {
		return err
	}
	w.db = nil
	for _, m := range w.mirrors {
		if err := m.receive(); !errors.Is(err, watch.ErrStopped) {
			return fmt.Errorf("the watch has ended with %v", err)
		}
	}
	return w.open()
}

func (w *watchWorld) run(steps int) error {
	w.disk.Hold = func(op, _ string) {
		if stalled := w.stalled.Load(); stalled != nil && op == "sync" {
			<-*stalled
		}
	}
	for _, r := range []watch.Request{{}, {Key: []byte("a")}, {Key: []byte("ab")}, {Key: []byte("ab"), Exact: true}} {
		r.Resume = true
		w.mirrors = append(w.mirrors, &mirror{Request: r, items: map[string]watch.Change{}})
	}
	defer func() {
		if w.db != nil {
			w.db.Close()
		}
	}()
	err := w.open()
	for ; steps > 0 && err == nil; steps-- {
		switch n := w.rng.IntN(100); {
		case n < 86:
			w.request()
		case n < 92:
			err = w.resume(w.mirrors[w.rng.IntN(len(w.mirrors))])
		case n < 95:
			err = w.compare()
		case n < 97:
			err = w.db.TakeSnapshot(context.Background())
		case n < 98:
			time.Sleep(5 * time.Second) // for progress events and delayed flushes
		default:
			err = w.restart()
		}
	}
	return err
}

// watchWorlds runs one world for each of some seeds, and returns the first violation.
func watchWorlds(t *testing.T, seeds int, flaw func(watch.Log) watch.Log) (seen map[string]int, err error) {
	first, seen := testutil.Seed(t), map[string]int{}
	for seed := first; seed < first+uint64(seeds) && err == nil; seed++ {
		synctest.Test(t, func(*testing.T) {
			w := &watchWorld{rng: rand.New(rand.NewPCG(seed, 3)), disk: sim.NewDisk(seed), mode: wal.Mode(seed % 3), flaw: flaw, seen: seen}
			w.short = seed%2 == 1
			if err = w.run(600); err != nil {
				err = fmt.Errorf("seed %d: %w", seed, err)
			}
		})
	}
	return seen, err
}

func TestWatchModel(t *testing.T) {
	seen, err := watchWorlds(t, testutil.Size(6, 30, 1000), nil)
	if err != nil {
		t.Fatal(err)
	}
	if t.Log(seen); len(seen) != 8 {
		t.Errorf("some cases have not occurred: %v", seen)
	}
}

// An unsyncedLog reports everything as durable at once.
type unsyncedLog struct{ watch.Log }

func (unsyncedLog) WhenSynced(_ uint64, wake func()) { wake() }

// An editedLog changes the records that it reads.
type editedLog struct {
	watch.Log
	edit func(*watch.Record)
}

func (l editedLog) ReadFrom(position uint64) watch.Reader {
	read := l.Log.ReadFrom(position)
	return func(visit func(watch.Record) bool) error {
		return read(func(r watch.Record) bool {
			l.edit(&r)
			return visit(r)
		})
	}
}

func TestWatchModelCatches(t *testing.T) {
	edited := func(edit func(*watch.Record)) func(watch.Log) watch.Log {
		return func(l watch.Log) watch.Log { return editedLog{l, edit} }
	}
	hiding := func(kind store.Kind) func(watch.Log) watch.Log {
		return edited(func(r *watch.Record) {
			if parsed, _ := store.ParseRecord(r.Data); parsed.Effects[0].Kind == kind {
				r.Data = (&store.Record{Effects: []store.Effect{{Kind: store.FlushAt}}}).AppendTo(nil)
			}
		})
	}
	for name, flaw := range map[string]func(watch.Log) watch.Log{
		"events before they are durable": func(l watch.Log) watch.Log { return unsyncedLog{l} },
		"a missed flush":                 hiding(store.FlushIt),
		"a missed short touch":           hiding(store.Retime),
		"a missed commit":                hiding(store.Committed),
		"a missed prepare record":        hiding(store.Promise),
		"an unnoticed compaction":        edited(func(r *watch.Record) { r.Previous = 0 }),
	} {
		if _, err := watchWorlds(t, 30, flaw); err == nil {
			t.Errorf("%s: not caught", name)
		} else {
			t.Logf("%s: %.120v", name, err)
		}
	}
}

func (w *watchWorld) prepared() []store.Holding {
	q := &backend.Query{Kind: backend.Prepared}
	w.db.Query(q, nil)
	return q.Prepared
}
