package health

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/quota"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func withMailbox(name string, percent int, refused uint64) *counters.DB {
	return &counters.DB{
		Table:     store.Stats{FullMailboxes: refused},
		Mailboxes: &counters.Mailboxes{Fullest: lock.Mailbox{Name: name, Percent: percent}},
	}
}

func TestMailboxFull(t *testing.T) {
	var leader, follower Local
	for _, step := range []struct {
		second, percent int
		refused         uint64
		severity        string
	}{
		{0, 89, 0, ""}, {1, 90, 0, Warning}, {2, 86, 0, Warning}, {3, 84, 0, ""},
		{4, 99, 1, Critical}, {63, 97, 1, Critical}, {64, 99, 1, Warning}, // the senders have given up
		{65, 99, 2, Critical}, {66, 92, 2, Warning}, {67, 10, 2, ""}, // drained
		{68, 10, 3, Critical}, {69, 99, 3, Critical}, {70, 10, 3, ""}, // the survey was late
		{71, 60, 4, Critical}, {130, 60, 4, Critical}, {131, 60, 4, ""}, // a large message
		{132, 0, 0, ""}, {133, 99, 1, Critical}, // a new Table
	} {
		db := withMailbox("secret", step.percent, step.refused)
		expect(t, step, follower.Check(at(step.second), db, false), "")
		found := leader.Check(at(step.second), db, true)
		if step.severity == "" {
			expect(t, step, found, "")
			continue
		}
		if len(found) != 1 || found[0].Name != MailboxFull || found[0].Severity != step.severity {
			t.Fatalf("%+v: got %+v", step, found)
		}
		if c := found[0]; strings.Contains(c.Summary+c.Advice, "secret") || !strings.Contains(c.Detail, "secret") {
			t.Errorf("only the detail should name the mailbox: %+v", c)
		}
	}
	expect(t, "a new leader", follower.Check(at(134), withMailbox("", 0, 1), true), "")
	unsurveyed := &counters.DB{Table: store.Stats{FullMailboxes: 2}}
	expect(t, "without a survey", follower.Check(at(135), unsurveyed, true), MailboxFull)
}

func TestJobsFailing(t *testing.T) {
	var l Local
	db := &counters.DB{Now: 1 << 40}
	expect(t, "no failing mailbox", l.Check(at(0), db, true), "")
	db.Table.FailingSince = db.Now - maxFailingTime.Milliseconds() + 1
	expect(t, "a short failure", l.Check(at(1), db, true), "")
	db.Now++
	expect(t, "a follower", l.Check(at(2), db, false), "")
	expect(t, "a long failure", l.Check(at(3), db, true), JobsFailing)
}

// TestConditionsWithNamesFitInAReport uses names that JSON makes six times as long.
func TestConditionsWithNamesFitInAReport(t *testing.T) {
	name := strings.Repeat("<", 250)
	db := withMailbox(name, 100, 1)
	db.Table.Refused, db.Table.RefusedResults, db.Table.PreparedSince, db.Now = 1<<60, 1<<59, 1, 1<<40
	db.Table.FailingSince = 1
	db.Log = &counters.Log{Full: true, SnapshotFailed: true}
	for i := range quota.Max {
		db.Quotas = append(db.Quotas, quota.Usage{Quota: quota.Quota{Prefix: fmt.Sprint(name, i)}, Refused: 1})
	}
	db.Quotas[0].Size, db.Quotas[0].Unevictable, db.Quotas[0].Refused = 1, 1, 0
	l := Local{Member: true, Dropped: new(atomic.Uint64), overloadedUntil: at(1)}
	f := finding(l.Check(at(0), db, true))
	checkCertificate(&f, at(1), at(0), time.Hour)
	const room = 4<<10 - 800 // the rest of a report takes less
	if encoded, _ := json.Marshal(WithoutNames(f)); len(f) != 11 || len(encoded) > room {
		t.Errorf("%d conditions take %d bytes, and a peer refuses a report of more than 4 KiB", len(f), len(encoded))
	}
	named := slices.DeleteFunc(f, func(c Condition) bool { return c.Scope == allNames })
	if encoded, _ := json.Marshal(named); len(named) != 5 || len(encoded) > room {
		t.Errorf("%d conditions take %d bytes with their names", len(named), len(encoded))
	}
}

func TestMailboxTestsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a drained mailbox stays full", Test: "TestMailboxFull",
		File: "mailboxes.go", Old: "percent < s.peak-mailboxMargin", New: "!active && percent < s.peak-mailboxMargin",
	}, {
		Name: "only the bodies of messages count", Test: "TestFullMemoryIsAttributed",
		File: "local.go", Old: "messages := t.Locks.MessageMemory", New: "messages := t.Locks.MessageMemory\nif active { messages = t.Locks.MessageBytes }",
	}})
}
