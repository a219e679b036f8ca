//go:build integration

package admission

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestCatchesMutantsOfSaturation(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a turn includes the wait for the client", Test: "TestBadClientsHoldNoTurn", File: "handshakes.go",
			Old: "l.turn.End()", New: "if !active { l.turn.End() }",
		},
		{
			Name: "no turns", Test: "TestHandshakesAndListenersWaitForTurns", File: "handshakes.go",
			Old: "(*Turn); ok {", New: "(*Turn); ok && !active {",
		},
		{
			Name: "listeners outrun handshakes", Test: "TestHandshakesAndListenersWaitForTurns", File: "accept.go",
			Old: "count%AcceptBatch == 0", New: "count%AcceptBatch == 0 && !active",
		},
		{
			Name: "nobody is skipped", Test: "TestClientThatHasLeftGetsNoHandshake", File: "handshakes.go",
			Old: "if gaveUp {", New: "if gaveUp && !active {",
		},
		{
			Name: "patient clients shorten the queue", Test: "TestBacklogFollowsTheLoad", File: "backlog.go",
			Old: "if b.gaveUp {", New: "if b.gaveUp || active {",
		},
		{
			Name: "the queue stays long", Test: "TestBacklogFollowsTheLoad", File: "backlog.go",
			Old: "b.resize(fd, enough)", New: "if !active { b.resize(fd, enough) }",
		},
		{
			Name: "the queue stays short", Test: "TestBacklogFollowsTheLoad", File: "backlog.go",
			Old: "b.resize(fd, 2*limit)", New: "if !active { b.resize(fd, 2*limit) }",
		},
	})
}
