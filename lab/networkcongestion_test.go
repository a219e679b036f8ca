package lab

import (
	"fmt"
	"testing"

	"weensydb/internal/testutil"
)

// TestSharesAfterLoss loses single segments of either flow. AIMD converges again.
func TestSharesAfterLoss(t *testing.T) {
	check := func(name, fault string, want Outcome) {
		if f, err := scenarioNamed(t, "network/"+name).World.Replay("seed 1\n" + fault); err != nil || Judge(f).Outcome != want {
			t.Errorf("%s, %s: %v, %v", name, fault, Judge(f), err)
		}
	}
	for n := 170; n > 0; n -= testutil.Size(40, 5, 1) {
		check("fair-share", fmt.Sprint("lose a->link DATA ", n), Green)
		check("fair-share", fmt.Sprint("lose b->link DATA ", n), Green)
	}
	check("additive-decrease", "lose b->link DATA 5", Blocked)
}
