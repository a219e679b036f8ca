package lab

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab/models/generals"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// wantExplored explores a scenario completely, and requires a violation of this invariant, or none.
func wantExplored(t *testing.T, s *Scenario, bounds sim.Bounds, violates string) {
	t.Helper()
	wantComplete(t, fmt.Sprintf("%s, %+v", s.Name, bounds), s.Explore(t.Context(), bounds, 0, nil), violates)
}

// wantComplete is wantExplored for the result of any exploration.
func wantComplete(t *testing.T, what string, r sim.Explored, violates string) {
	t.Helper()
	t.Logf("%s: %d states, %v", what, r.States, r.Took)
	if !r.Complete || invariantOf(r.Failure) != violates || violates == "" && r.Failure != nil {
		t.Errorf("%s: complete %v, want %q, got %v", what, r.Complete, violates, r.Failure)
	}
}

func invariantOf(f *sim.Failure) string {
	if f == nil {
		return ""
	}
	return f.Invariant
}

func scenarioNamed(t *testing.T, name string) *Scenario {
	t.Helper()
	s, err := Find(name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// eachLossPattern calls visit for every run that lost messages can produce, with the number of
// messages that were sent in it.
func eachLossPattern(s *sim.Scenario, visit func(lost sim.Script, sent int, f *sim.Failure)) {
	var extend func(lost sim.Script, from int)
	extend = func(lost sim.Script, from int) {
		run, f := s.Trace(1, lost)
		var losses sim.Script // one for each message
		counts := map[string]int{}
		for _, e := range run.Events {
			if m := e.Message; e.Kind == trace.Send {
				link := string(m.From) + m.Kind
				counts[link]++
				losses = append(losses, sim.Fault{Do: sim.Lose, From: string(m.From), To: string(m.To), What: m.Kind, Count: counts[link]})
			}
		}
		visit(lost, len(losses), f)
		for i := from; i < len(losses); i++ {
			extend(append(slices.Clip(lost), losses[i]), i+1)
		}
	}
	extend(nil, 0)
}

// TestTwoGeneralsLossPatterns: of the k+2 patterns, exactly the one that the scenario shows separates them.
func TestTwoGeneralsLossPatterns(t *testing.T) {
	t.Parallel()
	for acks := range testutil.Pick(12, 65) {
		s := scenarioNamed(t, fmt.Sprint("two-generals/acks-", acks))
		var separating []string
		patterns := 0
		eachLossPattern(s.World, func(lost sim.Script, sent int, f *sim.Failure) {
			patterns++
			if len(lost) == 0 && sent != acks+1 {
				t.Errorf("%s: %d messages", s.Name, sent)
			}
			if f != nil {
				separating = append(separating, strings.TrimSpace(lost.String()))
			}
		})
		if patterns != acks+2 || !slices.Equal(separating, []string{s.Faults}) {
			t.Errorf("%s: %d patterns, separated by %q, want %q", s.Name, patterns, separating, s.Faults)
		}
	}
}

// TestTwoGeneralsEveryRule: it does not help to attack after fewer messages. Only the two rules that
// ignore all messages are safe: always attack, and never attack.
func TestTwoGeneralsEveryRule(t *testing.T) {
	t.Parallel()
	for acks := range testutil.Pick(5, 12) {
		forAnn, forBen := (acks+1)/2, acks/2+1
		for annNeeds := range forAnn + 2 {
			for benNeeds := range forBen + 2 {
				s := allies(acks, 0)
				standard := s.New
				s.New = func(id machine.NodeID) machine.Machine {
					ally := standard(id).(*generals.Ally)
					ally.Needs = map[machine.NodeID]int{generalAnn: annNeeds, generalBen: benNeeds}[id]
					return ally
				}
				separated := false
				eachLossPattern(s, func(_ sim.Script, _ int, f *sim.Failure) { separated = separated || f != nil })
				if trivial := annNeeds+benNeeds == 0 || annNeeds > forAnn && benNeeds > forBen; separated == trivial {
					t.Errorf("%d acknowledgements, thresholds %d and %d: separated is %v", acks, annNeeds, benNeeds, separated)
				}
			}
		}
	}
}

// TestTwoGeneralsRetransmission sums the probabilities of all separating patterns, and compares them with
// the formula in the guide.
func TestTwoGeneralsRetransmission(t *testing.T) {
	t.Parallel()
	const p = 0.1
	for attempts := 1; attempts <= testutil.Pick(4, 8); attempts++ {
		var all, separated float64
		eachLossPattern(allies(1, attempts-1), func(lost sim.Script, sent int, f *sim.Failure) {
			chance := math.Pow(p, float64(len(lost))) * math.Pow(1-p, float64(sent-len(lost)))
			if all += chance; f != nil {
				separated += chance
			}
		})
		want := math.Pow(1-(1-p)*(1-p), float64(attempts)) - math.Pow(p, float64(attempts))
		if math.Abs(all-1) > 1e-9 || math.Abs(separated/want-1) > 1e-9 {
			t.Errorf("%d attempts: probability %g of %g, want %g", attempts, separated, all, want)
		}
	}
}

func TestTwoGeneralsAnyNumber(t *testing.T) {
	s := scenarioNamed(t, fmt.Sprint("two-generals/acks-", maxAcks))
	if _, f := lesson(t, s); invariantOf(f) != bothOrNeither {
		t.Errorf("%s: %v", s.Name, f)
	}
	for _, count := range []string{"", "-1", "x", "501", "99999999999999999999"} {
		if _, err := Find("two-generals/acks-" + count); err == nil || !strings.Contains(err.Error(), "from 0 to 500") {
			t.Errorf("%q: %v", count, err)
		}
	}
}

func TestExploreTwoGenerals(t *testing.T) {
	wantExplored(t, scenarioNamed(t, "two-generals/fault-free"), sim.Bounds{Repeats: 2}, "")
	wantExplored(t, scenarioNamed(t, "two-generals/acks-25"), sim.Bounds{Losses: 1}, bothOrNeither)
	wantExplored(t, scenarioNamed(t, "two-generals/retransmit"), sim.Bounds{Losses: 3, Timeouts: 3, Repeats: 1}, "")
	wantExplored(t, scenarioNamed(t, "two-generals/retransmit-fails"), sim.Bounds{Losses: 4, Timeouts: 3}, bothOrNeither)
}

// withMutant returns a copy of a world in which step replaces the Step of every node.
func withMutant(s *sim.Scenario, step func(machine.Machine, machine.Event) machine.Effects) *sim.Scenario {
	mutant := *s
	mutant.New = func(id machine.NodeID) machine.Machine { return altered{s.New(id), step} }
	if s.Instance != nil {
		mutant.Instance = func(w *sim.World, seed uint64) (*sim.Scenario, func()) {
			run, release := s.Instance(w, seed)
			return withMutant(run, step), release
		}
	}
	return &mutant
}

// ignores returns a step that drops some events.
func ignores(ignored func(machine.Event) bool) func(machine.Machine, machine.Event) machine.Effects {
	return func(m machine.Machine, e machine.Event) machine.Effects {
		if ignored(e) {
			return machine.Effects{}
		}
		return m.Step(e)
	}
}

func wantCaught(t *testing.T, mutant string, s *sim.Scenario, violates string) {
	t.Helper()
	if r := (sim.Search{Scenario: s, First: 1, Runs: 5000}).Run(t.Context()); invariantOf(r.First) != violates {
		t.Errorf("%s: want %q, got %v", mutant, violates, r.First)
	}
}

func TestTwoGeneralsCatches(t *testing.T) {
	s := scenarioNamed(t, "two-generals/retransmit").World
	wantCaught(t, "duplicates are not acknowledged", withMutant(s, func(m machine.Machine, e machine.Event) machine.Effects {
		if e.Msg != nil && m.(*generals.Ally).Received > 0 {
			return machine.Effects{}
		}
		return m.Step(e)
	}), bothOrNeither)
	wantCaught(t, "both always retreat", withMutant(s, func(m machine.Machine, e machine.Event) machine.Effects {
		m.(*generals.Ally).Needs = math.MaxInt
		return m.Step(e)
	}), attackHappens)
}
