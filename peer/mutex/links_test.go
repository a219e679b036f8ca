package mutex_test

import (
	"fmt"
	"math/bits"
	"strings"
	"testing"

	"weensydb/machine"
	"weensydb/peer/mutex"
	"weensydb/sim"
)

// TestBrokenLinks breaks links between five nodes for good, in every way that leaves three who
// hear each other. Views must come to rest, or nobody would enter: each that leaves somebody out
// is closed for a lease.
func TestBrokenLinks(t *testing.T) {
	s := contend(views(5))
	s.End = 30 * lease
	s.Invariants = []sim.Invariant{oneHolder(s.Nodes), fencesGrow, goesOn(s)}
	step := max(1, 5500 / *runs) // all of them with -runs=5000
	if testing.Short() {
		step *= 9
	}
	for broken := 0; broken < 1<<10; broken += step {
		script, majority := breakLinks(s.Nodes, broken)
		if !majority {
			continue
		}
		if failure, err := s.Replay(fmt.Sprintf("seed %d\n%s", *seed, script)); failure != nil || err != nil {
			t.Errorf("%s: %v %v", script, failure, err)
		}
	}
}

// breakLinks returns the script that cuts the links whose bits are set, and whether a majority is
// left with all links among them.
func breakLinks(nodes []machine.NodeID, broken int) (script string, majority bool) {
	var cuts []string
	var pairs []uint // a bit for each node
	for i := range nodes {
		for j := range i {
			if broken&1 != 0 {
				cuts = append(cuts, fmt.Sprintf("cut %s<->%s at 5ms", nodes[j], nodes[i]))
				pairs = append(pairs, 1<<i|1<<j)
			}
			broken >>= 1
		}
	}
	for group := range uint(1 << len(nodes)) {
		whole := bits.OnesCount(group) > len(nodes)/2
		for _, pair := range pairs {
			whole = whole && group&pair != pair
		}
		majority = majority || whole
	}
	return strings.Join(cuts, "; "), majority
}

// goesOn wants a majority to have entered shortly before the end.
func goesOn(s *sim.Scenario) sim.Invariant {
	return sim.Invariant{Name: "M4 a majority enters in the end", Finally: func(w *sim.World) error {
		entered := map[machine.NodeID]bool{}
		for _, n := range w.History() {
			if _, ok := n.What.(mutex.Granted); ok && n.Time > s.End-10*lease {
				entered[n.Node] = true
			}
		}
		if len(entered) <= len(s.Nodes)/2 {
			return fmt.Errorf("only %d have", len(entered))
		}
		return nil
	}}
}
