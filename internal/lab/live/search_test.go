package live

import (
	"flag"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/lab"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

var everyClick = flag.Bool("every-click", false, "TestTwoClicks follows every click, which takes many minutes")

// extension is how many times as long as its scenario a run must keep its verdict.
const extension = 16

// A search follows the clicks that the page offers in a lesson.
type search struct {
	trial
	random   *rand.Rand
	breadth  int             // how many clicks to follow from a run
	seen     map[string]bool // the scripts that have been checked
	outcomes map[lab.Outcome]int
}

// TestTwoClicks checks the verdicts of the runs that one or two clicks lead to in each lesson. It follows a seeded
// sample of the clicks, or all with -every-click. With -v, it prints the numbers of runs.
func TestTwoClicks(t *testing.T) {
	testutil.Sequential(t)
	seed := testutil.Seed(t)
	for _, l := range lessonsToVary() {
		t.Run(l.ID, func(t *testing.T) {
			t.Parallel()
			s := search{newTrial(t, l.ID), rand.New(rand.NewPCG(seed, 0)), 2, map[string]bool{}, map[lab.Outcome]int{}}
			if *everyClick {
				s.breadth = math.MaxInt
			} else if l.ID == "two-proposers" { // its End is the earliest, and a quarter of its pairs need more time
				s.breadth = 6
			}
			own, err := load(t.Context(), url.Values{"scenario": {l.Scenario}})
			testutil.Must(t, err)
			s.checkVerdict(own)
			for _, first := range slices.Collect(s.follow(own, s.own)) {
				narrated := 0
				for second := range s.follow(first.run, s.checkSteps(first)) {
					if narrated++; narrated <= 4 { // narration takes longer than the run
						s.checkSteps(second)
					}
				}
			}
			t.Logf("runs: %v", s.outcomes)
		})
	}
}

// A move is a click and the run to which it leads.
type move struct {
	click
	from, run *run
	effect    int
}

// follow checks the verdicts after the clicks on a run, in random order. It yields those that lead to a new run.
func (s search) follow(from *run, shown *performance) iter.Seq[move] {
	return func(yield func(move) bool) {
		clicks := s.clicks(shown)
		s.random.Shuffle(len(clicks), func(i, j int) { clicks[i], clicks[j] = clicks[j], clicks[i] })
		for _, c := range clicks[:min(len(clicks), s.breadth)] {
			p, err := from.plan(c)
			testutil.Must(s, err)
			if s.seen[p.script.String()] {
				continue
			}
			s.seen[p.script.String()] = true
			r, effect, err := from.apply(s.Context(), c)
			if err != nil { // only a safety violation may come before the effect
				if r, _ := replay(s.Context(), from.scenario, from.seed, p.script); r == nil || r.Verdict.Outcome != lab.Red {
					s.Errorf("%q, %+v: %v", from.script, c, err)
				}
				continue
			}
			s.checkVerdict(r)
			if !yield(move{c, from, r, effect}) {
				return
			}
		}
	}
}

// growing matches the figures of a reason that grow for as long as a run is blocked.
var growing = regexp.MustCompile(`ballot \d+|blocked for \S+`)

// finalSafety names the safety invariants of the lessons that are checked only at the end of a run.
var finalSafety = []string{"G1 both attack or neither", "N5 the bytes arrive intact, once and in order"}

// checkVerdict plays a run for longer, and past its scenario's Done. A blocked run must still be blocked, and for
// the same reason. A green one must stay green. A red one must have the same violation without the final checks
// for liveness.
func (s search) checkVerdict(r *run) {
	s.outcomes[r.Verdict.Outcome]++
	factor := time.Duration(extension)
	world := r.scenario.World
	if r.Verdict.Outcome == lab.Green && (world.Done != nil || world.Instance != nil) { // such a run never falls idle
		factor = 2
	}
	longer := lab.Adapt(lab.Extend(world, factor), func(w *sim.Scenario) {
		if len(r.script) > 0 || r.Failure != nil { // the exact cost of a run without faults counts only up to Done
			w.Done = nil
		}
		w.Invariants = slices.Clone(w.Invariants)
		for i, invariant := range w.Invariants {
			if r.Verdict.Outcome == lab.Red && !slices.Contains(finalSafety, invariant.Name) {
				w.Invariants[i].Finally = nil
			}
		}
	})
	later := lab.Judge(sim.NewWorld(longer).Replay(r.seed, r.script, nil))
	if growing.ReplaceAllString(later.String(), "") != growing.ReplaceAllString(r.Verdict.String(), "") {
		s.Errorf("%q ends %v, but later %v", r.script, r.Verdict, later)
	}
}

// checkSteps checks that the variation after a click shows its effect, admits to the faults that it discards, and
// names every loss that it draws.
func (s search) checkSteps(m move) *performance {
	v, err := s.own.variation(s.lesson, m.run, m.effect)
	testutil.Must(s, err)
	if last := v.Events[len(v.Events)-1]; (last.Kind == trace.Blocked) != (m.run.Verdict.Outcome == lab.Blocked) {
		s.Errorf("%q ends %v, but its page ends with %q", m.run.script, m.run.Verdict, last)
	}
	caption := v.Steps[v.Opens].Caption
	if !strings.Contains(caption, map[string]string{"crash": " crash", "restart": " restart", "lose": " lost"}[m.do]) {
		s.Errorf("%q, %+v leads to %q", m.from.script, m.click, caption)
	}
	want := len(m.from.script)
	isReplaced := func(f sim.Fault) bool { return sameMessage(f, m.run.script[len(m.run.script)-1]) }
	if m.do == "crash" || m.do == "lose" && !slices.ContainsFunc(m.from.script, isReplaced) {
		want++
	}
	admits := strings.Contains(caption, "This undoes") || strings.Contains(v.Remark, "left out")
	if len(m.run.script) < want && !admits {
		s.Errorf("%q, %+v silently leads to %q", m.from.script, m.click, m.run.script)
	}
	for i, step := range v.Steps[1:] {
		isOwn := i+1 < len(s.own.Steps) && strings.HasPrefix(step.Caption, s.own.Steps[i+1].Caption)
		for _, e := range v.Events[step.From:step.Row] {
			isDrawnLoss := e.Kind == trace.Lose && s.isDrawnMessage(e, step)
			if isDrawnLoss && !isOwn && !strings.Contains(step.Caption, e.Message.Kind) {
				s.Errorf("%q: %q omits that %v", m.run.script, step.Caption, e)
			}
		}
	}
	return v
}

// clicks returns those that the page offers at any step and at the verdict; see clickOn in course/variation.js.
func (s search) clicks(p *performance) (all []click) {
	for _, step := range p.Steps {
		all = append(all, s.nodeClicks(p, step.Row)...)
		all = append(all, s.messageClicks(p, step)...)
	}
	return append(all, s.nodeClicks(p, p.verdictRow())...)
}

func (s search) nodeClicks(p *performance, row int) (all []click) {
	isInput := func(e trace.Event) bool {
		return slices.Contains([]trace.Kind{trace.Start, trace.Command, trace.Receive, trace.Timer}, e.Kind)
	}
	if p.isUnsafe() && !slices.ContainsFunc(p.Events[row:], isInput) {
		return nil
	}
	do := map[machine.NodeID]string{}
	for _, e := range p.Events[:row] {
		switch e.Kind {
		case trace.Start:
			do[e.Node] = "crash"
		case trace.Crash:
			do[e.Node] = "restart"
		}
	}
	for _, node := range p.Header.Nodes {
		if s.isDrawn(node) && do[node] != "" {
			all = append(all, click{do: do[node], target: string(node), row: row})
		}
	}
	return all
}

// messageClicks includes all that messagesOf in course/picture.js draws.
func (s search) messageClicks(p *performance, step moment) (all []click) {
	const mostMessages = 4
	ends, drawn := map[uint64]trace.Event{}, map[[2]machine.NodeID]int{}
	for _, e := range slices.Backward(p.Events[:step.Row]) {
		m := e.Message
		if m == nil {
			continue
		}
		if e.Kind != trace.Send {
			ends[m.ID] = e
			continue
		}
		end, hasEnded := ends[m.ID]
		isPast := hasEnded && int(end.Seq) <= step.From && !step.Keep && !s.lesson.Picture.Keep
		if isPast || !s.isDrawnMessage(e, step) {
			continue
		}
		pair := [2]machine.NodeID{min(m.From, m.To), max(m.From, m.To)}
		drawn[pair]++
		if end.Kind != trace.Lose && (drawn[pair] <= mostMessages || step.Only != "") {
			all = append(all, click{do: "lose", target: fmt.Sprint(m.ID), row: step.Row, keeps: true})
		}
	}
	return all
}

// isDrawnMessage is true for every message between two cards if the step has its own selection.
func (s search) isDrawnMessage(e trace.Event, step moment) bool {
	m := e.Message
	isHidden := step.Only == "" && (e.Idle || slices.Contains(s.lesson.Picture.Hide, m.Kind))
	return m.From != m.To && s.isDrawn(m.From) && s.isDrawn(m.To) && !isHidden
}
