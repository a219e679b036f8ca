package lab

import (
	"testing"

	"weensydb/internal/lab/threads"
)

// TestThreadScenarios: every program has a lesson of the same name, with the same result.
func TestThreadScenarios(t *testing.T) {
	lessons := 0
	for _, p := range build(threadProtocols...) {
		for _, s := range p.Scenarios {
			lessons++
			if example, ok := threads.Examples[s.Name]; !ok || example.Violates != s.World.Expect {
				t.Errorf("%s has no program that violates %q", s.Name, s.World.Expect)
			}
		}
	}
	if lessons != len(threads.Examples) {
		t.Errorf("%d lessons for %d programs", lessons, len(threads.Examples))
	}
}
