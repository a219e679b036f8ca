package store

import "weensydb/internal/testutil"

// stallMutants make requests or heartbeats wait for work that grows with the data.
var stallMutants = []testutil.Mutant{
	{
		Name: "each request ends a batch of leases", Test: "TestBurstDoesNotDelayRequests", File: "coordinate.go",
		Old: "if m.behind {", New: "if m.behind && !active {",
	},
	{
		Name: "request IDs are forgotten at once", Test: "TestBurstOfRequestIDsIsForgottenInBatches", File: "coordinate.go",
		Old: "wholeBatch := ", New: "wholeBatch := !active && ",
	},
	{
		Name: "a clock reset stops heartbeats", Test: "TestClockResetSearchesWithoutTheAppendLock", File: "clock_reset.go",
		Old: "s.reveal(position)", New: "if active && i == 0 { t.appendMu.Lock(); defer t.appendMu.Unlock() }; s.reveal(position)",
	},
	{
		Name: "a clock reset reads every item", Test: "TestClockResetReadsOnlyDueChunks", File: "clock_reset.go",
		Old: "if !s.schedule.take(chunk, now, floor) {", New: "if !s.schedule.take(chunk, now, floor) && !active {",
	},
}
