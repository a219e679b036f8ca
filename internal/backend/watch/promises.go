package watch

import (
	"bytes"
	"context"
	"fmt"

	"weensydb/internal/storage/store"
)

const (
	// maxKeptPromises limits the bytes of prepare records that a replay keeps. It reads others again.
	maxKeptPromises = 32 << 10

	// firstLookBack is how many positions the first search for a prepare record covers.
	firstLookBack = 1 << 10
)

// promises finds the effects of a commit, which is logged by name only. It knows the prepare records
// and flushes from the position searched up to the record being replayed.
type promises struct {
	selector
	history   History
	searched  uint64
	open      map[string]promise
	kept      int    // bytes of data in open
	lastFlush uint64 // position
}

// A promise is the prepare record of a transaction.
type promise struct {
	position uint64
	selected bool   // it changes a watched key
	data     []byte // the record, or nil if it was not kept
}

// note takes in the next record.
func (p *promises) note(record Record, effects []store.Effect) {
	switch first := &effects[0]; first.Kind {
	case store.FlushIt:
		p.lastFlush = record.Position
	case store.Promise:
		next := promise{position: record.Position, selected: p.sizeOf(effects) > 0}
		if next.selected && p.kept+len(record.Data) <= maxKeptPromises {
			next.data = bytes.Clone(record.Data)
			p.kept += len(next.data)
		}
		p.open[string(first.Key)] = next
	case store.Committed, store.Aborted:
		p.kept -= len(p.open[string(first.Key)].data)
		delete(p.open, string(first.Key))
	}
}

// commit returns the effects of the commit at a position, as store.Effect.settle derives them.
func (p *promises) commit(ctx context.Context, name string, position uint64) ([]store.Effect, error) {
	promise, found := p.open[name]
	for span := uint64(firstLookBack); !found && p.searched > 1; span *= 8 {
		if err := p.lookBack(ctx, p.searched-min(span, p.searched-1)); err != nil {
			return nil, err
		}
		promise, found = p.open[name]
	}
	if found && !promise.selected {
		return nil, nil
	}
	if found && promise.data == nil {
		err := p.history.ReadFrom(promise.position)(func(r Record) bool {
			if found = r.Position == promise.position; found {
				promise.data = bytes.Clone(r.Data)
			}
			return false
		})
		if err != nil {
			return nil, unreadable(err)
		}
	}
	if promise.data == nil {
		return nil, fmt.Errorf("%w: the transaction committed at %d was prepared before the log begins", ErrCompacted, position)
	}
	effects, err := parse(promise.data)
	for i := range effects {
		e := &effects[i]
		if e.FreshCAS {
			e.FreshCAS, e.Item.CAS = false, promise.position
		}
		if e.Kind == store.Put && promise.position < p.lastFlush {
			e.Kind = store.Remove
		}
	}
	return effects, err
}

// lookBack extends what p knows to the records from an earlier position on.
func (p *promises) lookBack(ctx context.Context, from uint64) (err error) {
	earlier := promises{selector: p.selector, open: map[string]promise{}, kept: p.kept}
	next := from
	readErr := p.history.ReadFrom(from)(func(r Record) bool {
		if r.Previous >= next { // the log begins here: a flush before it would go unnoticed
			clear(earlier.open)
			earlier.kept, from = p.kept, 1
		}
		if err = ctx.Err(); err != nil || r.Position >= p.searched {
			return false
		}
		var effects []store.Effect
		if effects, err = parse(r.Data); err != nil {
			return false
		}
		earlier.note(r, effects)
		next = r.Position + 1
		return true
	})
	if readErr != nil {
		return unreadable(readErr)
	}
	for name, promise := range earlier.open {
		if _, reused := p.open[name]; !reused {
			p.open[name] = promise
			p.kept += len(promise.data)
		}
	}
	p.searched, p.lastFlush = from, max(p.lastFlush, earlier.lastFlush)
	return err
}
