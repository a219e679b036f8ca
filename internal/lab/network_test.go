package lab

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/lab/models/network"
	"weensydb/internal/lab/traffic"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// TestStreamArrivesIntact runs the stream with loss, duplication, reordering and corruption at once.
func TestStreamArrivesIntact(t *testing.T) {
	t.Parallel()
	w, runs := sim.NewWorld(scenarioNamed(t, "network/checksum").World), testutil.Size(200, 10_000, 100_000)
	faults, corrupt := map[sim.Verb]int{}, 0
	for i := range uint64(runs) {
		if f := w.Run(*seed + i); f != nil {
			t.Fatal(f)
		}
		if got := receivedBy(w, "server"); got != streamText {
			t.Fatalf("seed %d: the server got %q", *seed+i, got)
		}
		for _, f := range w.Script() {
			faults[f.Do]++
		}
		corrupt += noticesOf[network.Dropped](w)
	}
	t.Logf("%d runs: %v, %d corrupt packets", runs, faults, corrupt)
	if min(faults[sim.Lose], faults[sim.Repeat], faults[sim.Delay], corrupt) < runs/2 {
		t.Error("too few faults of one kind")
	}
}

func TestFixedBackOffNeverResolves(t *testing.T) {
	t.Parallel()
	for _, senders := range [][]machine.NodeID{{"a", "b"}, {"a", "b", "c"}, {"a", "b", "c", "d", "e"}} {
		for _, fixed := range []bool{true, false} {
			w := sim.NewWorld(busWorld(network.Station{FrameTime: busFrameTime, Fixed: fixed}, 1, senders...))
			for i := range uint64(testutil.Size(10, 500, 5000)) {
				w.Run(*seed + i)
				n, delivered, gaveUp := len(senders), noticesOf[network.Received](w), noticesOf[network.GaveUp](w)
				// Each attempt is a PREAMBLE and a JAM to n other stations.
				if fixed && (delivered != 0 || gaveUp != n || w.Tally().Messages != n*network.MaxAttempts*2*n) || !fixed && (delivered != n || gaveUp != 0) {
					t.Fatalf("%d senders, fixed %t, seed %d: %d delivered, %d gave up, %d messages", n, fixed, *seed+i, delivered, gaveUp, w.Tally().Messages)
				}
			}
		}
	}
}

func TestFairShare(t *testing.T) {
	t.Parallel()
	fair, additive := sim.NewWorld(scenarioNamed(t, "network/fair-share").World), sim.NewWorld(scenarioNamed(t, "network/additive-decrease").World)
	runs, caughtUp := testutil.Size(5, 60, 1000), 0
	for i := range uint64(runs) {
		fair.Run(*seed + i)
		if a, b := lastShares(fair); a+b != 100 || a < 40 || a > 60 {
			t.Fatalf("seed %d: a sent %d and b sent %d", *seed+i, a, b)
		}
		additive.Run(*seed + i)
		if a, _ := lastShares(additive); a < 80 {
			caughtUp++ // the delays allow that in about 1 run of 200
		}
	}
	if caughtUp > 2+runs/20 {
		t.Errorf("with additive decrease, b gains more than a fifth in %d of %d runs", caughtUp, runs)
	}
}

// TestSawtooth checks the shape of the congestion window: slow start, then halvings with linear growth between them.
func TestSawtooth(t *testing.T) {
	run, _ := lesson(t, scenarioNamed(t, "network/slow-start"))
	window, halvings := 1.0, 0
	for _, e := range run.Events {
		var state struct{ Cwnd float64 }
		if text, ok := e.State.(json.RawMessage); !ok || json.Unmarshal(text, &state) != nil || state.Cwnd == 0 || state.Cwnd == window {
			continue
		}
		want := window + 1
		if state.Cwnd < window {
			want = window / 2
			halvings++
		} else if halvings > 0 {
			want = window + 1/float64(int(window))
		}
		if state.Cwnd < want-0.011 || state.Cwnd > want+0.001 { // it counts in hundredths
			t.Fatalf("event %d: the window goes from %v to %v, want %v", e.Seq, window, state.Cwnd, want)
		}
		window = state.Cwnd
	}
	if halvings < 3 {
		t.Errorf("%d halvings", halvings)
	}
}

func TestNetworkCosts(t *testing.T) {
	check := func(what string, s *sim.Scenario, want int) {
		w := sim.NewWorld(s)
		if w.Replay(*seed, nil, nil); w.Tally().Messages != want {
			t.Errorf("%s: %d messages, want %d", what, w.Tally().Messages, want)
		}
	}
	for k := range 12 {
		check(fmt.Sprint("a stream of ", k), streamWorld(bulkText(k)), 2*k+7)
	}
	const packets = network.Bursts * network.BurstSize
	check("3 frames on a bus of 2", busWorld(network.Station{FrameTime: busFrameTime}, 3, "a"), 3*2)
	check("datagrams", datagramWorld(), 6)
	check("a switch", switchWorld(false), 4*2+1)
	check("a router", routerWorld(false), (2+3+3)+3) // each first frame is flooded
	check("a loop", loopWorld(false), loopTTL)
	check("NAT", natWorld(natAddr), 4*3+2)
	check("circuits", burstWorld(2, "a", "b", "c"), 2*(3+2*packets)+2)
	check("packets", burstWorld(0, "a", "b", "c"), 3*2*packets)
	check("7 segments over 3 cables", databaseWorld(), 3*(2*7+7))
}

// TestTrafficSummary compares the measured figures with those that follow from the scenarios.
func TestTrafficSummary(t *testing.T) {
	const packets = network.Bursts * network.BurstSize
	for _, c := range []struct {
		name string
		busy time.Duration
		more string
	}{
		{"fixed-backoff", 0, "; collisions take 28%"},
		{"random-backoff", 2 * busFrames * busFrameTime, "; collisions take "},
		{"circuit-switching", 2 * packets * network.PacketTime, "mean delay 5ms"}, // 2, 4, 6 and 8 ms in each burst
		{"packet-switching", 3 * packets * network.PacketTime, "packets dropped: 0"},
	} {
		run, _ := lesson(t, scenarioNamed(t, "network/"+c.name))
		end := run.Events[len(run.Events)-1].Time
		want := fmt.Sprintf("utilization: %.0f%% of %v", 100*float64(c.busy)/float64(end), end)
		if got := traffic.Summary(run); !strings.HasPrefix(got, want) || !strings.Contains(got, c.more) {
			t.Errorf("%s: %q, want %q and %q", c.name, got, want, c.more)
		}
	}
	if run, _ := Classic(3, 1).Trace(1, nil); traffic.Summary(run) != "" {
		t.Errorf("a run without a network has the summary %q", traffic.Summary(run))
	}
}

// TestExploreStream explores every order of a connection that carries two segments.
func TestExploreStream(t *testing.T) {
	t.Parallel()
	all := testutil.Size(0, 0, 1) // one fault of every kind, in the same run
	for _, c := range []struct {
		bounds   sim.Bounds
		violates string
	}{
		{sim.Bounds{Losses: 1, Timeouts: 1}, ""},
		{sim.Bounds{Repeats: 1}, ""},
		{sim.Bounds{Losses: all, Repeats: all, Timeouts: all}, ""},
		{sim.Bounds{Crashes: 1}, streamCompletes},
	} {
		r := sim.Exploration{Scenario: streamWorld(bulkText(2)), Bounds: c.bounds}.Run(t.Context())
		wantComplete(t, fmt.Sprintf("%+v", c.bounds), r, c.violates)
	}
}

// TestNetworkSurvivesAnyFault goes beyond the failure models, as clicks in the live laboratory do.
func TestNetworkSurvivesAnyFault(t *testing.T) {
	t.Parallel()
	hostile := sim.Model{Loss: 0.2, Repeat: 0.2, Delay: 30 * time.Millisecond, Crashes: 3, Deaths: 1, Pauses: 2, Cuts: 2, Clogs: 1}
	for _, p := range build(networkProtocols...) {
		for _, s := range p.Scenarios {
			world := *s.World
			world.Faults = hostile
			if world.Instance != nil {
				world = *in(hostile, databaseWorld(), "")
			}
			w := sim.NewWorld(&world)
			for i := range uint64(testutil.Size(5, 100, 2000)) {
				if f := w.Run(*seed + i); f != nil && (f.Invariant == "no panic" || f.Invariant == "an end") {
					t.Fatal(f)
				}
			}
		}
	}
}

func TestNetworkCatches(t *testing.T) {
	type step = func(machine.Machine, machine.Event) machine.Effects
	rewrites := func(old, replacement string) step {
		return func(m machine.Machine, e machine.Event) machine.Effects {
			if w, ok := e.Cmd.(network.Write); ok {
				e.Cmd = network.Write{To: w.To, Data: strings.Replace(w.Data, old, replacement, 1)}
			}
			return m.Step(e)
		}
	}
	for _, c := range []struct {
		mutant   string
		world    *sim.Scenario
		node     machine.NodeID // empty: all
		step     step
		violates string
	}{
		{"equal random numbers", busWorld(network.Station{FrameTime: busFrameTime}, 1, "a", "b"), "", func(m machine.Machine, e machine.Event) machine.Effects {
			e.Rand = 1
			return m.Step(e)
		}, datagramsArrive},
		{"no carrier sense", busWorld(network.Station{FrameTime: busFrameTime}, 1, "a", "b"), "a", ignores(func(e machine.Event) bool { return e.Msg != nil }), collisionsSeen},
		{"no retransmission", in(bestEffort, streamWorld(streamText), ""), "client", ignores(func(e machine.Event) bool { return e.Timer != "" }), streamCompletes},
		{"the server never closes", streamWorld(streamText), "server", ignores(func(e machine.Event) bool { return e.Cmd != nil }), streamCompletes},
		{"data is delivered as it arrives", in(bestEffort, streamWorld(streamText), ""), "server", func(m machine.Machine, e machine.Event) machine.Effects {
			out := m.Step(e)
			if e.Msg != nil && e.Msg.Kind == network.KindData {
				p, _ := network.Parse(e.Msg.Kind, string(e.Msg.Body))
				out.Notify = slices.DeleteFunc(out.Notify, func(n any) bool { _, ok := n.(network.Received); return ok })
				out.Notify = append(out.Notify, network.Received{From: p.From, Data: p.Data})
			}
			return out
		}, bytesIntact},
		{"one flow ignores marks", sharingWorld(false), "a", func(m machine.Machine, e machine.Event) machine.Effects {
			if e.Msg != nil {
				m.(*network.Host).SkipChecksums = true
				e.Msg = &machine.Msg{Kind: e.Msg.Kind, Body: []byte(strings.Replace(string(e.Msg.Body), "ecn echo ", "", 1))}
			}
			return m.Step(e)
		}, sharesConverge},
		{"the Table gets another value", databaseWorld(), "client", rewrites("hello", "jello"), getReturnsValue},
		{"the Table gets another key", databaseWorld(), "client", rewrites("set g", "set G"), getReturnsValue},
		{"the reply has no end", databaseWorld(), "server", rewrites("END\r\n", ""), getCompletes},
	} {
		sound := c.world.New
		c.world.New = func(id machine.NodeID) machine.Machine {
			if c.node != "" && id != c.node {
				return sound(id)
			}
			return altered{sound(id), c.step}
		}
		if r := (sim.Search{Scenario: c.world, First: 1, Runs: 100}).Run(t.Context()); r.First == nil || r.First.Invariant != c.violates {
			t.Errorf("%s: %v", c.mutant, r.First)
		}
	}
}

// TestRestartResetsStream restarts the server, which then knows nothing of the connection.
func TestRestartResetsStream(t *testing.T) {
	s := streamWorld(streamText)
	script, err := s.Parse("crash server at 4ms for 5ms")
	if err != nil {
		t.Fatal(err)
	}
	run, f := s.Trace(1, script)
	if !slices.ContainsFunc(run.Events, func(e trace.Event) bool { return e.Text == "connection reset by peer" }) || Judge(f).Outcome != Blocked {
		t.Errorf("no reset; %v", Judge(f))
	}
}
