package founding

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// MaxNodes is the largest number of members of a cluster.
const MaxNodes = 9

// CreateAdvice is for a node that finds no cluster, and may not found one.
const CreateAdvice = "run 'weensydb cluster create' only if this is a new cluster, not if its disks are missing"

// An Action is what a node does after a round.
type Action int

// The actions.
const (
	Wait  Action = iota // for Decision.Reason
	Store               // make the Machine's Record durable; only then report its new State
	Found               // become the member Decision.ID of the pledged cluster
	Join                // ask one of Decision.Members for admission
)

// A Decision is the result of a round.
type Decision struct {
	Action  Action
	Reason  string // what the node waits for; set with Wait and Store
	ID      uint64
	Members []Answer
}

// A Machine is the state of one process. Record.Disk equals Self.Disk, and is durable before the first round.
type Machine struct {
	Self     Node
	Settings Settings
	Record   Record

	sees uint64
}

// State returns the answer to other nodes.
func (m *Machine) State() State { return State{m.Self, m.Settings, m.sees, m.Record.Pledge.Cluster()} }

// Restart changes the settings between two rounds. The Machine then counts as another process, whose number must
// be new.
func (m *Machine) Restart(process uint64, settings Settings) {
	m.Self.Process = process
	m.Settings = settings
	m.sees = 0
}

// Recalled returns the nodes that a round must ask besides those in the list.
func (m *Machine) Recalled() []Node {
	return slices.DeleteFunc(slices.Clone(m.Record.Pledge.Nodes), func(n Node) bool { return n.Disk == m.Self.Disk })
}

// Step ends a round. listed has the answers of the addresses in the list, and recalled those of the
// nodes from Recalled, in that order.
func (m *Machine) Step(listed, recalled []Answer) Decision {
	m.sees = 0
	answers := slices.Concat(listed, recalled)
	if members := slices.DeleteFunc(slices.Clone(answers), func(a Answer) bool { return a.Cluster == 0 }); len(members) > 0 {
		return m.enter(members)
	}
	if failures := m.failures(listed, recalled); len(failures) > 0 {
		return wait("an answer from " + strings.Join(failures, "; and from "))
	}
	if m.Settings.Voters == 0 {
		return wait("a member of a cluster: the nodes in --join are empty; " + CreateAdvice)
	}
	states := m.distinct(answers)
	if obstacle := m.obstacle(states); obstacle != "" {
		return wait(obstacle)
	}
	return m.agree(states)
}

func wait(reason string) Decision { return Decision{Reason: "waiting for " + reason} }

// enter decides how the node enters an existing cluster.
func (m *Machine) enter(members []Answer) Decision {
	pledged := m.Record.Pledge.Cluster()
	if slices.ContainsFunc(members, func(a Answer) bool { return a.Cluster == pledged }) {
		return m.found()
	}
	if i := slices.IndexFunc(members, func(a Answer) bool { return a.Cluster != members[0].Cluster }); i >= 0 {
		return wait("--join to name one cluster: " + members[0].Address + " and " + members[i].Address + " belong to different ones")
	}
	return Decision{Action: Join, Members: members}
}

func (m *Machine) found() Decision {
	i := slices.IndexFunc(m.Record.Pledge.Nodes, func(n Node) bool { return n.Disk == m.Self.Disk })
	return Decision{Action: Found, ID: uint64(i + 1)}
}

// failures describes the addresses that had to answer and did not.
func (m *Machine) failures(listed, recalled []Answer) (failures []string) {
	for _, a := range listed {
		if a.Failure != "" {
			failures = append(failures, a.Address+": "+a.Failure)
		}
	}
	if len(failures) > 0 {
		return failures
	}
	answers := slices.Concat(listed, recalled)
	for i, n := range m.Recalled() {
		moved := slices.ContainsFunc(answers, func(a Answer) bool { return a.Empty != nil && a.Empty.Disk == n.Disk })
		if a := recalled[i]; a.Failure != "" && !moved {
			failures = append(failures, a.Address+", which may have founded a cluster with this node (if it is gone for good, move the directories away): "+a.Failure)
		}
	}
	return failures
}

// distinct returns the empty nodes, including this one, in order of address. A node that answers
// at several addresses counts once.
func (m *Machine) distinct(answers []Answer) []State {
	states := []State{m.State()}
	for _, a := range answers {
		if a.Empty != nil && !slices.ContainsFunc(states, func(s State) bool { return s.Process == a.Empty.Process }) {
			states = append(states, *a.Empty)
		}
	}
	slices.SortStableFunc(states, func(a, b State) int { return CompareAddresses(a.Address, b.Address) })
	return states
}

// obstacle returns why the nodes cannot form a cluster, or "".
func (m *Machine) obstacle(states []State) string {
	own := m.Settings
	for i, s := range states {
		switch copied := slices.IndexFunc(states[:i], func(other State) bool { return other.Disk == s.Disk }); {
		case s.Permit != own.Permit:
			return s.Address + " to get the same permit from 'weensydb cluster create'"
		case s.Voters == 0:
			return s.Address + " to be started with --bootstrap"
		case s.Voters != own.Voters:
			return "the same --bootstrap on all nodes: it is " + strconv.Itoa(s.Voters) + " on " + s.Address + " and " + strconv.Itoa(own.Voters) + " here"
		case s.MaxItemSize != own.MaxItemSize:
			return "the same --max-item-size on all nodes: it is " + strconv.FormatInt(s.MaxItemSize, 10) + " bytes on " + s.Address +
				" and " + strconv.FormatInt(own.MaxItemSize, 10) + " here"
		case s.Evict != own.Evict:
			return "the same --evict on all nodes: it is " + cmp.Or(s.Evict, "none") + " on " + s.Address + " and " + cmp.Or(own.Evict, "none") + " here"
		case i > 0 && s.Address == states[i-1].Address:
			return "each node to have its own address: two advertise " + s.Address
		case copied >= 0:
			return "each node to have its own directory: empty that of " + s.Address + ", which is the same as that of " + states[copied].Address + ", or a copy"
		}
	}
	switch count := strconv.Itoa(len(states)); {
	case len(states) < own.Voters:
		return strconv.Itoa(own.Voters) + " empty nodes, or a member of a cluster: --join leads to " + count + ", including this one"
	case len(states) > MaxNodes:
		return "at most " + strconv.Itoa(MaxNodes) + " nodes: --join leads to " + count
	}
	return ""
}

// agree applies rules 3 and 4.
func (m *Machine) agree(states []State) Decision {
	plan := Plan{Settings: m.Settings}
	for _, s := range states {
		plan.Nodes = append(plan.Nodes, s.Node)
	}
	m.sees = plan.Cluster()
	others := slices.DeleteFunc(states, func(s State) bool { return s.Process == m.Self.Process })
	if i := slices.IndexFunc(others, func(s State) bool { return s.Sees != m.sees }); i >= 0 {
		return wait(others[i].Address + " to reach the same " + strconv.Itoa(len(plan.Nodes)) + " nodes; if this lasts, compare its --join")
	}
	d := wait("all nodes to confirm the new cluster")
	if m.Record.Pledge.Cluster() != m.sees {
		m.Record.Pledge, d.Action = plan, Store
		return d
	}
	if slices.ContainsFunc(others, func(s State) bool { return s.Pledged != m.sees }) {
		return d
	}
	return m.found()
}

// VotersFor returns the voters of a shard with so many nodes.
func VotersFor(nodes int) int {
	if nodes >= 5 {
		return 5
	}
	return 3
}
