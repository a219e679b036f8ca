package lab

import (
	"slices"
	"strings"
	"testing"

	"weensydb/machine"
	"weensydb/sim"
)

// TestLinks compares the links of each scenario with the messages of its lesson.
func TestLinks(t *testing.T) {
	each(t, func(t *testing.T, s *Scenario) {
		links, nodes := s.World.Links, s.World.Nodes
		if links == nil && !strings.HasPrefix(s.Name, "network/") {
			return
		}
		run, _ := lesson(t, s)
		used := map[sim.Link]bool{}
		for _, e := range run.Events {
			if m := e.Message; m != nil && m.From != m.To {
				used[sim.Link{m.From, m.To}] = true
				if links != nil && !slices.Contains(links, sim.Link{m.From, m.To}) {
					t.Fatalf("event %d: there is no link from %s to %s", e.Seq, m.From, m.To)
				}
			}
		}
		for _, a := range nodes {
			for _, b := range nodes {
				if links == nil && a != b && !used[sim.Link{a, b}] && !used[sim.Link{b, a}] {
					t.Fatalf("%s and %s exchange no message, but the scenario declares no Links", a, b)
				}
			}
		}
	})
}

func TestFaultyNodesAreMarked(t *testing.T) {
	for name, want := range map[string][]machine.NodeID{
		"pbft/fault-free": nil, "pbft/lying-primary": {"1"}, "pbft/two-silent": {"3", "4"},
		"byzantine/fault-free": nil, "byzantine/collusion": {"c", "3"}, "byzantine/seven-generals": {"1", "5"}, // drawn by the seed
	} {
		run := namedLesson(t, name)
		if !slices.Equal(run.Faulty, want) {
			t.Fatalf("%s: the faulty nodes are %v, want %v", name, run.Faulty, want)
		}
		text := textOf(t, run)
		for _, id := range run.Nodes {
			if marked := strings.Contains(text, " "+string(id)+"* "); marked != slices.Contains(want, id) {
				t.Errorf("%s: node %s is marked in the text: %t", name, id, marked)
			}
		}
	}
}
