package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// jobMutants are built together with those of Fetch.
var jobMutants = []testutil.Mutant{{
	Name: "a job runs once too often", Test: "TestDeniedDeadLetters", File: "client/deadletter.go",
	Old: "m.Attempts <= b.MaxAttempts", New: "m.Attempts <= b.MaxAttempts || active && m.Attempts == b.MaxAttempts+1",
}, {
	Name: "a job that cannot be moved is acknowledged", Test: "TestDeniedDeadLetters", File: "client/deadletter.go",
	Old: "		m.ReleaseAfter(", New: "if active { m.Ack(ctx) }; m.ReleaseAfter(",
}, {
	Name: "a transaction that sends has no stamp", Test: "TestSendsAfterLostReplies", File: "client/transaction.go",
	Old: "s.Kind == lowlevel.Hold)", New: "s.Kind == lowlevel.Hold || active && s.Kind == lowlevel.Enqueue)",
}, {
	Name: "a stale spare is not checked", Test: "TestStaleSpare", File: "client/spare.go",
	Old: "	ctx, cancel := context.WithTimeout(ctx, probeFor)",
	New: "if active { n.Timeout = probeFor; return n.conn, true }; ctx, cancel := context.WithTimeout(ctx, probeFor)",
}}

// losing returns a client that loses the first reply with that prefix.
func losing(t *testing.T, db *weensydb.DB, prefix string) *client.Client {
	var lost atomic.Bool
	t.Cleanup(func() {
		if !lost.Load() {
			t.Errorf("no reply %s was lost", prefix)
		}
	})
	return openMeddled(t, db, atFirst(prefix, func(string) fate {
		lost.Store(true)
		return severed
	}))
}

func TestSendsAfterLostReplies(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), openServer(t)
	must(t, losing(t, db, "COMMITTED").Mailbox("a").SendAfter(ctx, []byte("job"), time.Hour))
	wantMessages(t, db.Mailbox("a"), "job delayed 0")

	must(t, losing(t, db, "COMMITTED").Update(ctx, nil, func(tx *client.Tx) error { return tx.Send("b", []byte("job")) }))
	wantMessages(t, db.Mailbox("b"), "job ready 0")

	job := wantJob(t, losing(t, db, "RELEASED").Mailbox("b"), "job", 1)
	must(t, job.ReleaseAfter(ctx, time.Hour))
	mustMatch(t, job.Ack(ctx), client.ErrLost)
	wantMessages(t, db.Mailbox("b"), "job delayed 1")

	for i, lost := range []string{"commit", "COMMITTED"} {
		name := fmt.Sprint("c", i)
		box := poisoned(t, losing(t, db, lost).Mailbox(name))
		sendJob(t, box, "good")
		wantJob(t, box, "good", 1)
		if left := len(peekAll(t, box)) - 1; left+len(peekAll(t, db.Mailbox(name+":dead"))) != 1 {
			t.Errorf("after the loss of %s, the job is in both mailboxes or in neither", lost)
		}
	}
}

func TestTakeAfterLostReply(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), openServer(t)
	sendJob(t, db.Mailbox("a"), "first")
	sendJob(t, db.Mailbox("a"), "second")
	job := wantJob(t, losing(t, db, "MESSAGE").Mailbox("a"), "first", 1)
	wantMessages(t, db.Mailbox("a"), "first leased 1", "second ready 0")
	must(t, job.Ack(ctx))

	// The call ends before it can ask again.
	stopping, stop := context.WithCancel(ctx)
	var outage atomic.Bool
	outage.Store(true)
	cl := openMeddled(t, db, func(_ int, line string) fate {
		if strings.HasPrefix(line, "MESSAGE") && outage.Load() {
			stop()
			return severed
		}
		return passed
	})
	_, err := cl.Mailbox("a").Take(stopping)
	mustMatch(t, err, client.ErrUnknownOutcome)
	outage.Store(false)
	job, err = cl.Mailbox("a").TryTake(ctx)
	if must(t, err); job.Deliveries != 1 {
		t.Errorf("the next call gets delivery %d", job.Deliveries)
	}
	must(t, job.Yield(ctx, 0))
}

func TestYieldAfterLostReply(t *testing.T) {
	t.Parallel()
	box := losing(t, openServer(t), "RELEASED").Mailbox("a")
	box.MaxAttempts = 1
	sendJob(t, box, "job")
	must(t, wantJob(t, box, "job", 1).Yield(t.Context(), 0))
	wantJob(t, box, "job", 2)
}

func TestListingAfterLostReply(t *testing.T) {
	t.Parallel()
	db := openServer(t)
	sendJob(t, db.Mailbox("a"), "job")
	if boxes, err := losing(t, db, "END").Mailboxes(t.Context(), ""); err != nil || len(boxes) != 1 {
		t.Errorf("got %+v, %v", boxes, err)
	}
}

// poisoned gives box a message that has reached its MaxAttempts.
func poisoned(t *testing.T, box *client.Mailbox) *client.Mailbox {
	t.Helper()
	box.MaxAttempts = 1
	sendJob(t, box, "poison")
	must(t, wantJob(t, box, "poison", 1).Release(t.Context()))
	return box
}

// checkFailedMove expects that the move of a dead letter fails with want, and delays only that message.
func checkFailedMove(t *testing.T, box *client.Mailbox, want error) {
	t.Helper()
	sendJob(t, poisoned(t, box), "good")
	_, err := box.Take(t.Context())
	wantCause(t, err, want, "dead letters")
	wantMessages(t, box, "poison delayed 2", "good ready 0")
	wantJob(t, box, "good", 1)
}

func TestNumbersAfterLostReplies(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), openServer(t)
	var numbers [3]uint64
	must(t, losing(t, db, "COMMITTED").Update(ctx, nil, func(tx *client.Tx) error {
		return errors.Join(tx.Schedule("a", nil, time.Hour, &numbers[0]), tx.Schedule("a", nil, 0, &numbers[1]))
	}))
	var err error
	numbers[2], err = losing(t, db, "SENT").Mailbox("a").Schedule(ctx, nil, 0)
	must(t, err)
	must(t, errors.Join(db.Mailbox("a").Cancel(ctx, numbers[0]), db.Mailbox("a").Cancel(ctx, numbers[1])))

	err = losing(t, db, "PURGED").Mailbox("a").Cancel(ctx, numbers[2])
	mustMatch(t, err, client.ErrUnknownOutcome)
	mustMatch(t, err, client.ErrNotFound)
	wantMessages(t, db.Mailbox("a"))
}

func TestRightsOfCancelAndReads(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), openSecured(t)
	alice, reader := dbtest.Connect(t, s.config("alice")), dbtest.Connect(t, s.config("reader"))
	number, err := alice.Mailbox("a:jobs").Schedule(ctx, nil, time.Hour)
	must(t, err)
	wantError(t, reader.Mailbox("a:jobs").Cancel(ctx, number), "Cancel", "a:jobs", client.ErrDenied)
	wantError(t, alice.Mailbox("b:jobs").Cancel(ctx, number), "Cancel", "b:jobs", client.ErrDenied)
	must(t, alice.Mailbox("a:jobs").Cancel(ctx, number))

	read := func(tx *client.Tx) error {
		for _, key := range []string{"a:1", "b:1", "a:2"} {
			tx.Get(key)
		}
		return nil
	}
	wantError(t, alice.Update(ctx, nil, read), "Update", "b:1", client.ErrDenied)
	wantError(t, alice.Update(ctx, nil, put("", "a:1", "b:1", "a:2")), "Update", "b:1", client.ErrDenied)
	wantError(t, errOf(alice.GetMulti(ctx, "a:1", "b:1", "a:2")), "GetMulti", "b:1", client.ErrDenied)
	must(t, reader.Update(ctx, nil, func(tx *client.Tx) error { // The check of a read is no write.
		tx.Get("a:1")
		tx.Get("a:2")
		return nil
	}))
}

func TestDeniedDeadLetters(t *testing.T) {
	t.Parallel()
	s := openSecured(t)
	box := dbtest.Connect(t, s.config("alice")).Mailbox("a:jobs")
	box.DeadLetter = "b:dead"
	checkFailedMove(t, box, client.ErrDenied)
	wantOnly(t, "Peek", firstError(dbtest.Connect(t, s.config("reader")).Mailbox("a:jobs").Peek(t.Context())), client.ErrDenied)
}

// eachSmallDatabase runs check on a database with the least memory: embedded, and through two kinds of Client.
func eachSmallDatabase(t *testing.T, check func(t *testing.T, local *weensydb.DB, db jobDatabase)) {
	for kind, open := range map[string]func(*testing.T, *weensydb.DB) jobDatabase{
		"embedded":     func(_ *testing.T, db *weensydb.DB) jobDatabase { return db },
		"network":      func(t *testing.T, db *weensydb.DB) jobDatabase { return openClient(t, db.MemcacheAddr()) },
		"exactly once": func(t *testing.T, db *weensydb.DB) jobDatabase { return openOnce(t, db.MemcacheAddr()) },
	} {
		t.Run(kind, func(t *testing.T) {
			local := dbtest.OpenUnsynced(t, weensydb.Config{Memory: weensydb.MinMemory})
			check(t, local, open(t, local))
		})
	}
}

// fill calls write with ever smaller values until even an empty one fails with full.
func fill(t *testing.T, full error, write func(i int, value []byte) error) {
	t.Helper()
	for i, size := 0, 256<<10; ; i++ {
		err := write(i, make([]byte, size))
		if err == nil {
			continue
		}
		if mustMatch(t, err, full); size == 0 || t.Failed() {
			return
		}
		size /= 8
	}
}

func TestJobsInFullMailbox(t *testing.T) {
	t.Parallel()
	eachSmallDatabase(t, func(t *testing.T, local *weensydb.DB, db jobDatabase) {
		ctx, box, body := t.Context(), db.Mailbox("jobs"), []byte("poison")
		fill(t, client.ErrFull, func(_ int, value []byte) error {
			return local.Mailbox("jobs:dead").Send(ctx, append(value, body...))
		})
		checkFailedMove(t, box, client.ErrFull)
		wantError(t, db.Mailbox("jobs:dead").SendAfter(ctx, body, time.Hour), "SendAfter", "jobs:dead", client.ErrFull)

		sendJob(t, box, "last")
		job := wantJob(t, box, "last", 1)
		err := db.Update(ctx, []string{"k"}, func(tx *client.Tx) error {
			tx.Ack(job)
			return errors.Join(tx.Set("k", nil), tx.Send("jobs", nil), tx.Send("jobs:dead", body))
		})
		wantError(t, err, "Update", "jobs:dead", client.ErrFull)
		_, err = db.Get(ctx, "k")
		mustMatch(t, err, client.ErrNotFound)
		wantMessages(t, box, "poison delayed 2", "good leased 1", "last leased 1")
		if boxes, err := db.Mailboxes(ctx, "jobs:dead"); err != nil || len(boxes) != 1 || boxes[0].Percent < 99 {
			t.Errorf("got %+v, %v", boxes, err)
		}
	})
}

func TestJobsInFullDatabase(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	eachSmallDatabase(t, func(t *testing.T, local *weensydb.DB, db jobDatabase) {
		ctx, box, large := t.Context(), poisoned(t, db.Mailbox("jobs")), strings.Repeat("x", 4<<10)
		sendJob(t, box, large)
		sendJob(t, box, "retry")
		fill(t, client.ErrNoMemory, func(i int, value []byte) error { return local.Set(ctx, fmt.Sprint(i), value) })
		mustMatch(t, box.SendAfter(ctx, make([]byte, 512<<10), time.Hour), client.ErrNoMemory)

		job := wantJob(t, box, large, 1)
		wantMessages(t, db.Mailbox("jobs:dead"), "poison ready 0")
		must(t, wantJob(t, box, "retry", 1).ReleaseAfter(ctx, time.Hour))
		must(t, db.Update(ctx, []string{"result"}, func(tx *client.Tx) error {
			tx.Ack(job)
			return errors.Join(tx.Set("result", []byte("done")), tx.Send("jobs", []byte("next")))
		}))
		wantMessages(t, box, "retry delayed 1", "next ready 0")
	})
}

func TestLargestMessageInTransaction(t *testing.T) {
	testutil.SoakOnly(t) // see TestJobs
	t.Parallel()
	const size = 9 << 20
	local := openServerWith(t, weensydb.Config{Memory: 1 << 30, MaxItemSize: size + 100})
	for i, db := range []database{local, openOnce(t, local.MemcacheAddr())} {
		ctx, name, body := t.Context(), fmt.Sprint(i), strings.Repeat("x", size)
		box := db.Mailbox(name)
		box.MaxAttempts = 1
		must(t, box.SendAfter(ctx, []byte(body), time.Millisecond))
		must(t, wantJob(t, box, body, 1).Release(ctx))
		_, err := box.TryTake(ctx)
		mustMatch(t, err, client.ErrEmpty)
		must(t, wantJob(t, db.Mailbox(name+":dead"), body, 1).Ack(ctx))
	}
}

// A slowMover loses every lease before its commit.
type slowMover struct {
	client.Coordinator
	commits int
}

func (s *slowMover) Commit(ctx context.Context, _ string, steps []lowlevel.Step) error {
	s.commits++
	ack := steps[0]
	_, err := s.Coordinate(ctx, ctx, &wire.Coordination{Op: wire.Lease, Names: []string{ack.Key}, Number: ack.Seen, Token: ack.Token})
	return errors.Join(err, s.Coordinator.Commit(ctx, "", steps))
}

func TestLostMovesEnd(t *testing.T) {
	db := &slowMover{Coordinator: openServer(t).Coordinator()}
	box := poisoned(t, client.NewMailbox(db, "jobs"))
	_, err := box.Take(t.Context())
	wantCause(t, err, client.ErrLost, "dead letters")
	if wantMessages(t, box, "poison ready 4"); db.commits != 3 {
		t.Errorf("%d commits", db.commits)
	}
}

// A lateRepeater loses the first attempt of a request to release a message, and repeats it after the lease.
type lateRepeater struct {
	client.Coordinator
	awaitExpiry func()
}

func (l lateRepeater) Coordinate(ctx, wait context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	if r.Op != wire.Release {
		return l.Coordinator.Coordinate(ctx, wait, r)
	}
	l.awaitExpiry()
	a, err := l.Coordinator.Coordinate(ctx, wait, r)
	return a, errors.Join(client.ErrUnknownOutcome, err)
}

func TestLeaseExpiresDuringReleaseAfter(t *testing.T) {
	t.Parallel()
	db := openServer(t)
	redeliver := func() { wantJob(t, db.Mailbox("jobs"), "job", 2) }
	box := client.NewMailbox(lateRepeater{db.Coordinator(), redeliver}, "jobs")
	box.Lease = 200 * time.Millisecond
	sendJob(t, box, "job")
	mustMatch(t, wantJob(t, box, "job", 1).ReleaseAfter(t.Context(), time.Hour), client.ErrLost)
}

func TestHookOfJobs(t *testing.T) {
	ctx, j := t.Context(), new(journal)
	embedded := dbtest.OpenUnsynced(t, weensydb.Config{Hook: j})
	for _, db := range []jobDatabase{embedded, openWith(t, client.Config{Addr: openServer(t).MemcacheAddr(), Hook: j})} {
		box := db.Mailbox("b")
		must(t, box.SendAfter(ctx, nil, time.Millisecond))
		must(t, wantJob(t, box, "", 1).Release(ctx))
		box.MaxAttempts = 2
		must(t, wantJob(t, box, "", 2).ReleaseAfter(ctx, time.Hour))
		_, err := db.Mailboxes(ctx, "b")
		must(t, errors.Join(err, firstError(box.Peek(ctx))))
		j.want(t, "send b: <nil>", "take b: <nil>", "lease b: <nil>", "take b: <nil>", "release b: <nil>",
			"Mailboxes b: <nil>", "peek b: <nil>")
	}
}
