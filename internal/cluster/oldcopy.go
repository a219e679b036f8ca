package cluster

import (
	"slices"
	"time"

	"weensydb/internal/chans"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
)

// markInterval is how often a node renews the mark of its directory. A tool such as rsync skips a file that has not
// changed, and could otherwise put back an old log beside a valid mark.
const markInterval = time.Minute

// keepMarked marks the directory as the original, from when the Replica trusts it until the node stops.
func (n *Node) keepMarked() {
	if n.unmarked.Load() {
		select {
		case <-n.trusted:
		case <-n.life.Done():
			return
		}
		n.markOriginal()
		n.unmarked.Store(false)
	}
	for running := true; running; {
		running = chans.Sleep(n.life, markInterval)
		n.markOriginal()
	}
}

// markOriginal keeps the previous mark if it fails, as it does on a full disk.
func (n *Node) markOriginal() {
	if n.storage.Err() != nil { // the directory may be another one by now
		return
	}
	if err := n.storage.MarkOriginal(); err != nil {
		n.logger.Debug("cannot mark the directory as the original", "error", err)
	}
}

// standing returns the part of a report that a peer with a copied directory needs.
func (n *Node) standing(status *replica.Status) group.Standing {
	s, m := n.storage.Standing(), n.view.members()
	s.Voters = slices.Concat(m.Voters, m.Outgoing)
	if status.Term == s.Term {
		s.LeaderTicks = status.LeaderTicks
	}
	return s
}
