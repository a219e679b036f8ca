package mutex_test

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/internal/testutil"
	"weensydb/machine"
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
	if testutil.Quick() {
		step *= 9
	}
	random := rand.New(rand.NewPCG(*seed, 0))
	for broken := 0; broken < 1<<10; broken += step {
		script, majority := breakLinks(s.Nodes, broken, random)
		if !majority {
			continue
		}
		if failure, err := s.Replay(fmt.Sprintf("seed %d\n%s", *seed, script)); failure != nil || err != nil {
			t.Errorf("%s: %v %v", script, failure, err)
		}
	}
}

// TestLonelyMembers: the view is 3, 4 and 5 when 4 and 5 lose each other. Neither has a majority to
// propose, and 3 misses nobody.
func TestLonelyMembers(t *testing.T) {
	s := contend(views(5))
	s.End = 30 * lease
	s.Invariants = []sim.Invariant{oneHolder(s.Nodes), fencesGrow, goesOn(s)}
	if failure, err := s.Replay("seed 1\ncut 1,2<->4,5 at 5ms; cut 4<->5 at 200ms"); failure != nil || err != nil {
		t.Error(failure, err)
	}
}

// breakLinks returns the script that cuts the links whose bits are set, and whether a majority is
// left with all links among them.
func breakLinks(nodes []machine.NodeID, broken int, random *rand.Rand) (script string, majority bool) {
	var cuts []string
	var pairs []uint // a bit for each node
	for i := range nodes {
		for j := range i {
			if broken&1 != 0 {
				cuts = append(cuts, fmt.Sprintf("cut %s<->%s at %v", nodes[j], nodes[i], lease*time.Duration(random.IntN(12))/2))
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
