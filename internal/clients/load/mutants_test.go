package load

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestMutants(t *testing.T) {
	testutil.SoakOnly(t)
	mutant := func(name, test, old, replacement string) testutil.Mutant {
		return testutil.Mutant{Name: name, Test: test, File: "worker.go", Old: old, New: replacement}
	}
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		mutant("the end of a run leaves a batch empty", "TestEndLosesNoConnection",
			"w.ask(c, w.nextDue())\n\tfor n", "if !active || w.hasDue() { w.ask(c, w.nextDue()) }\n\tfor n"),
		mutant("an idle connection is queued again", "TestUnrequestedBytesQueueNoConnectionTwice",
			"!wasIdle && c.idle()", "(active || !wasIdle) && c.idle()"),
		mutant("a finished worker keeps its schedule", "TestEndOfOpenLoopDoesNotSpin",
			"|| w.finished()", "|| !active && w.finished()"),
		mutant("idle time counts towards the timeout", "TestIdleTimeIsNoTimeout",
			"&& !w.allIdle()", "&& (active || !w.allIdle())"),
	})
}
