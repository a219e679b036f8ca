//go:build integration

package compat

import (
	"strings"
	"testing"

	"weensydb/client"
	"weensydb/internal/testutil/dbtest"
)

// retriedReserve gets the message that is leased under its request ID.
const retriedReserve = `> reserve NAME 3600000 0 held
MESSAGE NAME 4 ...
held`

// TestNotesOnMessages opens the notes of format 9 in a log, in snapshots and in a backup.
func TestNotesOnMessages(t *testing.T) {
	t.Parallel()
	sinceVersion9(t, checkNotesOnMessages)
}

func checkNotesOnMessages(t *testing.T, release string) {
	check := func(addr string, mailboxes ...string) {
		for _, name := range mailboxes {
			checkTranscript(t, addr, strings.ReplaceAll(retriedReserve, "NAME", name))
			job, err := dbtest.Connect(t, client.Config{Addr: addr}).Mailbox(name).Take(t.Context())
			must(t, err)
			if string(job.Body) != "yielded" || job.Deliveries != 2 || job.Attempts != 1 {
				t.Errorf("delivery %d of %q is attempt %d", job.Deliveries, job.Body, job.Attempts)
			}
		}
	}
	check(open(t, extract(t, release, "attempts/0")).MemcacheAddr(), "saved", "logged")
	check(open(t, restore(t, fixtureFile(t, release, "attempts/backup"))).MemcacheAddr(), "saved")
	check(startMembers(t, release, "format9/0").Leader().Config.Memcache[0], "saved", "logged")
}
