package pages

import (
	"slices"

	"weensydb/machine"
)

// ManagerNode is where the Manager runs. FirstOwner starts with write access to every page.
const ManagerNode, FirstOwner machine.NodeID = "manager", "1"

// Manager forwards each request to the last node that asked to write the page. That node owns the
// page, or will. The link to it must keep the order of the requests.
type Manager struct {
	Owners [Pages]machine.NodeID `json:"owners"`
}

// NewManager returns the manager at the start.
func NewManager() *Manager {
	m := new(Manager)
	for page := range m.Owners {
		m.Owners[page] = FirstOwner
	}
	return m
}

// Step implements machine.Machine.
func (m *Manager) Step(e machine.Event) (out machine.Effects) {
	if kind, r := receive(e); kind == "READ" || kind == "WRITE" {
		send(&out, m.Owners[r.Page], kind, body{Page: r.Page, For: e.Msg.From})
		if kind == "WRITE" {
			m.Owners[r.Page] = e.Msg.From
		}
	}
	return out
}

// State implements machine.Machine.
func (m *Manager) State() any { return *m }

// Clone implements machine.Machine.
func (m *Manager) Clone() machine.Machine { return new(*m) }

// Right is what a node may do with a page without a fault.
type Right string

// The rights.
const (
	NoAccess  Right = "none"
	ReadOnly  Right = "read"
	ReadWrite Right = "write"
)

// Frame is a node's page table entry with the page.
type Frame struct {
	Right  Right     `json:"access"`
	Words  Content   `json:"words"`
	Owner  bool      `json:"owner,omitempty"`
	Copies nodeSet   `json:"copies,omitempty"` // at the owner: the other nodes with a copy
	Queue  []request `json:"queue,omitempty"`  // requests that arrived during a fault on this page
}

// Node is a node under write-invalidate.
type Node struct {
	SkipAcks bool // the bug that dsm/invalidate-no-acks shows: it writes before the copies are gone
	Frames   table[Frame]

	id      machine.NodeID
	faulted bool
	pending Access
}

// NewNode returns a node at the start.
func NewNode(id machine.NodeID) *Node {
	n := &Node{id: id}
	for page := range n.Frames {
		n.Frames[page] = Frame{Right: NoAccess}
		if id == FirstOwner {
			n.Frames[page] = Frame{Right: ReadWrite, Owner: true}
		}
	}
	return n
}

// Frame returns the entry for a page.
func (n *Node) Frame(page int) Frame { return n.Frames[page] }

// Step implements machine.Machine.
func (n *Node) Step(e machine.Event) (out machine.Effects) {
	if a, ok := e.Cmd.(Access); ok {
		n.begin(&out, a)
	}
	kind, m := receive(e)
	f, waiting := &n.Frames[m.Page], n.faulted && n.pending.page() == m.Page
	switch kind {
	case "READ", "WRITE", "INVALIDATE":
		// A writer finishes before it passes the page on. A reader that is invalidated waits for the
		// PAGE that was overtaken. A writer must give up its copy at once, or two writers would deadlock.
		if waiting && (kind != "INVALIDATE" || !n.pending.Write) {
			f.Queue = append(slices.Clip(f.Queue), request{kind, m})
		} else {
			f.serve(&out, request{kind, m})
		}
	case "PAGE":
		if waiting {
			n.install(&out, f, m)
		}
	case "ACK":
		if waiting && f.Owner && slices.Contains(f.Copies, e.Msg.From) {
			if f.Copies = f.Copies.without(e.Msg.From); len(f.Copies) == 0 {
				n.complete(&out, f)
			}
		}
	}
	return out
}

// begin starts an access. It is local if the node has the right to make it, and otherwise a page
// fault, which fetches the page or invalidates the other copies.
func (n *Node) begin(out *machine.Effects, a Access) {
	f := &n.Frames[a.page()]
	n.pending, n.faulted = a, f.Right == NoAccess || a.Write && f.Right == ReadOnly
	out.Notify = append(out.Notify, Began{a, n.faulted})
	switch {
	case !n.faulted:
		n.complete(out, f)
	case f.Owner:
		n.invalidate(out, f)
	case a.Write:
		send(out, ManagerNode, "WRITE", body{Page: a.page()})
	default:
		send(out, ManagerNode, "READ", body{Page: a.page()})
	}
}

// install takes the page that a fault has asked for. A writer also becomes its owner.
func (n *Node) install(out *machine.Effects, f *Frame, page body) {
	f.Words, f.Right = page.Words, ReadOnly
	if !n.pending.Write {
		n.complete(out, f)
		return
	}
	f.Owner, f.Copies = true, nodeSet(page.Copies).without(n.id)
	n.invalidate(out, f)
}

func (n *Node) invalidate(out *machine.Effects, f *Frame) {
	for _, id := range f.Copies {
		send(out, id, "INVALIDATE", body{Page: n.pending.page(), For: n.id})
	}
	if len(f.Copies) == 0 || n.SkipAcks {
		n.complete(out, f)
	}
}

// complete performs the pending access, and serves the requests that waited for it.
func (n *Node) complete(out *machine.Effects, f *Frame) {
	if a := n.pending; a.Write {
		f.Right, f.Copies = ReadWrite, nil
		f.Words[a.Word%PageWords] = a.Value
	}
	finish(out, n.pending, f.Words)
	n.pending, n.faulted = Access{}, false
	for _, r := range f.Queue {
		f.serve(out, r)
	}
	f.Queue = nil
}

// serve handles another node's page fault. A reader gets a copy, and a writer gets the page
// itself.
func (f *Frame) serve(out *machine.Effects, r request) {
	switch {
	case r.Kind == "INVALIDATE":
		f.Right, f.Words = NoAccess, Content{}
		send(out, r.For, "ACK", body{Page: r.Page})
	case !f.Owner: // only after a fault outside the failure model
	case r.Kind == "READ":
		f.Right, f.Copies = ReadOnly, f.Copies.with(r.For)
		send(out, r.For, "PAGE", body{Page: r.Page, Words: f.Words})
	default:
		send(out, r.For, "PAGE", body{Page: r.Page, Words: f.Words, Copies: f.Copies})
		*f = Frame{Right: NoAccess}
	}
}

// State implements machine.Machine.
func (n *Node) State() any { return n.Frames }

// Clone implements machine.Machine.
func (n *Node) Clone() machine.Machine { return new(*n) }
