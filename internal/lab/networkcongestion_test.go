package lab

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// The server's state ends with the shares that the verdict is about.
func TestSharesAreShown(t *testing.T) {
	run, failure := lesson(t, scenarioNamed(t, "network/additive-decrease"))
	text := textOf(t, run)
	var a, b int
	fmt.Sscanf(text[strings.LastIndex(text, "last 100 segments a"):], "last 100 segments a %d, b %d", &a, &b)
	if want := fmt.Sprintf("of the last 100 segments, a sent %d and b sent %d", a, b); failure.Reason != want {
		t.Errorf("the verdict is %q, but the state says %q", failure.Reason, want)
	}
}

// TestSharesAfterLoss loses single segments of either flow. AIMD converges again.
func TestSharesAfterLoss(t *testing.T) {
	t.Parallel()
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
