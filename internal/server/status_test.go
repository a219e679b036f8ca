package server

import (
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// A fixedStatus answers every request with the same statuses.
type fixedStatus struct {
	*slowLog
	status store.Status
	answer lock.Status
}

func (f fixedStatus) Execute(req *store.Request, res *store.Result, _ *backend.Ticket) bool {
	res.Outcome = store.Outcome{Status: f.status}
	if req.Lock != nil {
		req.Lock.Answer.Status = f.answer
	}
	return true
}

func (f fixedStatus) reply(d wire.Dialect, request string) string {
	s := newSession(d, &env{Config: testConfig(f)}, func() {})
	defer s.Close()
	s.idle.impatient = true // as after nowait
	return drive(s, request)
}

func TestOnlyOKIsASuccess(t *testing.T) {
	log := newSlowLog()
	binarySet := "\x80\x01\x00\x01\x08\x00\x00\x00\x00\x00\x00\x09" + strings.Repeat("\x00", 20) + "k"
	for _, c := range []struct {
		dialect          wire.Dialect
		request, success string
	}{
		{wire.Memcache, "set k 0 0 0\r\n\r\n", "STORED"},
		{wire.Memcache, "delete k\r\n", "DELETED"},
		{wire.Memcache, "touch k 1\r\n", "TOUCHED"},
		{wire.Memcache, "flush_all\r\n", "OK"},
		{wire.Memcache, "ms k 0\r\n\r\n", "HD"},
		{wire.Memcache, "md k\r\n", "HD"},
		{wire.Memcache, "get k\r\n", "VALUE"},
		{wire.Memcache, binarySet, "\x81\x01\x00\x00\x00\x00\x00\x00"},
		{wire.Memcache, "lock l 1000\r\n", "LOCKED"},
		{wire.Memcache, "commit t\r\n", "COMMITTED"},
		{wire.Weensy, "set k 0\r\n\r\n", "STORED"},
		{wire.Weensy, "get k\r\n", "VALUE"},
		{wire.Weensy, "exch a b\r\n", "EXCHANGED"},
	} {
		for i := range 256 {
			status := store.Status(i)
			got := fixedStatus{log, status, lock.OK}.reply(c.dialect, c.request)
			if strings.HasPrefix(got, c.success) != (status == store.OK) || got == "" {
				t.Errorf("status %d of %q: %q", i, c.request, got)
			}
			known := i <= 100 || status == backend.SSDTimedOut || status == backend.Dropped || status == backend.NoLeader || status == backend.Unavailable || backend.Again(status)
			known = known || status == backend.ShardBusy || status == backend.OldFormat
			if !known && !strings.Contains(got, "outcome unknown") {
				t.Errorf("unknown status %d of %q: %q", i, c.request, got)
			}
		}
	}
	for i := 1; i < 256; i++ {
		if got := (fixedStatus{log, store.OK, lock.Status(i)}).reply(wire.Memcache, "send m 0\r\n\r\n"); strings.HasPrefix(got, "SENT") {
			t.Errorf("answer %d: %q", i, got)
		}
		got := fixedStatus{log, store.Status(i), lock.OK}.reply(wire.Memcache, "begin\r\ndelete k\r\ncommit\r\n")
		if strings.Contains(got, "DELETED") || strings.Contains(got, "COMMITTED") {
			t.Errorf("status %d of a transaction: %q", i, got)
		}
	}
}

// TestEffects checks which requests could be repeated safely.
func TestEffects(t *testing.T) {
	for request, want := range map[string]bool{
		"get k": false, "gets k": false, "me k": false, "gat 1 k": true, "mg k": true, "touch k 1": true, "delete k": true, "recv m": true,
	} {
		s := newTestSession(fixedStatus{newSlowLog(), store.NotFound, lock.OK})
		s.parser.Next([]byte(request+"\r\n"), &s.req)
		if !s.plan(1) || backend.HasEffects(&s.op) != want {
			t.Errorf("%s: has effects %t, want %t", request, !want, want)
		}
	}
}
