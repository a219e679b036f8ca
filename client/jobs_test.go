package client_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A jobDatabase is a Client or an embedded database.
type jobDatabase interface {
	database
	Mailboxes(ctx context.Context, prefix string) ([]client.MailboxInfo, error)
}

// jobChecks can share a database. Each has its own name for a mailbox or a lock, and may use a key.
var jobChecks = map[string]func(t *testing.T, db jobDatabase, name, key string){
	"commit":  checkJobCommit,
	"delay":   checkDelay,
	"encoded": checkEncodedTransaction,
	"cancel":  checkCancel,
	"instant": checkOneInstant,
	"release": checkReleaseAfter,
	"peek":    checkPeek,
	"dead":    checkDeadLetters,
	"yield":   checkYield,
	"holder":  checkHolder,
	"invalid": checkInvalidJobs,
}

func TestJobs(t *testing.T) {
	t.Parallel()
	for kind, db := range map[string]jobDatabase{
		"embedded":     openServer(t),
		"network":      openClient(t, openServer(t).MemcacheAddr()),
		"exactly once": openOnce(t, openServer(t).WeensyAddr()),
	} {
		for name, check := range jobChecks {
			t.Run(kind+"/"+name, func(t *testing.T) { check(t, db, name, name) })
		}
	}
}

// TestJobsInCluster keeps the keys on another shard than the mailboxes.
func TestJobsInCluster(t *testing.T) {
	testutil.SoakOnly(t) // see TestJobs here and in test/simulated
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 3)
		routes := []struct{ via, addr string }{
			{"follower", c.FollowerOf(0).Config.Memcache[0]},
			{"shard", c.LeaderOf(1).Config.Memcache[0]},
			{"all", c.MemcacheAddrs()},
		}
		for _, route := range routes {
			db := openClient(t, route.addr)
			for _, name := range slices.Sorted(maps.Keys(jobChecks)) {
				t.Log(route.via, name)
				jobChecks[name](t, db, route.via+name, c.KeyOn(1, route.via+name))
			}
		}
	})
}

func peekAll(t *testing.T, box *client.Mailbox) (all []client.MessageInfo) {
	t.Helper()
	for m, err := range box.Peek(t.Context()) {
		must(t, err)
		all = append(all, m)
	}
	return all
}

// wantMessages compares each message with "BODY STATE DELIVERIES".
func wantMessages(t *testing.T, box *client.Mailbox, want ...string) {
	t.Helper()
	var got []string
	for _, m := range peekAll(t, box) {
		got = append(got, fmt.Sprintf("%.20s %s %d", m.Body, m.State, m.Deliveries))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the mailbox has %q, want %q", got, want)
	}
}

func wantJob(t *testing.T, box *client.Mailbox, body string, deliveries int) *client.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	defer cancel()
	taker := *box
	taker.Lease = cmp.Or(box.Lease, time.Hour) // the default would end within a later wait
	m, err := taker.Take(ctx)
	must(t, err)
	if string(m.Body) != body || m.Deliveries != deliveries {
		t.Fatalf("delivery %d of %.20q, want delivery %d of %.20q", m.Deliveries, m.Body, deliveries, body)
	}
	return m
}

func sendJob(t *testing.T, box *client.Mailbox, body string) {
	t.Helper()
	must(t, box.Send(t.Context(), []byte(body)))
}

func checkJobCommit(t *testing.T, db jobDatabase, name, key string) {
	ctx, box, next := t.Context(), db.Mailbox(name), db.Mailbox(name+":next")
	sendJob(t, box, "job")
	job, runs := wantJob(t, box, "job", 1), 0
	finish := func(tx *client.Tx) error {
		tx.Get(key)
		if runs++; runs == 1 { // a conflict, whose sends must not happen
			must(t, db.Set(ctx, key, []byte("other")))
		}
		tx.Ack(job)
		body := []byte("a")
		err := tx.Send(name+":next", body)
		body[0] = 'b'
		return errors.Join(err, tx.SendAfter(name+":next", body, time.Hour), tx.Send(name, nil),
			tx.SendAfter(name+":next", []byte("c"), -time.Hour), tx.Set(key, []byte(fmt.Sprint("run ", runs))))
	}
	must(t, db.Update(ctx, []string{key}, finish))
	wantError(t, db.Update(ctx, []string{key}, finish), "Update", name, client.ErrLost)
	wantValue(t, db, key, "run 2")
	wantMessages(t, box, " ready 0")
	wantMessages(t, next, "a ready 0", "b delayed 0", "c ready 0")

	onlySend := func(tx *client.Tx) error { return tx.Send(name, []byte("alone")) }
	must(t, db.Update(ctx, nil, onlySend))
	wantCause(t, db.Prepare(ctx, name, []string{key}, onlySend), errors.ErrUnsupported, "a prepared transaction cannot send")
	wantMessages(t, box, " ready 0", "alone ready 0")
}

func checkDelay(t *testing.T, db jobDatabase, name, _ string) {
	const delay = 30 * time.Millisecond
	ctx, box, body := t.Context(), db.Mailbox(name), []byte("never")
	must(t, box.SendAfter(ctx, body, math.MaxInt64))
	clear(body)
	must(t, box.SendAfter(ctx, []byte("now"), 0))
	began := time.Now()
	must(t, box.SendAfter(ctx, []byte("soon"), delay))
	must(t, wantJob(t, box, "now", 1).Ack(ctx))
	must(t, wantJob(t, box, "soon", 1).Ack(ctx))
	if waited := time.Since(began); waited < delay-time.Millisecond {
		t.Errorf("the message came after %v", waited)
	}
	_, err := box.TryTake(ctx)
	wantError(t, err, "TryTake", name, client.ErrEmpty)
	wantMessages(t, box, "never delayed 0")
}

func checkReleaseAfter(t *testing.T, db jobDatabase, name, _ string) {
	ctx, box := t.Context(), db.Mailbox(name)
	sendJob(t, box, "job")
	number := peekAll(t, box)[0].Number
	must(t, wantJob(t, box, "job", 1).ReleaseAfter(ctx, 0))
	must(t, wantJob(t, box, "job", 2).ReleaseAfter(ctx, time.Nanosecond))
	job := wantJob(t, box, "job", 3)
	held, err := job.KeepAlive(ctx)
	must(t, err)
	must(t, job.ReleaseAfter(held, time.Hour))
	if held.Err() == nil || time.Until(job.Deadline()) > 0 {
		t.Errorf("after ReleaseAfter: %v, deadline %v", held.Err(), job.Deadline())
	}
	wantError(t, job.ReleaseAfter(ctx, time.Hour), "ReleaseAfter", name, client.ErrLost)
	for range 2 { // a repeated Ack succeeds only within the lease
		wantError(t, job.Ack(ctx), "Ack", name, client.ErrLost)
	}
	wantMessages(t, box, "job delayed 3")
	if m := peekAll(t, box)[0]; m.Number != number || m.Age != 0 || m.Delay < 50*time.Minute || m.Delay > time.Hour {
		t.Errorf("message %d has become %+v", number, m)
	}
}

func checkPeek(t *testing.T, db jobDatabase, name, _ string) {
	ctx, box := t.Context(), db.Mailbox(name)
	wantMessages(t, box)
	sendJob(t, box, "a")
	sendJob(t, box, "bb")
	sendJob(t, box, "ccc")
	must(t, box.SendAfter(ctx, []byte("dddd"), time.Hour))
	wantJob(t, box, "a", 1)
	wantMessages(t, box, "a leased 1", "bb ready 0", "ccc ready 0", "dddd delayed 0")
	must(t, firstError(box.Peek(ctx)))
	testutil.Eventually(t, "the last ready message has an age", func() bool { return peekAll(t, box)[2].Age > 0 })

	boxes, err := db.Mailboxes(ctx, name)
	must(t, err)
	if len(boxes) != 1 {
		t.Fatalf("the mailboxes are %+v", boxes)
	}
	got := boxes[0]
	want := client.MailboxInfo{Name: name, Messages: 4, Leased: 1, Delayed: 1, Bytes: 10, Age: got.Age}
	if got != want || got.Age <= 0 || got.Age > time.Hour {
		t.Errorf("got %+v, want %+v with an age", got, want)
	}
	wantJob(t, box, "bb", 1)
}

func checkDeadLetters(t *testing.T, db jobDatabase, name, _ string) {
	ctx, box := t.Context(), db.Mailbox(name)
	box.MaxAttempts = 2
	sendJob(t, box, "poison")
	must(t, wantJob(t, box, "poison", 1).Release(ctx))
	box.Lease = time.Millisecond
	wantJob(t, box, "poison", 2) // its worker crashes
	box.Lease = time.Hour
	testutil.Eventually(t, "the lease has ended", func() bool { return peekAll(t, box)[0].State == client.MessageReady })
	sendJob(t, box, "good")
	must(t, wantJob(t, box, "good", 1).Release(ctx))
	wantMessages(t, db.Mailbox(name+":dead"), "poison ready 0")

	box.MaxAttempts, box.DeadLetter = 1, name+":other"
	_, err := box.TryTake(ctx)
	wantError(t, err, "TryTake", name, client.ErrEmpty)
	wantMessages(t, db.Mailbox(box.DeadLetter), "good ready 0")
	wantMessages(t, box)
}

func checkYield(t *testing.T, db jobDatabase, name, _ string) {
	ctx, box := t.Context(), db.Mailbox(name)
	box.MaxAttempts = 2
	sendJob(t, box, "job")
	for i, attempt := range []int{1, 1, 1, 1, 2, 2} {
		job := wantJob(t, box, "job", i+1)
		if job.Attempts != attempt {
			t.Fatalf("delivery %d is attempt %d, want %d", i+1, job.Attempts, attempt)
		}
		if fails := i == 3 || i == 5; fails {
			must(t, job.Release(ctx))
		} else {
			must(t, job.Yield(ctx, time.Duration(i%2)*time.Millisecond))
		}
		mustMatch(t, job.Yield(ctx, 0), client.ErrLost)
	}
	_, err := box.TryTake(ctx)
	mustMatch(t, err, client.ErrEmpty)
	wantMessages(t, db.Mailbox(name+":dead"), "job ready 0")
}

func checkHolder(t *testing.T, db jobDatabase, name, _ string) {
	ctx, mutex := t.Context(), db.Mutex(name)
	for _, label := range []string{"", "hôte/17@a", strings.Repeat("x", 200)} {
		mutex.Holder = label
		grant, err := mutex.Lock(ctx)
		must(t, err)
		_, err = mutex.TryLock(ctx)
		wantError(t, err, "TryLock", name, client.ErrBusy)
		testutil.Eventually(t, "the lock has an age", func() bool {
			held, err := db.Locks(ctx, name)
			if must(t, err); len(held) != 1 || held[0].Holder != label || held[0].Fence != grant.Fence() {
				t.Fatalf("with the label %q, the locks are %+v", label, held)
			}
			return held[0].Age > 0
		})
		must(t, grant.Unlock(ctx))
	}
	for _, label := range []string{"-", "a b", "a\r\nflush_all", "\x1b[2J", "\xff", strings.Repeat("x", 201)} {
		mutex.Holder = label
		_, err := mutex.TryLock(ctx)
		wantCause(t, err, client.ErrKey, "Holder")
	}
}

func checkInvalidJobs(t *testing.T, db jobDatabase, name, key string) {
	const bad = "a 0\r\n\r\ncommit\r\nflush_all"
	ctx, box := t.Context(), db.Mailbox(name)
	sendJob(t, box, "job")
	wantError(t, db.Mailbox(bad).SendAfter(ctx, nil, time.Hour), "SendAfter", bad, client.ErrKey)
	wantError(t, firstError(db.Mailbox(bad).Peek(ctx)), "Peek", bad, client.ErrKey)
	wantError(t, box.SendAfter(ctx, make([]byte, 2<<20), time.Hour), "SendAfter", name, client.ErrTooLarge)
	err := db.Update(ctx, []string{key}, func(tx *client.Tx) error {
		wantError(t, tx.Send(bad, nil), "Send", bad, client.ErrKey)
		tx.Set(key, nil)
		return nil
	})
	wantError(t, err, "Update", bad, client.ErrKey)
	_, err = db.Get(ctx, key)
	mustMatch(t, err, client.ErrNotFound)

	box.MaxAttempts = 1
	for _, box.DeadLetter = range []string{bad, name, strings.Repeat("x", 251)} {
		_, err := box.Take(ctx)
		wantCause(t, err, client.ErrKey, "DeadLetter")
	}
	box.MaxAttempts, box.DeadLetter = -1, ""
	if _, err := box.Take(ctx); !strings.Contains(fmt.Sprint(err), "MaxAttempts") {
		t.Errorf("a negative limit: %v", err)
	}
	wantMessages(t, box, "job ready 0")
}
