package server

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
)

// pagedLocks is a database with locks.
type pagedLocks struct {
	executorBackend
	table *lock.Table
}

func (p pagedLocks) Query(q *backend.Query, _ *backend.Ticket) bool {
	q.Locks = p.table.HeldIn(q.Range, 0)
	return true
}

// TestLocksMemory: a list of locks takes no memory beyond the output buffer, however long it is.
func TestLocksMemory(t *testing.T) {
	table := lock.New(lock.Options{})
	var want strings.Builder
	for i := range 50_000 {
		table.Replay(&lock.Effect{Kind: lock.Grant, Names: []string{fmt.Sprintf("%05d", i)}, TTL: 1}, uint64(i+1))
		fmt.Fprintf(&want, "LOCK %05d %d 1 0\r\n", i, i+1)
	}
	s := newTestSession(nil)
	s.env.Backend = pagedLocks{executorBackend{newSlowLog()}, table}
	got, held := "", int64(0)
	for out := drive(s, "locks\r\n"); out != ""; out = drive(s, "") {
		got += out
		held = max(held, s.env.Buffers.Used())
	}
	if got != want.String()+"END\r\n" || held > 256<<10 {
		t.Errorf("%d bytes of memory for a reply of %d: %.100q", held, len(got), got)
	}
	drive(s, "locks\r\n")
	if s.Close(); s.env.Buffers.Used() != 0 {
		t.Errorf("%d bytes are never given back", s.env.Buffers.Used())
	}
}
