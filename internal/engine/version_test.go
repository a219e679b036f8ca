package engine

import (
	"bytes"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// sendAll sends a message with each delay, in one transaction.
func (s *simDB) sendAll(delays ...int64) {
	tx := &store.Transaction{Outcomes: make([]store.Outcome, len(delays))}
	for _, delay := range delays {
		tx.Requests = append(tx.Requests, backend.Send("jobs", []byte("job"), delay))
	}
	s.ok(s.do(store.Request{Op: store.Transact, Tx: tx}))
}

// failJob takes a message, and releases it.
func (s *simDB) failJob(op lock.Op, delay int64) {
	box := []string{"jobs"}
	claim := backend.Coordinate(lock.Request{Op: lock.Claim, Names: box, TTL: 1000})
	s.ok(s.do(claim))
	taken := &claim.Lock.Answer
	s.ok(s.do(backend.Coordinate(lock.Request{Op: op, Names: box, Number: taken.Number, Token: taken.Token, TTL: delay})))
}

func (s *simDB) wantControlVersion(want uint32) {
	s.t.Helper()
	in, err := wal.Inspect(wal.InspectOptions{FS: s.disk})
	s.ok(err)
	if in.Control.Version != want {
		s.t.Errorf("the control file has version %d, want %d", in.Control.Version, want)
	}
}

func TestOnlyNewRecordsRaiseVersions(t *testing.T) {
	const hour = 3_600_000
	for name, c := range map[string]struct {
		use             func(*simDB)
		control, backup uint32
	}{
		"one send":     {func(s *simDB) { s.sendAll(0) }, 1, 1},
		"two sends":    {func(s *simDB) { s.sendAll(0, 0) }, 4, 1},
		"delayed send": {func(s *simDB) { s.sendAll(hour) }, 4, 4},
		"ended delay":  {func(s *simDB) { s.sendAll(1); time.Sleep(time.Minute) }, 4, 4},
		"backoff":      {func(s *simDB) { s.sendAll(0); s.failJob(lock.Release, hour) }, 4, 4},
		"failures": {func(s *simDB) {
			s.sendAll(0)
			for range 5 {
				s.failJob(lock.Lease, 0)
			}
		}, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withSimDB(t, false, func(s *simDB) {
				c.use(s)
				s.crash()
				s.wantControlVersion(c.control)
				s.open()
				for _, capacity := range []int64{0, 1} { // On a full disk, the backup is streamed.
					var backup bytes.Buffer
					s.disk.SetCapacity(capacity)
					s.ok(s.Backup(s.t.Context(), &backup))
					if got := uint32(backup.Bytes()[8]); got != c.backup {
						s.t.Errorf("with capacity %d, the backup has version %d, want %d", capacity, got, c.backup)
					}
				}
				s.restore()
				s.wantControlVersion(c.backup)
				s.open()
				if boxes, _ := s.table.MailboxesIn(lock.Range{}); len(boxes) != 1 {
					s.t.Errorf("the restored mailboxes are %+v", boxes)
				}
			})
		})
	}
}
