package live

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/lab"
	"weensydb/internal/lab/readable"
	"weensydb/sim"
	"weensydb/trace"
)

// Limits that keep a run small enough for a URL and a browser.
const (
	maxName   = 100      // bytes of a scenario's name
	maxScript = 16 << 10 // bytes
	maxFaults = 200
	maxEvents = 20_000
)

// A run is a scenario that has been replayed with a seed and a script.
type run struct {
	*lab.Run
	scenario *lab.Scenario
	seed     uint64
	script   sim.Script
	undone   sim.Script // the faults that the click which led to this run has discarded
}

// load replays the run that a query names. Without a seed or faults, it uses the defaults
// of the command lab run.
func load(ctx context.Context, query url.Values) (*run, error) {
	name := query.Get("scenario")
	scenario, err := lab.Find(name[:min(len(name), maxName)])
	if err != nil {
		return nil, err
	}
	seed := uint64(1)
	if query.Has("seed") {
		if seed, err = strconv.ParseUint(strings.TrimSpace(query.Get("seed")), 10, 64); err != nil {
			return nil, fmt.Errorf("the seed %q is not a whole number from 0 to 2^64-1", textio.Excerpt(query.Get("seed"), maxName))
		}
	}
	text := scenario.Faults
	if query.Has("faults") {
		text = query.Get("faults")
	}
	script, err := parse(scenario, text)
	if err != nil {
		return nil, err
	}
	return replay(ctx, scenario, seed, script)
}

func parse(scenario *lab.Scenario, text string) (sim.Script, error) {
	if len(text) > maxScript {
		return nil, fmt.Errorf("the fault script is longer than the limit of %d KiB", maxScript>>10)
	}
	script, err := scenario.World.Parse(text)
	if err != nil {
		return nil, err
	}
	for _, f := range script {
		if textio.Line(f.What) != f.What { // it would be pasted into a terminal with the command
			return nil, fmt.Errorf("the message kind %q contains a control character", f.What)
		}
	}
	return readable.WireScript(scenario.Protocol.Name, script), nil
}

func replay(ctx context.Context, scenario *lab.Scenario, seed uint64, script sim.Script) (*run, error) {
	if len(script) > maxFaults {
		return nil, fmt.Errorf("the script has %d faults; the limit is %d", len(script), maxFaults)
	}
	played, err := scenario.Play(ctx, seed, script, maxEvents)
	if err != nil {
		return nil, err
	}
	return &run{Run: played, scenario: scenario, seed: seed, script: script}, nil
}

// page returns the trace as the pages show it.
func (r *run) page() trace.Trace { return r.scenario.Page(r.Trace, r.Verdict) }

// firstRow returns the first row of the trace at which a fault has begun, or 0 if it never does.
func (r *run) firstRow(fault int) int {
	rows, _, ok := r.World.Onset(fault)
	switch {
	case !ok:
		return 0
	case onMessage(r.script[fault]):
		return rows // where the message is sent
	}
	return min(rows+1, len(r.Trace.Events))
}

// begun reports whether a fault has begun at a row.
func (r *run) begun(fault, row int) bool {
	first := r.firstRow(fault)
	return first > 0 && first <= row
}

// dropped returns the IDs of the messages that the script loses.
func (r *run) dropped() (ids []uint64) {
	for i, f := range r.script {
		if row := r.firstRow(i); f.Do == sim.Lose && row > 0 {
			ids = append(ids, r.Trace.Events[row-1].Message.ID)
		}
	}
	return ids
}

func onMessage(f sim.Fault) bool { return f.Do == sim.Lose || f.Do == sim.Delay || f.Do == sim.Repeat }

// sameMessage reports whether two faults happen to the same message.
func sameMessage(a, b sim.Fault) bool {
	return onMessage(a) && onMessage(b) && a.From == b.From && a.To == b.To && a.What == b.What && a.Count == b.Count
}
