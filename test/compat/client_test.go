//go:build integration && unix

package compat

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// TestJobsWithReleasedServer uses the current Go client with a released server, and through its upgrade.
func TestJobsWithReleasedServer(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	for name, commit := range map[string]string{"0.2.0": version2, "0.5.0": version7} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			log, err := os.Create(filepath.Join(root, "log"))
			must(t, err)
			t.Cleanup(func() { log.Close() })
			m, addr := &mixedCluster{t: t, log: log}, testutil.ReserveAddr(t)
			args := []string{"serve", "--dir", filepath.Join(root, "data"), "--memory=32M", "--weensy=", "--http=", "--memcache", addr}
			released := m.spawn(testutil.BuildRelease(t, commit), args...)
			ctx, db := t.Context(), dbtest.Connect(t, client.Config{Addr: addr, Conns: 1, LazyConnect: true})
			checkJobsRefused(t, db, errors.ErrUnsupported)

			released.Kill()
			m.spawn(current, args...)
			must(t, db.Mailbox("new").Send(ctx, nil))
			job, err := db.Mailbox("new").Take(ctx)
			if must(t, err); job.Deliveries != 1 {
				t.Errorf("after the upgrade, a job has %d deliveries", job.Deliveries)
			}
		})
	}
}

// TestJobsWithReleasedLeader uses the current Go client through a current follower of a leader of 0.5.0.
func TestJobsWithReleasedLeader(t *testing.T) {
	testutil.SkipInPlainRun(t)
	released := testutil.BuildRelease(t, version7)
	releasedClient := testutil.BuildWithRelease(t, version7, "testdata/released_client.go")
	t.Parallel()
	m := foundMixedCluster(t, released, releasedClient, 7, []int{0, 0, 0})
	checkJobsRefused(t, dbtest.Connect(t, client.Config{Addr: m.nodes[1].memcache}), client.ErrOldFormat)
}

// checkJobsRefused expects that the calls of version 0.6.0 fail with want and change nothing, and that the older
// ones work.
func checkJobsRefused(t *testing.T, db *client.Client, want error) {
	ctx, box, limited := t.Context(), db.Mailbox("jobs"), db.Mailbox("jobs")
	limited.MaxAttempts = 1
	commands := []byte("abort\r\ndelete canary\r\ncommit\r\ndelete canary\r\n")
	must(t, db.Set(ctx, "canary", nil))
	must(t, box.Send(ctx, []byte("first")))
	must(t, box.Send(ctx, []byte("second")))
	job, err := box.Take(ctx)
	if must(t, err); string(job.Body) != "first" || job.Deliveries != 0 {
		t.Errorf("delivery %d of %q", job.Deliveries, job.Body)
	}
	update := func(delay time.Duration) error {
		return db.Update(ctx, []string{"canary"}, func(tx *client.Tx) error {
			tx.Ack(job)
			return errors.Join(tx.Delete("canary"), tx.SendAfter("jobs", commands, delay))
		})
	}
	failures := map[string]error{
		"SendAfter":    box.SendAfter(ctx, commands, time.Millisecond),
		"Tx.Send":      update(0),
		"Tx.SendAfter": update(time.Millisecond),
		"ReleaseAfter": job.ReleaseAfter(ctx, time.Millisecond),
		"Peek":         nil,
	}
	_, failures["MaxAttempts"] = limited.Take(ctx)
	_, failures["Mailboxes"] = db.Mailboxes(ctx, "")
	for _, err := range box.Peek(ctx) {
		failures["Peek"] = err
	}
	for call, err := range failures {
		if !errors.Is(err, want) || errors.Is(err, client.ErrUnknownOutcome) {
			t.Errorf("%s: got %v, want %v", call, err, want)
		}
	}

	_, err = db.Get(ctx, "canary")
	must(t, err)
	must(t, job.Ack(ctx))
	if body, err := box.TryReceive(ctx); string(body) != "second" {
		t.Errorf("the next message is %q, %v", body, err)
	}
	if body, err := box.TryReceive(ctx); !errors.Is(err, client.ErrEmpty) {
		t.Errorf("a further message: %q, %v", body, err)
	}

	mutex := db.Mutex("labeled")
	mutex.Holder = "me"
	grant, err := mutex.Lock(ctx)
	must(t, err)
	if held, err := db.Locks(ctx, "labeled"); err != nil || len(held) != 1 || held[0].Fence != grant.Fence() {
		t.Errorf("the locks are %+v, %v", held, err)
	}
	must(t, grant.Unlock(ctx))
}
