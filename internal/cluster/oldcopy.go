package cluster

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/storage"
)

const (
	// markInterval is how often a node renews its storage.Mark, and so the age from which every copy is outdated.
	markInterval = time.Minute

	// The low bits of a generation are the same for all marks of one process, and random.
	processBits = 16
	processMask = 1<<processBits - 1
)

// A marker notices in two ways that the node's directory may be an old copy. Either its storage.Mark is in another
// file than it was written to, or a peer remembers a later one. The latter also reveals the rollback of a volume, and
// the return to a directory from which the node had moved.
type marker struct {
	process uint64
	changed chan struct{} // holds a token when met, known or replica.Status.Copied has changed

	mu     sync.Mutex // guards the rest
	stored uint64     // the generation that is durable
	peers  map[uint64]uint64
	heard  map[uint64]bool
	known  uint64 // the highest generation of earlier processes that the directory accounts for
	exists bool   // the directory had a Mark at the start
	met    bool   // a quorum has reported to this process
	marked bool   // the last attempt to write one was for a directory that is no copy
}

func (m *marker) load(stored storage.Mark) {
	m.process, m.changed = rand.Uint64N(1<<processBits), make(chan struct{}, 1)
	m.stored, m.known, m.exists = stored.Generation, stored.Generation, stored.Generation != 0
	m.peers, m.heard = map[uint64]uint64{}, map[uint64]bool{}
	maps.Copy(m.peers, stored.Peers)
}

// hear takes a peer's report, and reports whether that remembers a later generation of this node's directory.
func (m *marker) hear(self, from uint64, s *group.Standing, voters []uint64) (outdated bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.heard[from] = true
	present := 0
	for _, id := range voters {
		if id == self || m.heard[id] {
			present++
		}
	}
	if present > len(voters)/2 && !m.met {
		m.met = true
		chans.Signal(m.changed)
	}
	m.peers[from] = max(m.peers[from], s.Generations[from])
	remembered := s.Generations[self]
	if remembered <= m.known || remembered&processMask == m.process {
		return false
	}
	m.known = remembered
	chans.Signal(m.changed)
	return m.exists
}

// generations returns the durable generation of this node, and the remembered ones of the other members.
func (m *marker) generations(self uint64, members []group.Member) map[uint64]uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[uint64]uint64{self: m.stored}
	for _, member := range members {
		if generation := m.peers[member.ID]; generation != 0 {
			all[member.ID] = generation
		}
	}
	return all
}

// nextGeneration does not advance before a quorum has reported, or an old directory could outgrow what absent peers
// remember.
func (m *marker) nextGeneration() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.met && m.stored != 0 {
		return m.stored
	}
	return (max(m.stored, m.known)>>processBits+1)<<processBits | m.process
}

func (m *marker) noteAttempt(mark storage.Mark, written bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.marked = !mark.Copied
	if written {
		m.stored = mark.Generation
	}
}

// isMarked reports false while the next start would take the directory for a copy.
func (m *marker) isMarked() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.marked
}

// keepMarked renews the mark until the node stops.
func (n *Node) keepMarked() {
	for n.life.Err() == nil {
		select {
		case <-time.After(markInterval):
		case <-n.marker.changed:
		case <-n.life.Done():
		}
		n.writeMark()
	}
}

// writeMark keeps the previous mark if it fails, as it does on a full disk.
func (n *Node) writeMark() {
	if n.storage.Err() != nil { // the directory may be another one by now
		return
	}
	mark := storage.Mark{Generation: n.marker.nextGeneration()}
	n.awaitStep() // the one that has raised the generation may be about to report a copy
	status, _ := n.view.current()
	mark.Copied = status.Copied
	mark.Peers = n.marker.generations(n.identity.Node, n.view.members().Members)
	delete(mark.Peers, n.identity.Node)
	err := n.storage.WriteMark(mark)
	if err != nil {
		n.logger.Debug("cannot renew the mark of the directory", "error", err)
	}
	n.marker.noteAttempt(mark, err == nil)
}

// standing returns the part of a report that a peer with a copied directory needs.
func (n *Node) standing(status *replica.Status) group.Standing {
	s, m := n.storage.Standing(), n.view.members()
	s.Voters = slices.Concat(m.Voters, m.Outgoing)
	s.Generations = n.marker.generations(n.identity.Node, m.Members)
	if status.Term == s.Term {
		s.LeaderTicks = status.LeaderTicks
	}
	return s
}
