package engine

import (
	"cmp"
	"errors"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// Query answers q at once, unless it needs a disk.
func (e *Engine) Query(q *backend.Query, t *backend.Ticket) bool {
	if q.Kind == backend.RecordBackup && e.lastBackup != nil {
		e.diskQueries.Go(func() {
			q.Err = e.lastBackup.record(e.clock.read().origin)
			t.Complete()
		})
		return false
	}
	q.WithinAllowance(func() { e.query(q) })
	needsSSD := q.Kind == backend.Page && q.Err == nil && e.ssd != nil && !q.Cursor.KeysOnly
	if !needsSSD || !slices.ContainsFunc(q.Cursor.Page, lacksValue) {
		return true
	}
	e.diskQueries.Go(func() {
		q.Err = e.readPage(&q.Cursor)
		t.Complete()
	})
	return false
}

func (e *Engine) query(q *backend.Query) {
	row := q.Row()
	if e.cache && row.Scope == backend.Coordination {
		q.Err = errs.ErrNoLog
		return
	}
	if row.Scope == backend.ShardsInTurn {
		if q.Order != 0 && q.Order != e.table.Order() {
			q.Err = backend.ErrOtherOrder
			return
		}
		q.Order = e.table.Order()
	}
	var position uint64
	switch q.Kind {
	case backend.Locks:
		e.advanceClock()
		q.Locks, position = e.table.LocksIn(q.Range, e.elapsed())
		q.Waiters = e.waiters(q.Locks, q.MaxWaiters)
	case backend.Mailboxes:
		e.advanceClock()
		q.Mailboxes, position = e.table.MailboxesIn(q.Range)
	case backend.Prepared:
		q.Prepared, position = e.table.Prepared()
		slices.SortFunc(q.Prepared, func(a, b store.Holding) int { return cmp.Compare(a.Position, b.Position) })
	case backend.Scan:
		scan := e.table.Scan
		if q.Lengths {
			scan = e.table.ScanLengths
		}
		position = scan(q.Bucket, e.Present(), q.Collector())
	case backend.Page:
		e.table.Next(&q.Cursor, e.Present())
		position, q.Examined = q.Cursor.Position, q.Cursor.Examined()
	case backend.UnorderedPage:
		q.More = e.table.NextUnordered(&q.Cursor, e.Present())
		position, q.Examined = q.Cursor.Position, store.PageItems
	case backend.Item:
		var served bool
		q.Record, position, served = e.table.CopyItem(q.Key)
		if !served {
			q.Err = backend.ErrSharded
		}
	case backend.Stats:
		q.Stats, q.SSD = e.Stats(), e.SSDCounters()
	case backend.ItemStats:
		q.Stats, q.OldestAccess = e.Stats(), e.table.OldestAccess(e.Present())
	case backend.Identity:
		q.Database, q.Process = e.Identity()
		q.Order = e.table.Order()
	case backend.Clock:
		e.readClock(q)
	case backend.SetMemory:
		e.SetMemory(q.Memory)
	default:
		q.Err = errors.ErrUnsupported
	}
	if row.Lists { // the other kinds reveal no logged state
		q.Barrier = e.log.Barrier(position)
	}
}

// ListMailboxes returns the mailboxes in r for statistics, which need no barrier. A follower must not call it,
// because it advances the clock.
func (e *Engine) ListMailboxes(r lock.Range) []lock.Mailbox {
	e.advanceClock()
	found, _ := e.table.MailboxesIn(r)
	return found
}

// waiters returns up to n waiters of each lock, or nil if n is 0.
func (e *Engine) waiters(locks []lock.Held, n int) [][]lock.Queued {
	if n == 0 {
		return nil
	}
	queues := make([][]lock.Queued, len(locks))
	for i, h := range locks {
		if h.Waiting > 0 {
			queues[i] = e.table.LockQueue(h.Name, n, e.elapsed())
		}
	}
	return queues
}
