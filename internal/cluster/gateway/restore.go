package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/chans"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/core/binread"
	"weensydb/internal/core/storehook"
	"weensydb/lock"
	"weensydb/store"
)

var errNotEmpty = errors.New("the cluster is not empty; delete its items with flush_all, and purge its mailboxes")

var errFlushPending = errors.New("a delayed flush_all is pending, and would delete the restored items; cancel it with flush_all")

// CheckRestore checks that the cluster may hold so many bytes, and is empty. It returns the memory for items.
// The size comes first, so that nobody empties a cluster for a backup that cannot fit.
func (g *Gateway) CheckRestore(bytes int64) (memory int64, err error) {
	memory, messages, err := g.CheckRoom(bytes)
	if err != nil {
		return 0, err
	}
	if messages > 0 {
		return 0, errNotEmpty
	}
	if err := g.checkNoItems(); err != nil {
		return 0, err
	}
	if g.Catalog().FlushDue != 0 {
		return 0, errFlushPending
	}
	return memory, nil
}

// CheckRoom checks that the cluster may hold so many bytes. It returns the memory for items, and counts the messages.
func (g *Gateway) CheckRoom(bytes int64) (memory int64, messages int, err error) {
	if g.Catalog() == nil {
		return 0, 0, shard.ErrDisabled
	}
	q := backend.Query{Kind: backend.Stats}
	if err := g.queryShards(&q); err != nil {
		return 0, 0, err
	}
	memory = q.Stats.Free + q.Stats.Bytes
	return memory, q.Stats.Locks.Messages, CheckMemory(bytes, memory)
}

// CheckMemory refuses a backup of more bytes than the shards have memory for items.
func CheckMemory(bytes, memory int64) error {
	if memory < bytes {
		return fmt.Errorf("the backup needs at least %d bytes of memory, and the shards have %d; add a shard",
			bytes, memory)
	}
	return nil
}

func (g *Gateway) checkNoItems() error {
	for q := (backend.Query{Kind: backend.Page, Cursor: store.Cursor{KeysOnly: true}}); ; {
		if err := g.queryShards(&q); err != nil {
			return err
		} else if len(q.Cursor.Page) > 0 {
			return errNotEmpty
		} else if q.More {
			continue
		} else if !q.Tour.Next() {
			return nil
		}
		q.Order = 0
		q.Cursor.Seek(0)
	}
}

// BeginRestore raises the counters of all shards, and assigns the slots by their sizes, unless those are nil.
func (g *Gateway) BeginRestore(ctx context.Context, after store.Numbers, sizes []int64) error {
	return g.beginRestore(ctx, 0, after, sizes)
}

// beginRestore is BeginRestore with the token of an Attempt, or 0.
func (g *Gateway) beginRestore(ctx context.Context, token uint64, after store.Numbers, sizes []int64) error {
	loadNothing := func() error { return g.load(ctx, token, after, &division{catalog: g.Catalog()}) }
	if err := loadNothing(); err != nil || sizes == nil { // from here on, the balancer rests
		return err
	}
	_, err := g.command(ctx, shard.Command{Kind: shard.Arrange, Sizes: sizes, Attempt: token})
	if err != nil && !shard.IsUnknownCommand(err) {
		return err
	}
	return loadNothing() // the rest may have ended meanwhile
}

// Restore applies a block in the format of a snapshot. It stores items as they are, sends messages again,
// and schedules a delayed flush. A delayed message keeps its date, but waits at most for the length of its delay.
func (g *Gateway) Restore(ctx context.Context, after store.Numbers, block []byte) error {
	host := backend.Host{Backend: g, Callers: backend.NewCallers(g.life.Done())}
	items, err := divide(g.Catalog(), block, func(record *store.Record) error {
		var req store.Request
		switch e := &record.Effects[0]; e.Kind {
		case store.FlushAt:
			req = store.Request{Op: store.Flush, Expiry: e.Item.Expiry}
		case store.Kind(lock.Sent), store.Kind(lock.Enqueued):
			req = shard.Resend(e.Lock, g.config.Route.Clock().UnixMilli())
		default:
			return store.ErrRecord
		}
		return host.Do(ctx, ctx, &backend.Call{Request: req})
	})
	if err != nil {
		return err
	}
	return g.load(ctx, 0, after, items)
}

// load sends each shard its items, and divides again what a move or a failover has left over.
// token is that of an Attempt, or 0.
func (g *Gateway) load(ctx context.Context, token uint64, after store.Numbers, items *division) error {
	ctx, cancel := context.WithTimeout(ctx, 3*g.config.Wait)
	defer cancel()
	for {
		c, parts := items.catalog, &items.parts
		if err := c.CheckAttempt(token); token != 0 && err != nil {
			return err
		}
		err := forEach(c.Owning(shard.AnySlot), func(_ int, s *shard.Shard) (err error) {
			reply := g.message(ctx, s, shard.Load(c.Version, after, parts[s.ID]))
			parts[s.ID], err = shard.ParseLoaded(reply, parts[s.ID])
			return err
		})
		if !errors.Is(err, backend.ErrUnavailable) || !chans.Sleep(ctx, raisePause) {
			return err
		}
		if items, err = divide(g.Catalog(), slices.Concat(parts[:]...), nil); err != nil {
			return err
		}
	}
}

// A division has the items of a block by their shards in one catalog.
type division struct {
	catalog *shard.Catalog
	parts   [shard.MaxShards][]byte // one may refer to the block
}

// divide returns the items of a block, and passes the other records to visit.
func divide(c *shard.Catalog, block []byte, visit func(*store.Record) error) (*division, error) {
	var parts [shard.MaxShards][]byte
	record := new(store.Record)
	for r := (binread.Reader{Rest: block}); r.More(); {
		start := len(block) - len(r.Rest)
		r.Uvarint() // the position
		if err := storehook.ParseInto(record, r.Bytes(r.Uvarint())); err != nil {
			return nil, err
		}
		end := len(block) - len(r.Rest)
		e := &record.Effects[0]
		if e.Kind != store.Put {
			if err := visit(record); err != nil {
				return nil, err
			}
			continue
		}
		id := c.Owner(e.Key)
		if hasAllSoFar := len(parts[id]) == start; hasAllSoFar {
			parts[id] = block[:end:end]
			continue
		}
		share := len(block) / len(c.Shards)
		parts[id] = slices.Grow(parts[id], max(0, share-len(parts[id])))
		parts[id] = append(parts[id], block[start:end]...)
	}
	return &division{c, parts}, nil
}
