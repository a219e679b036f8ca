package server

import (
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/wire"
)

// backupRig has sessions whose backups the test starts and ends.
type backupRig struct {
	*env
	started chan *Transfer // passed to the Executor
}

// newBackupRig starts maxBackups backups, and returns them with their sessions.
func newBackupRig(t *testing.T) (r backupRig, sessions []*Session, running []*Transfer) {
	l := newSlowLog()
	l.transfers = make(chan *Transfer, 100)
	r = backupRig{&env{Config: testConfig(l)}, l.transfers}
	r.backups.ticking = true // the test calls reclaimBackup
	for range maxBackups {
		sessions = append(sessions, r.ask(t, "backup\r\n"))
		running = append(running, <-r.started)
	}
	return r, sessions, running
}

func (r backupRig) ask(t *testing.T, request string) *Session {
	s := newSession(wire.Memcache, r.env, func() {})
	t.Cleanup(s.Close)
	drive(s, request)
	return s
}

// expectStarted checks that the transfer of s, or none if s is nil, has reached the Executor.
func (r backupRig) expectStarted(t *testing.T, s *Session) {
	t.Helper()
	if s != nil && (len(r.started) == 0 || <-r.started != s.activity.(*snapshotReply).transfer) {
		t.Fatal("the expected transfer has not started")
	}
	if len(r.started) > 0 {
		t.Fatalf("%d transfers have started too early", len(r.started))
	}
}

func TestBackupsAreLimited(t *testing.T) {
	r, sessions, running := newBackupRig(t)
	var waiters []*Session
	for range 4 {
		waiters = append(waiters, r.ask(t, "backup\r\n"))
	}
	r.expectStarted(t, nil)
	r.expectStarted(t, r.ask(t, "snapshot\r\n"))

	waiters[3].Close()
	running[0].Done()
	r.expectStarted(t, waiters[2])

	sessions[1].Close() // the database has yet to open and close the file
	r.expectStarted(t, nil)
	running[1].Put([]byte("x"))
	running[1].Fail("SERVER_ERROR gone")
	r.expectStarted(t, waiters[0])

	running[2].Fail("SERVER_ERROR no snapshot")
	r.expectStarted(t, waiters[1])
	running[3].Done()
	r.expectStarted(t, r.ask(t, "backup\r\n"))
}

func TestStalledBackupIsCancelled(t *testing.T) {
	r, sessions, running := newBackupRig(t)
	s, stalled := sessions[1], running[1]
	stalled.Announce(1, 100)
	drive(s, "")
	woken, put := make(chan bool, 2), make(chan bool, 1)
	stalled.wake = func() { woken <- true }
	before := time.Now()
	go func() { put <- stalled.Put([]byte("x")) }()
	<-woken

	late := time.Now().Add(2 * admission.ReaderGrace)
	r.reclaimBackup(late) // no backup waits
	waiter := r.ask(t, "backup\r\n")
	r.reclaimBackup(before.Add(admission.ReaderGrace / 2))
	if _, blocked := stalled.blockedSince(); !blocked {
		t.Fatal("cancelled too early")
	}
	r.reclaimBackup(late)
	if r.Gate.Reclaimed[admission.StallReply].Load() != 1 || <-put {
		t.Fatal("not cancelled")
	}
	r.expectStarted(t, waiter)
	if out := drive(s, ""); out != "" || s.Step() != WantClose {
		t.Errorf("the connection got %q, want it closed", out)
	}
}

// A backup may wait for minutes, so it must not keep a large buffer that others need.
func TestWaitingBackupReleasesMemory(t *testing.T) {
	r, _, _ := newBackupRig(t)
	if got := r.ask(t, "backup\r\nmn\r\n").stall(); got != admission.StallQueued {
		t.Errorf("a short pipeline has stall %d, want %d", got, admission.StallQueued)
	}
	s := r.ask(t, "backup\r\n"+strings.Repeat("mn\r\n", smallBuffer))
	if s.report(true); s.stall() != admission.StallWait {
		t.Fatalf("a long pipeline has stall %d, want %d", s.stall(), admission.StallWait)
	}
	if err := s.release(); err != nil {
		t.Fatal(err)
	}
	if out, want := drive(s, ""), errManyBackups+"\r\nMN\r\n"; !strings.HasPrefix(out, want) {
		t.Errorf("got %.80q, want %q first", out, want)
	}
}
