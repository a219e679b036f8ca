package shard

import (
	"errors"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A database that was founded or closed for a restore serves no clients until its catalog is Restored. Each attempt to
// load it begins with a Close or a Reset, whose version of the catalog is the attempt's fencing token. All that an
// attempt sends is bound to a version that has its token, and these commands and Open hold all slots until the next
// version. Nothing that was delayed can therefore reach a later attempt, or a database that serves clients.
//
// The leaders of the shards refuse clients themselves, because a node with an old catalog still forwards requests.

// Errors of an attempt to restore.
var (
	ErrNotRestoring = errors.New("the cluster is not being restored, and may be serving clients")
	ErrSuperseded   = errors.New("another restore has begun")
	ErrNotEmpty     = errors.New("the cluster is not empty; delete its items with flush_all, and purge its mailboxes")
	ErrFlushPending = errors.New(
		"a delayed flush_all is pending, and would delete the restored items; cancel it with flush_all")
)

// CheckAttempt returns an error unless the attempt with a token may load data.
func (c *Catalog) CheckAttempt(token uint64) error {
	switch {
	case token == 0 || token != c.Attempt:
		return ErrSuperseded
	case c.Restored:
		return ErrNotRestoring
	}
	return nil
}

// Closed reports whether an attempt to restore has begun, and none has ended since. c may be nil.
func (c *Catalog) Closed() bool { return c != nil && c.Attempt != 0 && !c.Restored }

// closeForRestore begins an attempt in a database that serves clients, and whose last attempt was previous, or 0.
// The next attempt may empty a closed database, so it must be empty at the instant at which it closes.
// The caller has catalogLock.
func (c *coordinator) closeForRestore(previous uint64) error {
	switch {
	case c.catalog.Closed() || c.catalog.Attempt != previous:
		return ErrSuperseded
	case c.catalog.FlushDue != 0:
		return ErrFlushPending
	}
	if _, err := c.measure(); err != nil { // it removes flushed items in batches, which keeps checkEmpty short
		return err
	}
	status := c.freeze(func(shards []Shard, after store.Numbers) store.Status {
		c.local.beginClosing()
		if _, status := c.insist(shards, &message{kind: emptyKind}); status != store.OK {
			return status
		}
		next := c.catalog.next()
		next.Attempt, next.Restored = next.Version, false
		return c.publish(next, after, nil, shards)
	})
	if status == store.Exists {
		return ErrNotEmpty
	}
	return errorOf(status)
}

// beginClosing refuses the clients of the mailboxes too, which a hold does not.
func (p *participant) beginClosing() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopped {
		p.closing = true
		p.restrict()
	}
}

// checkEmpty answers an emptyKind. It lists the items, because the statistics also count flushed and expired ones.
func (p *participant) checkEmpty() store.Status {
	table := p.config.Table
	if open, _ := table.Prepared(); len(open) > 0 { // its commit may send a message
		return store.Held
	}
	if table.Stats().Locks.Messages > 0 {
		return store.Exists
	}
	found := false
	for bucket := range store.Buckets {
		table.Scan(bucket, p.config.Engine.Present(), func([]byte, *store.Item, int) { found = true })
		if found {
			return store.Exists
		}
	}
	return store.OK
}

// reset begins an attempt, and removes all items and messages. The caller has catalogLock.
func (c *coordinator) reset() error {
	if c.catalog.Restored {
		return ErrNotRestoring
	}
	status := c.freeze(func(shards []Shard, after store.Numbers) store.Status {
		next := c.catalog.next()
		next.Attempt = next.Version
		next.Flushes++
		return c.publish(next, after, nil, shards)
	})
	if status == store.OK {
		status = c.purgeMessages()
	}
	return errorOf(status)
}

// purgeMessages empties all mailboxes, with a round for each step.
func (c *coordinator) purgeMessages() store.Status {
	purge := &lock.Purge{Mailboxes: true}
	var res store.Result
	for !purge.Done && res.Status == store.OK {
		c.retry(c.config.Wait, func() bool {
			req := store.Request{Op: store.Coordinate, Lock: &store.Coordination{Purge: purge}, Coordinated: true}
			c.config.Engine.Execute(&req, &res, nil)
			return !backend.Again(res.Status)
		})
		if !c.confirm() {
			return backend.CoordinatorStopped
		}
	}
	return res.Status
}

// openRestored ends an attempt, and installs the backup's delayed flush, if due is not 0. The caller has catalogLock.
func (c *coordinator) openRestored(token uint64, due int64) error {
	if repeated := c.catalog.Restored && c.catalog.Attempt == token; repeated {
		return nil
	}
	if err := c.catalog.CheckAttempt(token); err != nil {
		return err
	}
	return errorOf(c.freeze(func(shards []Shard, after store.Numbers) store.Status {
		next := c.catalog.next()
		next.Restored = true
		if overdue := due != 0 && due <= c.config.Engine.Present(); overdue {
			next.Flushes++
		} else {
			next.FlushDue = due
		}
		return c.publish(next, after, nil, shards)
	}))
}

// LoadMessages returns the message that has shard 0 send the messages in a snapshot's block. The attempt has loaded so
// many before. Since nobody receives them yet, their count tells the shard what a repetition must skip.
// ParseLoaded reads the reply.
func LoadMessages(version, before uint64, block []byte) []byte {
	return (&message{kind: resendKind, version: version, batch: before, data: block}).encode()
}

// Resend returns the request that sends a message of a backup again, at a time in Unix ms. A delayed message keeps
// its date, but waits at most for the length of its delay.
func Resend(e *lock.Effect, now int64) store.Request {
	req := backend.Send(e.Names[0], e.Body, min(e.Until-now, e.TTL))
	req.Uncounted = true // no quota or limit of a mailbox may refuse it
	return req
}

// resend answers LoadMessages.
func (p *participant) resend(m *message) store.Status {
	present := uint64(p.config.Table.Stats().Locks.Messages)
	if present < m.batch {
		return store.Denied
	}
	var res store.Result
	number := m.batch
	err := backend.EachRecord(m.data, func(_ uint64, record *store.Record) error {
		e := record.Effects[0].Lock
		if e == nil || len(e.Names) == 0 {
			return store.ErrRecord
		}
		number++
		if number <= present || res.Status != store.OK {
			return nil
		}
		req := Resend(e, p.config.Engine.Present())
		req.Coordinated = true
		p.config.Engine.Execute(&req, &res, nil)
		if res.Status == store.OK && req.Lock.Answer.Status != lock.OK {
			res.Status = store.NoMemory
		}
		return nil
	})
	if err != nil {
		return store.Denied
	}
	return res.Status
}
