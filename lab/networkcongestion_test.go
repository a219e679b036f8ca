package lab

import (
	"fmt"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// TestSharesAfterLoss loses single segments of either flow. AIMD converges again.
func TestSharesAfterLoss(t *testing.T) {
	check := func(name, fault string, want Outcome) {
		world := scenarioNamed(t, "network/"+name).World
		script, err := world.Parse(fault)
		if err != nil {
			t.Fatal(err)
		}
		if got := Judge(sim.NewWorld(world).Replay(1, script, nil)); got.Outcome != want {
			t.Errorf("%s, %s: %v", name, fault, got)
		}
	}
	for n := 170; n > 0; n -= testutil.Size(40, 5, 1) {
		check("fair-share", fmt.Sprint("lose a->link DATA ", n), Green)
		check("fair-share", fmt.Sprint("lose b->link DATA ", n), Green)
	}
	check("additive-decrease", "lose b->link DATA 5", Blocked)
}
