//go:build integration && unix

package compat

import (
	"path/filepath"
	"testing"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// TestReleaseReadsNotesOnMessages rolls back a server that has yielded and reserved messages, and upgrades it again.
func TestReleaseReadsNotesOnMessages(t *testing.T) {
	testutil.SoakOnly(t)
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
