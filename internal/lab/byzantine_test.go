package lab

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab/models/generals"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

func TestByzantineCosts(t *testing.T) {
	check := func(c campaign, want int) {
		w := sim.NewWorld(c.world())
		if f := w.Replay(1, nil, nil); f != nil || w.Tally().Messages != want {
			t.Errorf("%+v: %d messages, want %d; %v", c, w.Tally().Messages, want, f)
		}
	}
	check(campaign{n: 4, m: 0}, 3)
	check(campaign{n: 4, m: 1}, 9)
	check(campaign{n: 7, m: 2}, 156)
	check(campaign{n: 10, m: 3}, 3609)
	for n := 3; n <= 10; n++ {
		check(campaign{n: n, m: n - 2, signed: true}, (n-1)*(n-1))
	}
}

// TestByzantineEveryLie tries every traitor and every lie. It explores all delivery orders, except that
// most cases with four generals get a single order unless TEST_LONG is set.
func TestByzantineEveryLie(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, c := range []struct {
		campaign
		cases, violations int
	}{
		{campaign{n: 4, m: 1}, 162, 0},
		{campaign{n: 4, m: 1, signed: true}, 162, 0},
		{campaign{n: 3, m: 1, signed: true}, 34, 0},
		{campaign{n: 3, m: 1}, 34, 6}, // either lieutenant answers ATTACK with RETREAT, both or silence
	} {
		distinct, violations, states := map[string]bool{}, 0, 0
		for seed := range uint64(c.cases) {
			one := c.nthCase(seed + 1000)
			distinct[fmt.Sprint(one)] = true
			world := in(timely, one.world(), "")
			f := sim.NewWorld(world).Run(seed)
			if c.n == 3 || seed%uint64(testutil.Size(16, 5, 1)) == 0 {
				r := sim.Exploration{Scenario: world, Clocks: true}.Run(t.Context())
				if f, states = r.Failure, states+r.States; !r.Complete {
					t.Errorf("%+v: the search is incomplete", one)
				}
			}
			if f != nil {
				violations++
			}
		}
		t.Logf("%+v: %d states", c.campaign, states)
		if len(c.campaign.cases()) != c.cases || len(distinct) != c.cases || violations != c.violations {
			t.Errorf("%+v: %d cases, %d violations", c, len(distinct), violations)
		}
	}
}

// TestByzantineSignedMajorityOfTraitors: SM(m) needs no loyal majority.
func TestByzantineSignedMajorityOfTraitors(t *testing.T) {
	t.Parallel()
	for _, c := range []campaign{{n: 4, m: 2, signed: true}, {n: 5, m: 3, signed: true}} {
		s := in(timely, c.bySeed(campaign.sample), "")
		if r := (sim.Search{Scenario: s, First: *seed, Runs: testutil.Size(200, 2000, 10_000)}).Run(t.Context()); r.First != nil {
			t.Errorf("%+v: %v", c, r.First)
		}
	}
}

// TestByzantineSample: the seeds draw every pair of traitors, and lies that defeat six generals.
func TestByzantineSample(t *testing.T) {
	pairs := map[string]bool{}
	for seed := range uint64(300) {
		c := campaign{n: 7, m: 2}.sample(seed)
		pairs[fmt.Sprint(c.order, slices.Sorted(maps.Keys(c.traitors)))] = true
	}
	if len(pairs) != 2*21 {
		t.Errorf("%d combinations of an order and two traitors", len(pairs))
	}
	s := in(timely, campaign{n: 6, m: 2}.bySeed(campaign.sample), "")
	if r := (sim.Search{Scenario: s, First: 1, Runs: 100}).Run(t.Context()); r.First == nil {
		t.Error("OM(2) survives two traitors among six")
	}
}

// TestByzantineIndistinguishable: lieutenant 1 of three cannot tell which of the others is the traitor.
func TestByzantineIndistinguishable(t *testing.T) {
	view := func(traitors treason) (received []trace.Message) {
		run, _ := campaign{n: 3, m: 1, traitors: traitors}.world().Trace(1, nil)
		for _, e := range run.Events {
			if e.Kind == trace.Receive && e.Node == "1" {
				received = append(received, *e.Message)
			}
		}
		return received
	}
	a, b := view(treason{"2": {sayRetreat}}), view(treason{generals.Commander: {sayAttack, sayRetreat}})
	if len(a) != 2 || !slices.Equal(a, b) {
		t.Errorf("%v and %v", a, b)
	}
}

func TestExploreByzantine(t *testing.T) {
	t.Parallel()
	scenarios := build(byzantineGenerals)[0].Scenarios
	for i := range scenarios {
		if s := &scenarios[i]; s.World.Instance == nil {
			wantExplored(t, s, sim.Bounds{}, s.World.Expect)
		}
	}
	wantExplored(t, scenarioNamed(t, "byzantine/forgery"), sim.Bounds{Crashes: 1, Repeats: 1}, "")
	wantExplored(t, scenarioNamed(t, "byzantine/lying-lieutenant"), sim.Bounds{Losses: 1}, loyalObey)
	if !testutil.Quick() {
		wantExplored(t, scenarioNamed(t, "byzantine/fault-free"), sim.Bounds{Crashes: 1}, "")
		wantExplored(t, scenarioNamed(t, "byzantine/signed"), sim.Bounds{Crashes: 1}, "")
	}
}

// TestByzantineMalformed: a message that no loyal general would send changes nothing.
func TestByzantineMalformed(t *testing.T) {
	const wellFormed = `2 ATTACK {"path":"c:3:2"}`
	for _, text := range []string{
		wellFormed, `c ATTACK not JSON`, `c CHARGE {"path":"c"}`, `c ATTACK {}`, `2 ATTACK {"path":"c"}`, `2 ATTACK {"path":"2"}`,
		`2 ATTACK {"path":"c:3"}`, `2 ATTACK {"path":"c:2:2"}`, `2 ATTACK {"path":"c:1:2"}`, `2 ATTACK {"path":"c:9:2"}`,
		`2 ATTACK {"path":"c:c:2"}`, `2 ATTACK {"path":"c:3:4:2"}`,
	} {
		parts, general := strings.SplitN(text, " ", 3), campaign{n: 5, m: 2}.world().New("1").(*generals.Oral)
		general.Step(machine.Event{Msg: &machine.Msg{From: machine.NodeID(parts[0]), To: "1", Kind: parts[1], Body: []byte(parts[2])}})
		if (len(general.Heard) == 1) != (text == wellFormed) {
			t.Errorf("%s: heard %v", text, general.Heard)
		}
	}
}

// TestByzantineSignatures: a signature is valid only for its signer, order and path.
func TestByzantineSignatures(t *testing.T) {
	s := campaign{n: 4, m: 1, signed: true}.world()
	order := s.New(generals.Commander).Step(machine.Event{Cmd: generals.Give{Order: generals.Attack}}).Send[1]
	order.From = generals.Commander
	relay := s.New("2")
	relay.Step(machine.Event{Msg: &order})
	genuine := relay.Step(machine.Event{Cmd: generals.EndRound{Round: 1}}).Send[0]
	for change, alter := range map[string]func(*machine.Msg){
		"":                  func(*machine.Msg) {},
		"another order":     func(m *machine.Msg) { m.Kind = string(generals.Retreat) },
		"another signer":    func(m *machine.Msg) { m.From, m.Body = "3", bytes.Replace(m.Body, []byte("c:2"), []byte("c:3"), 1) },
		"no signatures":     func(m *machine.Msg) { m.Body = []byte(`{"path":"c:2"}`) },
		"short signatures":  func(m *machine.Msg) { m.Body = []byte(`{"path":"c:2","signatures":["AA==",""]}`) },
		"only the original": func(m *machine.Msg) { m.Body = bytes.Replace(order.Body, []byte(`"c"`), []byte(`"c:2"`), 1) },
	} {
		m, general := genuine, s.New("1").(*generals.Signed)
		m.From = "2"
		alter(&m)
		if general.Step(machine.Event{Msg: &m}); (len(general.Orders) == 1) != (change == "") {
			t.Errorf("%q: holds %v", change, general.Orders)
		}
	}
}

func TestByzantineCatches(t *testing.T) {
	type step = func(machine.Machine, machine.Event) machine.Effects
	// deafTo makes loyal lieutenants ignore the messages of a round.
	deafTo := func(round int) step {
		return func(m machine.Machine, e machine.Event) machine.Effects {
			var body struct{ Path string }
			_, traitor := m.(*generals.Traitor)
			if !traitor && e.Msg != nil && json.Unmarshal(e.Msg.Body, &body) == nil && strings.Count(body.Path, ":")+1 == round {
				return machine.Effects{}
			}
			return m.Step(e)
		}
	}
	mutate := func(name string, s step) *sim.Scenario {
		return withMutant(scenarioNamed(t, "byzantine/"+name).World, s)
	}
	wantCaught(t, "relayed orders count as absent", mutate("lying-lieutenant", deafTo(2)), loyalObey)
	wantCaught(t, "signed orders are not exchanged", mutate("two-signed-orders", deafTo(2)), loyalAgree)
	wantCaught(t, "SM(2) ignores its last round", mutate("signed-seven", deafTo(3)), loyalAgree)
	wantCaught(t, "a lieutenant trusts the commander", mutate("every-lie", func(m machine.Machine, e machine.Event) machine.Effects {
		out := m.Step(e)
		if g, ok := m.(*generals.Oral); ok && g.Decided != "" && g.Heard["c"] != "" {
			out.Notify = []any{generals.Decision{Order: g.Heard["c"]}}
		}
		return out
	}), loyalAgree)
	wantCaught(t, "a lieutenant waits for a silent traitor", mutate("every-lie", func(m machine.Machine, e machine.Event) machine.Effects {
		if g, ok := m.(*generals.Oral); ok && e.Cmd == (generals.EndRound{Round: 2}) && len(g.Heard) < 3 {
			return machine.Effects{}
		}
		return m.Step(e)
	}), loyalDecide)

	credulous := *scenarioNamed(t, "byzantine/forgery").World
	sound := credulous.New
	credulous.New = func(id machine.NodeID) machine.Machine {
		if id != "1" {
			return sound(id)
		}
		keys := generalKeys(id)
		keys.Verify = func(machine.NodeID, string, []byte) bool { return true }
		return generals.NewSigned(generals.Army{Lieutenants: credulous.Nodes[1:], M: 1}, id, keys)
	}
	wantCaught(t, "signatures are not verified", &credulous, loyalObey)
}
