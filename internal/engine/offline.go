package engine

import (
	"weensydb/internal/backend/config"
	"weensydb/internal/storage/store"
)

// NewOffline returns an Engine that only loads, replays and captures the data of a database. It
// is never started, and has no log of its own.
func NewOffline(s config.Settings) *Engine {
	c := Config{Resolved: config.Resolved{Settings: s}}
	return New(c, cacheLog{store.NewCounter(0)})
}
