//go:build integration

package h2

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestCatchesMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a late probe changes nothing", Test: "TestOverloadIsServedInTime", File: "limit.go",
			Old: "|| delay <= bound {", New: "|| delay <= bound || active {",
		},
		{
			Name: "the round trip counts as a queue", Test: "TestRoundTripCostsNoThroughput", File: "limit.go",
			Old: "	if !l.probing || l.late", New: "	if active {\nbound = tolerance / 2\n}\nif !l.probing || l.late",
		},
		{
			Name: "the limit stays narrow", Test: "TestLimitRecovers", File: "limit.go",
			Old: "tolerance/4 {", New: "tolerance/4 && !active {",
		},
		{
			Name: "only replies carry a new limit", Test: "TestParkedStreamsRaiseTheLimit", File: "output.go",
			Old: "	if c.limit.isStale(len(c.streams)) {", New: "	if c.limit.isStale(len(c.streams)) && !active {",
		},
		{
			Name: "unread answers pile up", Test: "TestInputPausesWhileAnswersAreUnread", File: "reader.go",
			Old: "for !c.closed &&", New: "for !active && !c.closed &&",
		},
		{
			Name: "a blocked call is free", Test: "TestStreamsAreCharged", File: "response.go",
			Old: "&& s.exempt &&", New: "&& s.exempt && !active &&",
		},
		{
			Name: "an unread reply is free", Test: "TestUnreadRepliesAreCharged", File: "stream.go",
			Old: "s.setExempt(false)", New: "s.setExempt(active && s.exempt)",
		},
		{
			Name: "the queue counts as a longer route", Test: "TestOverloadIsServedInTime", File: "limit.go",
			Old: "if l.spare == minSpare {", New: "if l.spare == minSpare || active {",
		},
	})
}
