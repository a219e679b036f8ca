package exercise

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/sim"
	"weensydb/trace"
)

const (
	outageStage = "an outage of five seconds"
	outage      = 5 * time.Second

	outageCost   = 20 // a run with an outage counts as this many of the runs of its stage
	outageLimits = 30 // and multiplies maxSteps and maxNotices by this
	outageRounds = 4  // of messages, before each of which an outage can begin
	outageCases  = outageRounds * len(outages)
)

var outages = [...]sim.Script{ // At is relative to the start of the outage
	{{Do: sim.Cut, From: "1", To: "2,3", Both: true}},
	{{Do: sim.Crash, From: "1"}},
	{{Do: sim.Cut, From: "1", To: "2,3"}},
	{{Do: sim.Crash, From: "2"}, {Do: sim.Crash, From: "3"}},
	{{Do: sim.Cut, From: "2", To: "1,3", Both: true}},
	{{Do: sim.Crash, From: "3"}},
	{{Do: sim.Crash, From: "1", What: "persist"}},
	{{Do: sim.Cut, From: "1", To: "2,3", Both: true}, {Do: sim.Crash, From: "2", At: longestTimeout, For: ms}},
	{{Do: sim.Cut, From: "2", To: "1,3", Both: true}, {Do: sim.Crash, From: "2", At: longestTimeout, For: ms}},
}

// withOutage adds one long fault to a run, which exposes a solution that gives up, forgets or
// guesses after some time. The stage has few runs, so r.outageCase enumerates the cases.
func withOutage(setUp func(*run, *rand.Rand)) func(*run, *rand.Rand) {
	return func(r *run, random *rand.Rand) {
		setUp(r, random)
		d := newDirector(r)
		round := 1 + r.outageCase%outageRounds
		for range round {
			before := len(d.sent)
			d.advanceUntil(d.now+longestTimeout, nothing, func() bool { return len(d.sent) > before })
		}
		for _, f := range outages[r.outageCase/outageRounds%len(outages)] {
			f.At, f.For = f.At+max(0, d.now-latency/2), cmp.Or(f.For, outage)
			f.Count = round // for a crash after a record
			r.script = append(r.script, f)
		}
		r.End, r.Done = 2*time.Minute, r.hasHadTimeToRecover
	}
}

// hasHadTimeToRecover ends a run with an outage early. Only exponential back-off, which takes few
// steps, needs all the time until End.
func (r *run) hasHadTimeToRecover(w *sim.World) bool {
	if w.Now() > 3*outage+time.Second && w.Tally().Steps > maxSteps {
		return true
	}
	isPending := func(i sim.Invariant) bool { return i.Finally != nil && i.Finally(w) != nil }
	return w.Now() > outage+time.Second && !slices.ContainsFunc(r.Invariants, isPending)
}

// hideRetries marks the events as idle that are far from the first and the last of their kind.
func hideRetries(events []trace.Event) {
	const context = 8 // events
	byKind := map[string][]int{}
	for i, e := range events {
		kind := string(e.Node) + string(e.Kind)
		if m := e.Message; m != nil {
			kind += string(m.From+m.To) + m.Kind
		} else if e.Kind != trace.Persist {
			kind += e.Text
		}
		byKind[kind] = append(byKind[kind], i)
		events[i].Idle = true
	}
	shown := map[uint64]bool{} // messages
	for _, all := range byKind {
		for _, center := range []int{all[0], all[len(all)-1]} {
			for i := max(0, center-context); i < min(center+context, len(events)); i++ {
				events[i].Idle = false
				if m := events[i].Message; m != nil {
					shown[m.ID] = true
				}
			}
		}
	}
	for i, e := range events {
		if e.Message != nil {
			events[i].Idle = !shown[e.Message.ID]
		}
	}
}
