package dsm

import (
	"context"
	"errors"
	"slices"
	"time"

	"weensydb/client"
	"weensydb/internal/base/chans"
)

// startCache returns an empty cache that follows the region until it is closed.
func startCache(ctx context.Context, db DB, l layout) (*cache, error) {
	life, stop := context.WithCancel(context.Background())
	c := &cache{layout: l, db: db, stop: stop, stopped: make(chan struct{}), ours: map[string]bool{}, progress: make(chan struct{})}
	go c.follow(life)
	if err := c.await(ctx, func() bool { return c.epoch > 0 }); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *cache) close() {
	c.fail(ErrDetached)
	c.stop()
	<-c.stopped
}

// fail ends the cache. The first reason stays, until Detach.
func (c *cache) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil || err == ErrDetached {
		c.err, c.pages, c.changed = err, nil, nil
		c.generation.Add(1)
		c.wake()
	}
}

func (c *cache) wake() {
	close(c.progress)
	c.progress = make(chan struct{})
}

// finalErrors are those after which another watch would fail too.
var finalErrors = []error{errRemoved, ErrCorrupt, ErrDetached, client.ErrClosed, client.ErrDenied, client.ErrAuth, client.ErrNoLog}

const watchPause = 100 * time.Millisecond

// follow applies the home's broadcasts. A watch resumes by itself after a failover. If it ends
// anyway, for example because the log was compacted, the cache starts empty with a new one.
func (c *cache) follow(life context.Context) {
	defer close(c.stopped)
	for {
		ctx, restart := context.WithCancel(life)
		err := c.watch(ctx, restart)
		restarted := ctx.Err() != nil
		restart()
		final := slices.ContainsFunc(finalErrors, func(e error) bool { return errors.Is(err, e) })
		if final || c.epoch == 0 || life.Err() != nil { // only this goroutine writes epoch
			c.fail(err)
			return
		}
		if !restarted {
			chans.Sleep(life, watchPause)
		}
	}
}

func (c *cache) watch(ctx context.Context, restart context.CancelFunc) error {
	started := false
	for event, err := range c.db.Watch(ctx, c.prefix()) {
		switch {
		case err != nil:
		case started:
			err = c.apply(event)
		default:
			started, err = true, c.reset(ctx, restart)
		}
		if err != nil {
			return err
		}
	}
	return client.ErrClosed
}

// reset empties the cache at the home's current version. The watch has begun, so no later update is missed.
func (c *cache) reset(ctx context.Context, restart context.CancelFunc) error {
	at, _, err := c.fetch(ctx, nil)
	if err != nil {
		return err
	}
	position, err := c.db.Position(ctx)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return c.err
	}
	if c.imported = ""; at.version > position {
		c.imported = at.update
	}
	at.epoch = c.epoch + 1
	c.stamp, c.restart, c.pages, c.changed = at, restart, map[int]*page{}, map[int]bool{}
	c.generation.Add(1)
	c.wake()
	return nil
}

// apply applies one transaction to the pages that have a copy or are being loaded.
func (c *cache) apply(event client.Event) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil || len(event.Changes) == 0 {
		return c.err
	}
	defer c.wake()
	versionKey, headerKey := c.versionKey(), c.headerKey()
	if i := slices.IndexFunc(event.Changes, func(ch client.Change) bool { return ch.Item.Key == versionKey }); i >= 0 && event.Changes[i].Kind == client.Stored {
		version := event.Changes[i].Item
		if event.Position <= c.position(c.stamp) {
			return nil // it preceded the reset
		} else if version.CAS != event.Position {
			return errors.New("an import has replaced the region")
		}
		c.version, c.update = version.CAS, string(version.Value)
		if _, ok := c.ours[c.update]; ok {
			c.ours[c.update] = true
		}
	}
	for _, change := range event.Changes {
		switch {
		case change.Kind == client.Flushed, change.Item.Key == headerKey && string(change.Item.Value) != c.header():
			c.err = errRemoved
		case change.Item.Key == headerKey:
			c.headerToken = change.Item.CAS
		default:
			c.err = c.applyToPage(change)
		}
		if c.err != nil { // set under the lock, so that nobody reads half of the transaction
			c.generation.Add(1)
			break
		}
	}
	return c.err
}

func (c *cache) applyToPage(change client.Change) (err error) {
	n, isPage := c.pageOf(change.Item.Key)
	old, wanted := c.pages[n]
	if !isPage || !wanted || old != nil && old.token == change.Item.CAS { // such as the deletion of a missing page
		return nil
	}
	p := zeroPage
	if change.Kind == client.Stored {
		if p, err = newPage(change.Item); err != nil {
			return err
		}
	}
	c.pages[n], c.changed[n] = p, true
	c.generation.Add(1)
	return nil
}
