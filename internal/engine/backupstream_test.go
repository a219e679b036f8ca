package engine

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/lock"
)

func TestBackupOnFullDisk(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		s.set("a", 0)
		s.set("b", time.Hour)
		s.disk.SetCapacity(1)
		s.restore()
		s.open()
		s.wantKeys("a", "b")
	})
}

// TestStalledBackupStream checks that a reader that stops blocks nobody for good.
func TestStalledBackupStream(t *testing.T) {
	const items = 30
	value := make([]byte, 100<<10)
	writeAll := func(s *simDB) {
		for i := range items {
			s.ok(s.do(setRequest(fmt.Sprint(i), value)))
		}
	}
	for name, c := range map[string]struct {
		meanwhile func(*simDB)
		want      error
	}{
		"nothing":  {func(*simDB) { time.Sleep(3 * streamTimeout) }, nil},
		"writes":   {writeAll, errSlowBackup},
		"snapshot": {func(s *simDB) { s.ok(s.TakeSnapshot(s.t.Context())) }, errSlowBackup},
		"close":    {(*simDB).stop, errs.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			withSimDB(t, false, func(s *simDB) {
				writeAll(s)
				b := s.wal.snapshots.stream()
				defer b.Close()
				_, err := io.CopyN(io.Discard, b, 70)
				s.ok(err)
				synctest.Wait()
				c.meanwhile(s)
				if _, err := io.Copy(io.Discard, b); !errors.Is(err, c.want) {
					s.t.Errorf("got %v, want %v", err, c.want)
				}
			})
		})
	}
}

// The ends of leases fill the snapshot's buffer, although no request waits for it.
func TestStalledBackupStreamDoesNotKeepLeases(t *testing.T) {
	withSimDB(t, false, func(s *simDB) {
		ask := func(r lock.Request) lock.Status {
			call := &backend.Call{Request: backend.Coordinate(r)}
			answer := &call.Request.Lock.Answer
			s.Calls.Do(s.t.Context(), s.t.Context(), call) // the answer has the reason of an error
			return answer.Status
		}
		for i := range 30 {
			box := []string{fmt.Sprint("jobs", i)}
			ask(lock.Request{Op: lock.Send, Names: box, Body: make([]byte, 100<<10)})
			ask(lock.Request{Op: lock.Take, Names: box, TTL: 2000})
		}
		acquire := lock.Request{Op: lock.Lock, Names: []string{"job"}, TTL: 3000, Wait: 60_000}
		ask(acquire)
		b := s.wal.snapshots.stream()
		defer b.Close()
		_, err := io.CopyN(io.Discard, b, 70)
		s.ok(err)
		if status := ask(acquire); status != lock.OK {
			s.t.Errorf("the waiter has status %v", status)
		}
		if _, err := io.Copy(io.Discard, b); !errors.Is(err, errSlowBackup) {
			s.t.Errorf("the backup ends with %v", err)
		}
	})
}
