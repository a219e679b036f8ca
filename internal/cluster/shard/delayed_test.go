package shard

import (
	"testing"

	"weensydb/internal/storage/store"
)

// Version 0.3.0 keeps the deadline of a delayed flush only in the catalog.
func TestLeaderSchedulesAnOlderVersionsFlush(t *testing.T) {
	l := newLone(t)
	c := Stored(l.table)
	c.FlushDue = l.Present() + 1
	l.table.Shard().Log(nil, store.Annotation(CatalogKey, c.Encode()))
	l.Leader = NewLeader(l.config)
	if r := l.ask(message{kind: inspectKind}); !r.scheduled || r.flushed || l.table.Shard().FlushDue() != c.FlushDue {
		t.Errorf("the Table flushes at %d, and the reply is %+v", l.table.Shard().FlushDue(), r)
	}
}
