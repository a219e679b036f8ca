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
	Nodes     []machine.NodeID // all, including the healthy ones
	Traitors  []machine.NodeID
	Crashed   []machine.NodeID // at any time
	Down      []machine.NodeID // at the end
	Loss      bool
	Partition bool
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
	case f.Partition && !t.Loss:
		return "the network is partitioned, but the protocol tolerates no partition"
	case f.Loss && !t.Loss:
		return "a message is lost, but the protocol tolerates no loss"
	}
	return ""
}

// limit returns how many of n nodes may fail, and the rule that says so.
func (t Tolerance) limit(n int) (limit int, rule string) {
	switch {
	case t.Failures == "any":
		return n, ""
	case t.Failures == "minority":
		return (n - 1) / 2, fmt.Sprintf("the protocol needs a majority, %d of %d", n/2+1, n)
	case t.Failures == "third":
		limit = (n - 1) / 3
		return limit, fmt.Sprintf("the protocol needs %d of %d nodes to be running and honest", n-limit, n)
	case t.Restarts:
		return 0, "the protocol tolerates a crash only if the node restarts"
	}
	return 0, "the protocol has no crash recovery"
}
