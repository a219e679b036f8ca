//go:build integration && unix

package compat

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// TestReleaseReadsNotesOnMessages rolls back a server that has yielded and reserved messages, and upgrades it again.
func TestReleaseReadsNotesOnMessages(t *testing.T) {
	testutil.SkipInPlainRun(t)
	released, dir := testutil.BuildRelease(t, version8), directoryFromZero(t)
	t.Parallel()
	n := startSingle(t, current, dir)
	checkTranscript(t, n.addr, `> send jobs 1
> a
SENT #1
> send jobs 1
> b
SENT #2
> reserve jobs 3600000 0 first
MESSAGE jobs 1 #1 3 1 ...
a
> reserve jobs 3600000 0 second
MESSAGE jobs 1 #2 4 1 ...
b
> yield jobs 2 4 0
RELEASED`)
	n.kill()
	snapshotted, restored := copyDirectory(t, dir), filepath.Join(t.TempDir(), "restored")
	n = startSingle(t, current, snapshotted)
	run(t, "", released, "restore", n.backUp(), restored)
	n.kill()

	const listed = "> peek jobs 0\nPEEKED jobs 1 #1 leased 1 ...\na\n> peek jobs 1\nPEEKED jobs 1 #2 ready 1 ...\nb\n"
	for _, dir := range []string{dir, snapshotted, restored} {
		old := startSingle(t, released, dir)
		checkTranscript(t, old.addr, listed+"> ack jobs 1 3\nACKED\n> purge message jobs 2\n"+wire.ErrPurgeUsage)
		old.backUp() // Its snapshot has the notes as answers.
		old.kill()

		n = startSingle(t, current, dir)
		job, err := dbtest.Connect(t, client.Config{Addr: n.addr}).Mailbox("jobs").Take(t.Context())
		if must(t, err); job.Deliveries != 2 || job.Attempts != 1 {
			t.Errorf("after the upgrade, delivery %d of %q is attempt %d", job.Deliveries, job.Body, job.Attempts)
		}
		checkTranscript(t, n.addr, "> reserve jobs 3600000 0 first\nEMPTY")
		n.kill()
	}
}

// TestAttemptsUnderAnOldLeader makes the requests of 0.7.0 through a follower whose leader runs 0.6.0.
func TestAttemptsUnderAnOldLeader(t *testing.T) {
	testutil.SkipInPlainRun(t)
	released := testutil.BuildRelease(t, version8)
	releasedClient := testutil.BuildWithRelease(t, version8, "testdata/released_client.go")
	t.Parallel()
	m := foundMixedCluster(t, released, releasedClient, 8, []int{0, 0, 0})
	ctx, follower := t.Context(), m.nodes[1]
	for i, n := range m.nodes[:2] {
		name := fmt.Sprint("jobs", i)
		box := dbtest.Connect(t, client.Config{Addr: n.memcache}).Mailbox(name)
		box.MaxAttempts = 3
		must(t, box.Send(ctx, []byte("job")))
		for attempt := 1; attempt <= 2; attempt++ {
			job, err := box.Take(ctx)
			if must(t, err); job.Attempts != attempt {
				t.Errorf("through node %d, delivery %d is attempt %d", i, attempt, job.Attempts)
			}
			checkTranscript(t, follower.memcache, fmt.Sprintf("> purge message %s %d\n%s", name, job.Number(), wire.ErrOldFormat9))
			must(t, job.Yield(ctx, 0))
		}
	}
	for _, command := range [][]string{{"purge", "mailboxes", "jobs0"}, {"move", "jobs0", "other"}} {
		o := clitest.Invoke(t, "", append(command, "--number=1", "--server", follower.memcache)...)
		if o.Code != 1 || !strings.Contains(o.Stderr, "weensydb cluster upgrade") {
			t.Errorf("%s: %+v", command[0], o)
		}
	}
	checkTranscript(t, follower.memcache, "> reserve jobs0 1000 0 id retry\n"+wire.ErrOldFormat9+
		"\n> reserve jobs0 1000 0 id 1\n"+wire.ErrOldFormat9+"\n> mailboxes jobs\nMAILBOX jobs0 1 0 3 0\nMAILBOX jobs1 1 0 3 0\nEND")

	web, url := &http.Client{Timeout: timeout}, "http://"+follower.http
	take := &api.TakeRequest{Mailbox: "jobs0", Ttl: durationpb.New(time.Hour), RequestId: "take"}
	job, err := api.NewMailboxServiceClient(web, url).Take(ctx, take)
	if must(t, err); job.Deliveries != 3 || job.Attempts != 3 {
		t.Errorf("Take returned %v", job)
	}
	must(t, errorOf(api.NewQueueServiceClient(web, url).ReleaseAfter(ctx, &api.ReleaseAfterRequest{Lease: job.Lease, Yield: true})))
	checkTranscript(t, follower.memcache, "> mailboxes jobs0\nMAILBOX jobs0 1 0 3 0\nEND")
}
