package raftsim

import (
	"strings"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/machine"
)

// Details are the facts about a node that the course draws in addition to its State.
type Details struct {
	Timeout  time.Duration `json:"timeout"`  // from its last step until it campaigns; 0 for a leader
	Commands []string      `json:"commands"` // the clients' writes in each log entry, from index 1 on

	MaxTimeout time.Duration `json:"maxTimeout"`          // of a healthy node
	HeldSince  time.Duration `json:"heldSince,omitempty"` // when Congestion began to hold its entries back
}

// DetailsOf describes a node of a [Scenario].
func DetailsOf(core machine.Machine) Details {
	n := core.(*node)
	d := Details{Commands: make([]string, n.disk.visible.last()), MaxTimeout: 2 * n.run.Timeout}
	if len(n.held) > 0 {
		d.HeldSince = n.heldSince
	}
	if n.replica != nil && n.status.Leader != n.disk.id {
		d.Timeout = n.replica.ElectionDeadline() - n.now
	}
	for _, e := range n.disk.visible.entries {
		h, _, _ := group.ParseEntry(e.GetData()) // an empty entry has no records
		var writes []string
		for _, o := range n.run.history.ops {
			isInEntry := o.term == e.GetTerm() && h.First <= o.position && o.position < h.First+h.Records
			if o.wrote && isInEntry {
				writes = append(writes, o.String())
			}
		}
		d.Commands[e.GetIndex()-1] = strings.Join(writes, ", ")
	}
	return d
}
