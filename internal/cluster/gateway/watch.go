package gateway

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"weensydb/internal/backend/watch"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/wire"
)

// watchRetry is the time after which a lost watch of a shard, or an unanswered watch.Goal, is repeated.
const watchRetry = 100 * time.Millisecond

// errBreak ends a watch whose consumer has left the loop.
var errBreak = errors.New("the consumer has stopped")

// A watcher is the watch of one client.
type watcher struct {
	gateway *Gateway
	request watch.Request // it resumes after the last event
	yield   func(watch.Event, error) bool

	delivered time.Time // when the last event was; zero before the first
	stalled   time.Time // when the consumer last took longer than watch.MaxStall

	merge    *shard.Merge
	memory   watch.ReadAhead // for merge
	feeds    map[*shard.Source]*feed
	arrivals chan arrival
}

// A feed reads a shard.Source, one event at a time.
type feed struct {
	source  *shard.Source
	cancel  context.CancelFunc
	goal    watch.Goal
	proceed chan struct{} // holds one token: the next event may arrive

	// Only for the watcher's goroutine:
	confirmed bool // the shard's log has the starting position
	waiting   bool // for proceed
	asked     uint64
}

type arrival struct {
	feed  *feed
	event watch.Event
	err   error
}

// Watch implements backend.Backend. While a shard that it reads is unavailable, it only repeats its position.
func (g *Gateway) Watch(ctx context.Context, request watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		w := &watcher{gateway: g, request: request, yield: yield, memory: watch.ReadAhead{Cache: g.config.Route.Events}}
		err := w.followOwn(ctx)
		if err == nil {
			err = w.begin(ctx)
		}
		if err == nil {
			err = w.followShards(ctx)
		}
		if err != errBreak {
			yield(watch.Event{}, err)
		}
	}
}

// followOwn returns nil when shards are enabled.
func (w *watcher) followOwn(ctx context.Context) error {
	g := w.gateway
	if g.Catalog() != nil {
		return nil
	}
	for event, err := range g.own.Watch(ctx, w.request) {
		if g.Catalog() != nil || slices.ContainsFunc(event.Changes, func(c watch.Change) bool { return c.Kind == watch.Annotation }) {
			break
		}
		if err == nil {
			err = w.deliver(event)
		}
		if err != nil {
			return err
		}
	}
	return g.awaitCatalog(ctx)
}

func (w *watcher) deliver(e watch.Event) error {
	w.request.Resume, w.request.After, w.delivered = true, e.Position, time.Now()
	more := true
	err := w.memory.Deliver(func() { more = w.yield(e, nil) }, func() { w.merge.Discard() })
	if !more {
		return errBreak
	}
	return err
}

// begin checks the cursor and creates the merge.
func (w *watcher) begin(ctx context.Context) error {
	g, q, slot := w.gateway, &w.request, shard.SlotOf(w.request)
	if q.Identity != "" && q.Identity != wire.FormatIdentity(g.Catalog().Database) {
		return watch.ErrOtherDatabase
	}
	c, position, err := g.align(ctx, slot)
	if err == nil && q.Resume && q.After > position && slot != shard.AnySlot { // another shard may have got that far
		if _, err = g.Position(ctx); err == nil {
			c, position, err = g.align(ctx, slot)
		}
	}
	switch {
	case err != nil:
		return err
	case !q.Resume:
		q.After = position
	case q.After > position:
		return fmt.Errorf("%w: %d is ahead of the log, which ends at %d", watch.ErrCompacted, q.After, position)
	case q.After < c.Compacted:
		return fmt.Errorf("%w: %d is from before a delayed flush, or the removal or recovery of a shard", watch.ErrCompacted, q.After)
	}
	w.merge, w.feeds, w.arrivals = shard.NewMerge(c, slot, q.After), map[*shard.Source]*feed{}, make(chan arrival)
	return nil
}

// followShards drives the merge until there is an error.
func (w *watcher) followShards(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer w.memory.Resize(0)
	heartbeat := time.NewTimer(watch.ProgressInterval)
	var retry <-chan time.Time
	for err == nil {
		if lagging := w.steer(ctx); lagging && retry == nil {
			retry = time.After(watchRetry)
		}
		select {
		case a := <-w.arrivals:
			err = w.receive(a)
		case <-retry:
			retry = nil
			for _, f := range w.feeds {
				f.asked = 0
			}
		case <-heartbeat.C:
			if time.Since(w.delivered) >= watch.ProgressInterval {
				err = w.deliver(watch.Event{Position: w.merge.Position()})
			}
			heartbeat.Reset(watch.ProgressInterval - time.Since(w.delivered))
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

// steer opens, closes and resumes the feeds. It reports whether a delivery waits for any of them.
func (w *watcher) steer(ctx context.Context) (lagging bool) {
	for _, s := range w.merge.Sources() {
		if w.feeds[s] == nil && !s.Done() {
			w.feeds[s] = w.open(ctx, s)
		}
	}
	for s, f := range w.feeds {
		if s.Done() {
			f.cancel()
			delete(w.feeds, s)
			continue
		}
		if f.waiting && w.merge.HasRoom(s) {
			f.waiting = false
			f.proceed <- struct{}{}
		}
		if goal := w.merge.Goal(s); goal != 0 && f.confirmed {
			lagging = true
			if w.gateway.raise(s.Shard.ID, goal); f.asked <= s.Reached() {
				f.asked = goal
				f.goal.Set(goal)
			}
		}
	}
	return lagging
}

// receive adds an event, and delivers what that makes complete.
func (w *watcher) receive(a arrival) (err error) {
	switch a.feed.waiting = true; {
	case a.feed.source.Done():
		return nil
	case errors.Is(a.err, watch.ErrSlow) && time.Since(w.stalled) > watch.ProgressInterval:
		return nil // the feed has waited for another shard, and continues from the log
	case a.err != nil:
		return a.err
	}
	a.feed.confirmed = true
	if err := w.merge.Add(a.feed.source, a.event); err != nil {
		return err
	}
	w.chargeMerge()
	if w.delivered.IsZero() {
		for _, f := range w.feeds {
			if !f.confirmed {
				return nil
			}
		}
		err = w.deliver(watch.Event{Position: w.merge.Position()})
	}
	for err == nil {
		event, ok, failure := w.merge.Next()
		if !ok {
			w.chargeMerge()
			return failure
		}
		if err = w.deliver(event); time.Since(w.delivered) > watch.MaxStall {
			w.stalled = time.Now()
		}
	}
	return err
}

// chargeMerge lets the merge hold back more than a small event only if there is memory for that.
func (w *watcher) chargeMerge() {
	charged := w.memory.Resize(max(0, w.merge.Bytes()-watch.SmallEvent))
	w.merge.Cramped = !charged
}

func (w *watcher) open(ctx context.Context, s *shard.Source) *feed {
	f := &feed{source: s, goal: watch.NewGoal(), proceed: make(chan struct{}, 1)}
	ctx, f.cancel = context.WithCancel(ctx)
	request := watch.Request{Key: w.request.Key, Exact: w.request.Exact, Resume: true, After: s.After, Goal: f.goal}
	go func() {
		for w.read(ctx, f, &request) && chans.Sleep(ctx, watchRetry) {
		}
	}()
	return f
}

// read passes on the events of one watch on a shard, and reports whether another should follow.
func (w *watcher) read(ctx context.Context, f *feed, request *watch.Request) (again bool) {
	g, s := w.gateway, &f.source.Shard
	if err := g.checkListed(s); err != nil {
		return w.pass(ctx, arrival{feed: f, err: err})
	}
	if _, err := g.probe(ctx, s, request.After); err != nil { // a new owner may be behind
		// A client of an isolated node should try another.
		return !g.isolated() || w.pass(ctx, arrival{feed: f, err: watch.ErrStopped})
	}
	for event, err := range g.to(s).Watch(ctx, *request) {
		if errors.Is(err, watch.ErrStopped) {
			break
		}
		if stub := event.Stub(); stub != nil {
			stub.Source = shardLog{g, *s}
		}
		if !w.pass(ctx, arrival{f, event, err}) {
			return false
		}
		request.After = max(request.After, event.Position)
	}
	return true
}

// pass hands an arrival to the watcher's goroutine, and reports whether the feed may proceed.
func (w *watcher) pass(ctx context.Context, a arrival) bool {
	select {
	case w.arrivals <- a:
	case <-ctx.Done():
	}
	select {
	case <-a.feed.proceed:
		return true
	case <-ctx.Done():
		return false
	}
}

// checkListed returns the error of a watch that needs the log of a shard that no longer exists.
func (g *Gateway) checkListed(s *shard.Shard) error {
	if now := g.Catalog().Find(s.ID); now == nil || now.Group != s.Group {
		return fmt.Errorf("%w: shard %d was removed or recovered", watch.ErrCompacted, s.ID)
	}
	return nil
}

// A shardLog is the watch.Source of a shard's stubs.
type shardLog struct {
	gateway *Gateway
	shard   shard.Shard
}

// Watch fails with watch.ErrLater while the shard is unavailable, unless the client should try another node.
func (l shardLog) Watch(ctx context.Context, request watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		g := l.gateway
		if err := g.checkListed(&l.shard); err != nil {
			yield(watch.Event{}, err)
			return
		}
		for event, err := range g.to(&l.shard).Watch(ctx, request) {
			if errors.Is(err, watch.ErrStopped) && !g.isolated() {
				err = watch.ErrLater
			}
			if !yield(event, err) {
				return
			}
		}
	}
}
