package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/chans"
	"weensydb/internal/cluster/shard"
	"weensydb/lock"
	"weensydb/store"
)

var errNotEmpty = errors.New("the cluster is not empty; delete its items with flush_all, and purge its mailboxes")

// BeginRestore checks that the cluster is empty and may hold so many bytes, and raises the counters of all shards.
func (g *Gateway) BeginRestore(ctx context.Context, after store.Numbers, bytes int64) error {
	if g.Catalog() == nil {
		return shard.ErrDisabled
	}
	for q := (backend.Query{Kind: backend.Page, Cursor: store.Cursor{KeysOnly: true}}); ; {
		if err := g.queryShards(&q); err != nil {
			return err
		} else if len(q.Cursor.Page) > 0 {
			return errNotEmpty
		} else if q.More {
			continue
		} else if !q.Tour.Next() {
			break
		}
		q.Order = 0
		q.Cursor.Seek(0)
	}
	q := backend.Query{Kind: backend.Stats}
	switch err := g.queryShards(&q); {
	case err != nil:
		return err
	case q.Stats.Locks.Messages > 0:
		return errNotEmpty
	case q.Stats.Free+q.Stats.Bytes < bytes:
		return fmt.Errorf("the backup needs at least %d bytes of memory, and the shards have %d; add a shard", bytes, q.Stats.Free+q.Stats.Bytes)
	}
	return g.load(ctx, after, nil)
}

// Restore applies a block in the format of a snapshot. It stores items as they are, sends messages again,
// and schedules a delayed flush.
func (g *Gateway) Restore(ctx context.Context, after store.Numbers, block []byte) error {
	host := backend.Host{Backend: g, Callers: backend.NewCallers(g.life.Done())}
	err := eachRecord(block, func(_ uint64, record *store.Record) error {
		var req store.Request
		switch e := &record.Effects[0]; e.Kind {
		case store.Put:
			return nil
		case store.FlushAt:
			req = store.Request{Op: store.Flush, Expiry: e.Item.Expiry}
		case store.Kind(lock.Sent):
			req = store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: lock.Request{Op: lock.Send, Names: e.Lock.Names, Body: e.Lock.Body}}}
		default:
			return store.ErrRecord
		}
		return host.Do(ctx, ctx, &backend.Call{Request: req})
	})
	if err != nil {
		return err
	}
	return g.load(ctx, after, block)
}

// load divides the items of a block among the shards, and again what a move or a failover has left over.
func (g *Gateway) load(ctx context.Context, after store.Numbers, block []byte) error {
	ctx, cancel := context.WithTimeout(ctx, 3*g.config.Wait)
	defer cancel()
	for {
		c := g.Catalog()
		var parts [shard.MaxShards][]byte
		err := eachRecord(block, func(position uint64, record *store.Record) error {
			if e := &record.Effects[0]; e.Kind == store.Put {
				part := &parts[c.Owner(e.Key)]
				*part = store.AppendItem(*part, position, record)
			}
			return nil
		})
		if err != nil {
			return err
		}
		err = forEach(c.Owning(shard.AnySlot), func(_ int, s *shard.Shard) (err error) {
			parts[s.ID], err = shard.ParseLoaded(g.message(ctx, s, shard.Load(c.Version, after, parts[s.ID])), parts[s.ID])
			return err
		})
		if block = slices.Concat(parts[:]...); !errors.Is(err, backend.ErrUnavailable) || !chans.Sleep(ctx, raisePause) {
			return err
		}
	}
}

func eachRecord(block []byte, f func(position uint64, r *store.Record) error) error {
	return store.Items(block, func(position uint64, data []byte) error {
		record, err := store.ParseRecord(data)
		if err != nil {
			return err
		}
		return f(position, &record)
	})
}
