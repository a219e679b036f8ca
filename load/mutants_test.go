package load

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestMutants(t *testing.T) {
	testutil.SkipInPlainRun(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "the end of a run leaves a batch empty", Test: "TestEndLosesNoConnection", File: "worker.go",
		Old: "w.ask(c, w.nextDue())\n\tfor n",
		New: "if !active || w.hasDue() { w.ask(c, w.nextDue()) }\n\tfor n",
	}})
}
