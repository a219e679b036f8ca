package stepserver

import (
	"bytes"
	"fmt"

	"weensydb/internal/wire"
)

// Limits, in bytes.
const (
	maxItemSize  = 1 << 20  // key and value
	maxMemory    = 64 << 20 // all items
	itemOverhead = 128      // counted for each item
)

// execute runs a get, set, cas or delete and returns the reply.
func (t *table) execute(r *wire.Request) []byte {
	b := t.bucket(r.Key)
	it := b.find(r.Key)
	switch {
	case r.Op == wire.Get && it == nil:
		return line("END")
	case r.Op == wire.Get:
		value := *it.value.Load()
		return fmt.Appendf(nil, "VALUE %s %d #%d\r\n%s\r\nEND\r\n", it.key, len(value), it.id, value)
	case r.Op == wire.Set && it == nil:
		return t.create(b, string(r.Key), bytes.Clone(r.Value))
	case it == nil:
		return line("NOT_FOUND")
	case r.Op == wire.Delete:
		b.erase(it)
		t.used.Add(-int64(itemOverhead + len(it.key) + len(*it.value.Load())))
		return wire.AppendID(nil, "DELETED", it.id)
	case r.Op == wire.CompareSet && !bytes.Equal(*it.value.Load(), r.Old):
		return line("EXISTS")
	default:
		return t.overwrite(it, bytes.Clone(r.Value))
	}
}

func (t *table) create(b *bucket, key string, value []byte) []byte {
	if !t.reserve(itemOverhead + len(key) + len(value)) {
		return line(wire.ErrNoMemory)
	}
	it := &item{key: key, id: t.lastID.Add(1)}
	it.value.Store(&value)
	b.insert(it)
	return wire.AppendID(nil, "STORED", it.id)
}

func (t *table) overwrite(it *item, value []byte) []byte {
	if !t.reserve(len(value) - len(*it.value.Load())) {
		return line(wire.ErrNoMemory)
	}
	it.value.Store(&value)
	return wire.AppendID(nil, "STORED", it.id)
}

// exchange swaps the values of two keys and returns the reply.
func (t *table) exchange(r *wire.Request) []byte {
	x, y := t.bucket(r.Key).find(r.Key), t.bucket(r.Key2).find(r.Key2)
	if x == nil || y == nil {
		return line("NOT_FOUND")
	}
	x.value.Store(y.value.Swap(x.value.Load()))
	return wire.AppendIDs(nil, "EXCHANGED", x.id, y.id)
}

// reserve counts n more bytes as used, unless that would exceed maxMemory.
func (t *table) reserve(n int) bool {
	if t.used.Add(int64(n)) > maxMemory && n > 0 {
		t.used.Add(-int64(n))
		return false
	}
	return true
}

func line(text string) []byte { return wire.AppendLine(nil, text) }
