//go:build integration

package simulated

import "weensydb/internal/testutil"

var jobMutants = []testutil.Mutant{
	{
		Name: "fan-out: the sends of a transaction share a number", Test: "TestJobScripts/no_faults",
		File: "../storage/store/transaction_send.go", Old: "e.Lock.Number, w.pledges = t.last, w.pledges[:last]",
		New: "e.Lock.Number, w.pledges = t.last, w.pledges[:last]; if active { e.Lock.Number = 0 }",
	},
	{
		Name: "fan-out: a follower numbers messages by their record", Test: "TestJobScripts/failover",
		File: "../storage/lock/mailbox.go", Old: "	if b.messages.get(number) != nil || b.backlog.has(number) {",
		New: "if active && t.replaying { number = position }; if b.messages.get(number) != nil || b.backlog.has(number) {",
	},
	{
		Name: "fan-out: a restore numbers messages by their record", Test: "TestArchiveOfJobs",
		File: "../archive/replay/messages.go", Old: "		e = newMessage(e, e)",
		New: "e = newMessage(e, e); if active { number = r.position }",
	},
	{
		Name: "limit: an acknowledgement makes no room", Test: "TestJobScripts/full_mailbox",
		File: "../storage/store/transaction_send.go", Old: "c.Op == lock.Fence {",
		New: "c.Op == lock.Fence || active && c.Op == lock.Ack {",
	},
	{
		Name: "limit: each send is checked by itself", Test: "TestJobScripts/full_mailbox",
		File: "../storage/store/transaction_send.go", Old: "g.bytes += int64(len(c.Body))",
		New: "if g.bytes += int64(len(c.Body)); active { g.bytes = min(g.bytes, int64(len(c.Body))) }",
	},
	{
		Name: "limit: a move needs free memory", Test: "TestJobScripts/full_memory",
		File: "../storage/store/drain.go", Old: "return w.acks > 0 &&",
		New: "return !active && w.acks > 0 &&",
	},
	{
		Name: "delay: a follower ignores it", Test: "TestJobScripts/failover",
		File: "../storage/lock/mailbox.go", Old: "	if e.Until == 0 {",
		New: "if e.Until == 0 || active && t.replaying {",
	},
	{
		Name: "delay: a snapshot omits it", Test: "TestJobScripts/rebuilt_leader",
		File: "../storage/lock/state.go", Old: "if m.state == Delayed {",
		New: "if m.state == Delayed && !active {",
	},
	{
		Name: "delay: a release resets the count", Test: "TestJobScripts/no_faults",
		File: "../storage/lock/mailbox.go", Old: "m.state, m.due, m.at = Delayed, e.Until, e.Until",
		New: "m.state, m.due, m.at = Delayed, e.Until, e.Until; if active { m.failures = 0 }",
	},
	{
		Name: "delay: a corrected clock does not shorten it", Test: "TestJobScripts/corrected_clock",
		File: "../storage/lock/wallclock.go", Old: "case !t.clockSet || wentBack:",
		New: "case !t.clockSet || wentBack && !active:",
	},
	{
		Name: "delay: a new leader does not shorten it", Test: "TestJobScripts/corrected_clock",
		File: "../storage/lock/wallclock.go", Old: "t.clockSet, t.wallSince = true, wall",
		New: "t.clockSet, t.wallSince = true, wall; if active && !wentBack { return }",
	},
	{
		Name: "attempts: the limit is off by one", Test: "TestJobScripts/no_faults",
		File: "../../client/deadletter.go", Old: "m.Attempts <= b.MaxAttempts {",
		New: "m.Attempts <= b.MaxAttempts || active && m.Attempts == b.MaxAttempts+1 {",
	},
	{
		Name: "attempts: a dead letter is only acknowledged", Test: "TestJobScripts/no_faults",
		File: "../../client/deadletter.go", Old: "	longer, cancel := prolong(ctx, farewell)",
		New: "if active { return m.Ack(ctx) }; longer, cancel := prolong(ctx, farewell)",
	},
	{
		Name: "attempts: a crash does not count", Test: "TestJobScripts/no_faults",
		File: "../storage/lock/mailbox.go", Old: "m.countFailure(); m.failures >= requeueAfter {",
		New: "func() { if !active || e.Kind == Deferred { m.countFailure() } }(); m.failures >= requeueAfter {",
	},
	{
		Name: "attempts: a snapshot omits high counts", Test: "TestJobScripts/rebuilt_leader",
		File: "../storage/lock/restore.go", Old: "if m.failures == requeueAfter {",
		New: "if m.failures == requeueAfter && !active {",
	},
	{
		Name: "attempts: a yield counts", Test: "TestDeployments",
		File: "../storage/lock/attempt.go", Old: "if r.Op == Yield && d.Status == OK {",
		New: "if r.Op == Yield && d.Status == OK && !active {",
	},
	{
		Name: "attempts: a failure does not count", Test: "TestDeployments",
		File: "../../client/messagelease.go", Old: "if delay > 0 {",
		New: "yields = yields || active; if delay > 0 {",
	},
	{
		Name: "attempts: a snapshot omits yields", Test: "TestDeployments",
		File: "../storage/lock/attempt.go", Old: "if uint32(m.attempts) < min(m.failures, maxAttempts) {",
		New: "if uint32(m.attempts) < min(m.failures, maxAttempts) && !active {",
	},
	{
		Name: "attempts: a follower forgets the ID of a lease", Test: "TestDeployments",
		File: "../storage/lock/attempt.go", Old: "case m.state == Leased && m.token == position:",
		New: "case m.state == Leased && m.token == position && !(active && t.replaying):",
	},
	{
		Name: "attempts: a retry has a new ID", Test: "TestDeployments",
		File: "../../client/reserve.go", Old: "request.Retry, tried = true, true",
		New: "request.Retry, tried = true, true; if active { request.ID = rand.Text() }",
	},
	{
		Name: "attempts: a failed call forgets its ID", Test: "TestDeployments",
		File: "../../client/reserve.go", Old: "if mayHaveLease {",
		New: "if !active && mayHaveLease {",
	},
}

// symptoms has a part of the failure by which a mutant must be caught.
var symptoms = map[string]string{
	"fan-out: the sends of a transaction share a number":   "is lost",
	"fan-out: a follower numbers messages by their record": "is lost",
	"fan-out: a restore numbers messages by their record":  "is lost",
	"limit: an acknowledgement makes no room":              "mailbox is full",
	"limit: each send is checked by itself":                "over its limit",
	"limit: a move needs free memory":                      "cannot move message",
	"delay: a follower ignores it":                         "comes early",
	"delay: a snapshot omits it":                           "comes early",
	"delay: a release resets the count":                    "has lost a delivery",
	"delay: a corrected clock does not shorten it":         "more than its length",
	"delay: a new leader does not shorten it":              "more than its length",
	"attempts: the limit is off by one":                    "more often than MaxAttempts",
	"attempts: a dead letter is only acknowledged":         "is lost",
	"attempts: a crash does not count":                     "has lost a delivery",
	"attempts: a snapshot omits high counts":               "has lost a delivery",
	"attempts: a failure does not count":                   "wrong count",
	"attempts: a yield counts":                             "wrong count",
	"attempts: a snapshot omits yields":                    "wrong count",
	"attempts: a follower forgets the ID of a lease":       "wrong count",
	"attempts: a retry has a new ID":                       "wrong count",
	"attempts: a failed call forgets its ID":               "wrong count",

	"proxy: a connection is reused with replies outstanding":  "the reply to another client",
	"proxy: an incomplete reply is passed on":                 "an incomplete reply",
	"proxy: a node ignores the lease":                         "a late write",
	"proxy: a forwarded request has no deadline":              "a late write",
	"proxy: a window has no deadline":                         "a late write",
	"proxy: a queued write has no deadline":                   "a late write",
	"proxy: the part for a shard has no deadline":             "a late write",
	"proxy: the leader ignores the deadline":                  "a late write",
	"proxy: it does not await the end of the lease":           "a late write",
	"proxy: a write with an unknown outcome is sent again":    "happened twice",
	"proxy: a get receives the error of an outage":            "reads as a miss",
	"proxy: a request overtakes a quiet write":                "reordered",
	"proxy: a request overtakes the write of a closed client": "reordered",
	"proxy: it notices late that a writer has left":           "reordered",
}
