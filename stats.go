package weensydb

import (
	"io"

	"weensydb/internal/counters"
	"weensydb/internal/direct"
)

func init() {
	counters.FromDB = func(db io.Closer) *counters.DB { return db.(*DB).counters() }
	direct.FromDB = func(db io.Closer) direct.Host { return db.(*DB).server.Direct() }
}

func (db *DB) counters() *counters.DB {
	return &counters.DB{Table: db.engine.Stats(), Log: db.engine.LogCounters(), Now: db.engine.Now(), Server: db.server.Counters()}
}
