package engine

import "weensydb/internal/storage/store"

// NewOffline returns an Engine that only loads, replays and captures the data of a database. It
// is never started, and has no log of its own.
func NewOffline(c Config) *Engine { return New(c, cacheLog{store.NewCounter(0)}) }
