package store

import (
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
)

// Its record could not be replayed.
func TestPreparedTransactionCannotSend(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	request := together("tx", coordinating(lock.Request{Op: lock.Send, Names: []string{"box"}}))
	if status := e.do(&request); status != PreparedSend || e.Position() != 0 {
		t.Errorf("the status is %d, and %d records were logged", status, e.Position())
	}
}

// A move of slots would lose a change that its tracker does not see.
func TestTrackerSeesEveryKindThatChangesAnItem(t *testing.T) {
	tab := newEvictingTable(t, EvictNone)
	for kind, row := range recordkind.Table {
		tracked := false
		tab.Shard().Track(func(key []byte) { tracked = key != nil })
		tab.track([]Effect{{Kind: Kind(kind), Key: []byte("key")}})
		if tracked != (row.Subject == recordkind.OneItem) {
			t.Errorf("kind %d is tracked: %v", kind, tracked)
		}
	}
}
