package shard

import (
	"sync/atomic"
	"time"

	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// A contention remembers the keys for whose promises requests have waited. Keys share its entries, each of
// which is the time until which they count as contended, by Config.Now. It is safe for concurrent use.
type contention [1024]atomic.Int64

func (c *contention) entry(key []byte) *atomic.Int64 { return &c[slot.Of(key)%len(c)] }

func (c *contention) mark(keys []string, until time.Duration) {
	for _, key := range keys {
		c.entry([]byte(key)).Store(int64(until))
	}
}

// affects reports whether a key of tx is contended.
func (c *contention) affects(tx *store.Transaction, now time.Duration) bool {
	contended := func(key []byte) bool { return now < time.Duration(c.entry(key).Load()) }
	for i := range tx.Requests {
		keys, ok := keysOf(&tx.Requests[i])
		if ok && (contended(keys[0]) || contended(keys[1])) {
			return true
		}
	}
	return false
}
