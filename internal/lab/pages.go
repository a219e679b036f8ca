package lab

import (
	"fmt"
	"math"
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/pages"
	"weensydb/machine"
	"weensydb/sim"
)

// The invariants of distributed shared memory.
const (
	noStaleRead       = "D1 no stale read"
	wordsLinearizable = "D2 each word is linearizable"
	writerOrReaders   = "D3 one writer or many readers"
	onePageOwner      = "D4 one owner"
	accessesEnd       = "D5 every access completes"
)

const betweenAccesses = 2 * time.Millisecond

// A memoryProgram is a sequence of accesses, each of which starts after the previous one has ended. Programs
// run concurrently, on different nodes. The values that they write to a word are distinct, and not 0.
type memoryProgram struct {
	start time.Duration
	steps []memoryStep
}

type memoryStep struct {
	node machine.NodeID
	pages.Access
}

func readAt(node machine.NodeID, word int) memoryStep {
	return memoryStep{node, pages.Access{Word: word}}
}

func writeAt(node machine.NodeID, word, value int) memoryStep {
	return memoryStep{node, pages.Access{Write: true, Word: word, Value: value}}
}

func writeUpdate(skipAcks bool, programs ...memoryProgram) *sim.Scenario {
	s := memoryWorld(pages.HomeNode, programs)
	s.Links = sim.Star(pages.HomeNode, s.Nodes...)
	s.New = func(id machine.NodeID) machine.Machine {
		if id == pages.HomeNode {
			return &pages.Home{SkipAcks: skipAcks}
		}
		return new(pages.Cache)
	}
	return s
}

func singleWriter(skipAcks bool, programs ...memoryProgram) *sim.Scenario {
	s := linearizableWords(memoryWorld(pages.ManagerNode, programs))
	s.New = func(id machine.NodeID) machine.Machine {
		if id == pages.ManagerNode {
			return pages.NewManager()
		}
		node := pages.NewNode(id)
		node.SkipAcks = skipAcks
		return node
	}
	s.Invariants = append(s.Invariants, sim.Invariant{Name: onePageOwner, Always: singleOwner}, sim.Invariant{Name: writerOrReaders, Always: exclusiveWriter})
	return s
}

func linearizableWords(s *sim.Scenario) *sim.Scenario {
	s.Invariants = append(s.Invariants, sim.Invariant{Name: wordsLinearizable, Always: func(w *sim.World) error {
		return checkLinearizable(valuesIn(w.History()))
	}})
	return s
}

// memoryWorld returns the nodes that the programs use, their commands, and the invariants of both protocols.
func memoryWorld(server machine.NodeID, programs []memoryProgram) *sim.Scenario {
	s := &sim.Scenario{Nodes: []machine.NodeID{pages.FirstOwner}, Calm: 50 * time.Millisecond, End: time.Second}
	var commands []sim.Command // by ID
	var last []bool            // of its program
	for _, p := range programs {
		for i, step := range p.steps {
			step.ID = len(commands)
			commands, last = append(commands, sim.Command{After: betweenAccesses, Node: step.node, Do: step.Access}), append(last, i == len(p.steps)-1)
			if s.Nodes = append(s.Nodes, step.node); i == 0 {
				s.Commands = append(s.Commands, sim.Command{After: p.start, Node: step.node, Do: step.Access})
			}
		}
	}
	slices.Sort(s.Nodes)
	s.Nodes = slices.Insert(slices.Compact(s.Nodes), 0, server)
	s.React = func(_ *sim.World, n sim.Notice) []sim.Command {
		if e, ok := n.What.(pages.Ended); ok && !last[e.ID] {
			return commands[e.ID+1 : e.ID+2]
		}
		return nil
	}
	s.Invariants = []sim.Invariant{
		{Name: noStaleRead, Always: func(w *sim.World) error { return checkFresh(valuesIn(w.History())) }},
		{Name: accessesEnd, Finally: noAccessWaits},
	}
	return s
}

func noAccessWaits(w *sim.World) error {
	for _, id := range w.Nodes() {
		var waiting *pages.Access
		for _, n := range w.History() {
			if began, ok := n.What.(pages.Began); ok && n.Node == id {
				waiting = &began.Access
			} else if n.Node == id { // the access has ended, or the node has crashed
				waiting = nil
			}
		}
		if waiting != nil {
			return finding.Errorf("%s waits forever to %v", finding.Node("node", id), waiting)
		}
	}
	return nil
}

type pageHolder interface{ Frame(page int) pages.Frame }

// nodesWhere returns the running nodes whose entry for a page has a property.
func nodesWhere(w *sim.World, page int, has func(pages.Frame) bool) (ids []machine.NodeID) {
	for _, id := range w.Nodes() {
		if node, ok := w.Core(id).(pageHolder); ok && has(node.Frame(page)) {
			ids = append(ids, id)
		}
	}
	return ids
}

// singleOwner allows no owner, because the page may be in transit.
func singleOwner(w *sim.World) error {
	for page := range pages.Pages {
		if owners := nodesWhere(w, page, func(f pages.Frame) bool { return f.Owner }); len(owners) > 1 {
			return finding.Conflict{Nodes: owners, Action: fmt.Sprint("own page ", page)}
		}
	}
	return nil
}

func exclusiveWriter(w *sim.World) error {
	for page := range pages.Pages {
		writers := nodesWhere(w, page, func(f pages.Frame) bool { return f.Right == pages.ReadWrite })
		if all := nodesWhere(w, page, func(f pages.Frame) bool { return f.Right != pages.NoAccess }); len(writers) > 0 && len(all) > 1 {
			return finding.Errorf("%s, and %s may write it",
				finding.Conflict{Nodes: all, Action: fmt.Sprint("have page ", page)}, finding.Node("node", writers[0]))
		}
	}
	return nil
}

// A wordValue summarizes the write of a value and the reads that returned it. Times are positions in the history.
type wordValue struct {
	word, value int
	written     int            // when the write ended
	firstEnd    int            // the earliest end of the write or a read
	writeBegan  int            // unknownWrite if no program has written the value
	lastBegan   int            // the latest start of the write or a read
	lastNode    machine.NodeID // of that access
}

const unknownWrite = math.MaxInt

// valuesIn returns the values of a history, with the initial 0 of each word that was read as 0.
func valuesIn(history []sim.Notice) (values []wordValue) {
	for now, n := range history {
		switch a := n.What.(type) {
		case pages.Began:
			if a.Write {
				values = append(values, wordValue{a.Word, a.Value, math.MaxInt, math.MaxInt, now, now, n.Node})
			}
		case pages.Ended:
			i := slices.IndexFunc(values, func(v wordValue) bool { return v.word == a.Word && v.value == a.Value })
			if i < 0 {
				i, values = len(values), append(values, wordValue{a.Word, a.Value, -1, -1, -1, -1, n.Node})
				if a.Value != 0 {
					values[i].writeBegan = unknownWrite
				}
			}
			v, began := &values[i], now-1
			for history[began].Node != n.Node { // a node makes one access at a time
				began--
			}
			if v.firstEnd = min(v.firstEnd, now); a.Write {
				v.written = now
			} else if began > v.lastBegan {
				v.lastBegan, v.lastNode = began, n.Node
			}
		}
	}
	return values
}

// checkFresh finds a read of a value that was overwritten before the read began.
func checkFresh(values []wordValue) error {
	for _, old := range values {
		if old.writeBegan == unknownWrite {
			return finding.Errorf("%s read %d from word %d, which no node has written",
				finding.Node("node", old.lastNode), old.value, old.word)
		}
		for _, next := range values {
			if old.word == next.word && old.written < next.writeBegan && next.written < old.lastBegan {
				return finding.Errorf("%s read %d from word %d after the write of %d had completed",
					finding.Node("node", old.lastNode), old.value, old.word, next.value)
			}
		}
	}
	return nil
}

// checkLinearizable finds two values of a word each of which must precede the other. With distinct
// values that decides linearizability (Gibbons and Korach, Testing Shared Memories, 1997), and it is
// fast enough to run after every step.
func checkLinearizable(values []wordValue) error {
	for _, a := range values {
		for _, b := range values {
			if a.word == b.word && a.value != b.value && a.firstEnd < b.lastBegan && b.firstEnd < a.lastBegan && a.lastBegan > b.lastBegan {
				return finding.Errorf("%s read %d from word %d after it had changed to %d",
					finding.Node("node", a.lastNode), a.value, a.word, b.value)
			}
		}
	}
	return nil
}
