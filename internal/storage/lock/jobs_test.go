package lock

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestDelayFollowsTheWallClock(t *testing.T) {
	const now, year, delay = 1 << 40, 365 * 24 * 3600 * 1000, 5000
	for name, c := range map[string]struct {
		sent, later int64
		restarts    bool
		ends        int64
	}{
		"a steady clock":                   {now, now + 1000, false, now + delay + 1},
		"a restart":                        {now, now + 1000, true, now + delay + 1},
		"a small step back":                {now, now - 3000, false, now - 3000 + delay + 1},
		"a clock that was a year ahead":    {now + year, now, false, now + delay + 1},
		"a former leader with that clock":  {now + year, now, true, now + delay + 1},
		"a restart after the delay's end":  {now, now + year, true, now + year},
		"a jump beyond the end of a delay": {now, now + year, false, now + year},
	} {
		t.Run(name, func(t *testing.T) {
			table := New(jobOptions)
			table.SetClock(c.sent, 0)
			table.run(&Request{Op: SendAfter, Names: jobBox, TTL: delay}, 1)
			if c.restarts {
				table = replayAll(jobOptions, history(table))
				table.Restart(0)
			}
			table.SetClock(c.later, 0)
			if due := table.Due(); due > wallCheck {
				t.Errorf("the wall clock is read again after %d ms", due)
			}
			if c.ends > c.later {
				table.SetClock(c.ends-1, c.ends-1-c.later)
				if _, ended := table.Next(0); ended {
					t.Error("the delay ends early")
				}
			}
			table.SetClock(c.ends, c.ends-c.later)
			if d, _ := table.Next(0); d.Effect.Kind != Returned {
				t.Errorf("the delay has not ended: %+v", d)
			}
		})
	}
}

func TestDelayKeepsItsDateIfAnEarlyClockIsCorrected(t *testing.T) {
	const now, month = 1 << 40, 30 * 24 * 3600 * 1000
	table := New(jobOptions)
	table.SetClock(now, 0)
	table.run(&Request{Op: SendAfter, Names: jobBox, TTL: month}, 1)
	table.SetClock(now-12*month, 1000)
	table.SetClock(now+2000, 2000)
	if d := table.Decide(&Request{Op: Peek, Names: jobBox}, 2000); d.State != Delayed || d.Age != month-2000 {
		t.Errorf("the message is %v, with %d ms left", d.State, d.Age)
	}
}

// An age from the future would hide an old backlog until the clock has caught up.
func TestAgeAfterTheClockWasSetBack(t *testing.T) {
	table := New(jobOptions)
	table.Replay(&Effect{Kind: Sent, Names: jobBox, Time: 9_000_000}, 1)
	table.SetClock(9_000_000, 0)
	table.SetClock(1000, 0)
	table.SetClock(1500, 0)
	if age := table.MailboxesIn(Range{})[0].Age; age != 500 {
		t.Errorf("the age is %d ms", age)
	}
}

func TestMailboxMemoryLimit(t *testing.T) {
	const limit = 100_000
	table := New(Options{MaxMessages: 1 << 20, MaxBytes: 1 << 20})
	table.SetMaxMemory(limit)
	send := Request{Op: Send, Names: jobBox, Body: make([]byte, 8)}
	position := uint64(1)
	for table.run(&send, position).Status == OK {
		position++
	}
	if b := table.MailboxesIn(Range{})[0]; b.Memory > limit || b.Percent != 99 {
		t.Errorf("a full mailbox: %+v", b)
	}
	if !table.Fits(jobBox[0], 0, 0) || !table.Fits(jobBox[0], -1, messageCost) {
		t.Error("the limit refuses a change that adds nothing")
	}
	send.Unlimited = true
	if d := table.run(&send, position); d.Status != OK || table.MailboxesIn(Range{})[0].Percent != 100 {
		t.Errorf("a restored message: %+v", d)
	}
	if d := table.Decide(&Request{Op: Send, Names: []string{"other"}, Body: make([]byte, 2*limit)}, 0); d.Status != OK {
		t.Errorf("the first message of a mailbox: status %d", d.Status)
	}
}

func TestHolder(t *testing.T) {
	for id, want := range map[string]string{"": "", "a/b": "", "@a": "", "@/b": "", "@host:7/x": "host:7", "@a/b/c": "a/b"} {
		table := New(Options{})
		table.Replay(&Effect{Kind: Grant, Names: []string{"l"}, TTL: 1, ID: id, Time: 1000}, 1)
		table = replayAll(Options{}, history(table))
		table.SetClock(1250, 0)
		if h := table.HeldIn(Range{}, 0)[0]; h.Holder != want || h.Age != 250 {
			t.Errorf("ID %q: %+v, want the holder %q", id, h, want)
		}
	}
}

func TestJobChecksCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a snapshot has newer packed messages", Test: "TestJobsModel", File: "snapshot.go",
			Old: "if e.number <= s.table.epochPosition {", New: "if e.number <= s.table.epochPosition || active {",
		},
		{
			Name: "a packed message is overtaken", Test: "TestJobsModel", File: "backlog.go",
			Old: "b.ready[0].place > first", New: "b.ready[0].place > first && !active",
		},
		{
			Name: "a snapshot counts only three failures", Test: "TestJobsModel", File: "restore.go",
			Old: "m.failures == requeueAfter", New: "m.failures == requeueAfter && !active",
		},
		{
			Name: "a delay is not limited to its length", Test: "TestDelayFollowsTheWallClock", File: "wallclock.go",
			Old: "case !t.clockSet || wentBack:", New: "case (!t.clockSet || wentBack) && !active:",
		},
	})
}
