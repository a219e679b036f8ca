package course

import (
	"fmt"
	"slices"

	"weensydb/internal/lab/finding"
	"weensydb/machine"
)

// A Tolerance says which faults the protocol of a lesson is meant to survive. The zero value tolerates none.
type Tolerance struct {
	Loss     bool // messages may be lost, also in a partition that heals
	Restarts bool // a node that has restarted no longer counts as failed

	// Failures is how many nodes may crash or be traitors: "any", a "minority", less than a "third", or by default none.
	Failures string
	Clients  []machine.NodeID // they may fail in any number, and are not counted among the nodes
}

// Faults are those that have happened in a run.
type Faults struct {
	Nodes    []machine.NodeID // all, including the healthy ones
	Traitors []machine.NodeID
	Crashed  []machine.NodeID // at any time
	Down     []machine.NodeID // at the end
	Loss     bool
}

// Excess says how the faults exceed the tolerance, as a part of a sentence. It returns "" if they do not.
func (t Tolerance) Excess(f Faults, name finding.Namer) string {
	crashed := f.Crashed
	if t.Restarts {
		crashed = f.Down
	}
	var failures []string
	for _, node := range f.Nodes {
		switch {
		case slices.Contains(t.Clients, node):
		case slices.Contains(f.Traitors, node):
			failures = append(failures, name(node)+" is a traitor")
		case slices.Contains(crashed, node):
			failures = append(failures, name(node)+" has crashed")
		}
	}
	limit, rule := t.limit(len(f.Nodes) - len(t.Clients))
	switch {
	case len(failures) > limit:
		return finding.Enumerate(failures) + ", but " + rule
	case f.Loss && !t.Loss:
		return "a message is lost, but success is certain only if all arrive"
	}
	return ""
}

// limit returns how many of n nodes may fail, and the rule that says so.
func (t Tolerance) limit(n int) (limit int, rule string) {
	switch {
	case t.Failures == "any":
		return n, ""
	case t.Failures == "minority":
		return (n - 1) / 2, fmt.Sprintf("progress needs a majority, %d of %d", n/2+1, n)
	case t.Failures == "third":
		return (n - 1) / 3, fmt.Sprintf("fewer than a third of the %d may be faulty", n)
	case t.Restarts:
		return 0, "progress is certain only if every crashed node restarts"
	}
	return 0, "success is certain only if no node fails"
}
