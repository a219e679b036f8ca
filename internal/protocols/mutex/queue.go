package mutex

import (
	"cmp"
	"slices"
	"time"

	"weensydb/machine"
)

// queue is the state of the coordinator. It lasts for one epoch, and is never logged: the
// next coordinator rebuilds it by polling.
type queue struct {
	Entries  []entry          `json:"queue,omitempty"`   // for all locks, in the order of arrival
	Unpolled []machine.NodeID `json:"polling,omitempty"` // nodes that may hold a lock that is not in Entries

	epoch  uint64
	grants uint64
	repoll time.Duration
}

// An entry is a node's bid in the queue. Its retry is the time of the next PROBE.
type entry struct {
	Node machine.NodeID `json:"node"`
	bid
}

func (q queue) clone() queue {
	q.Entries, q.Unpolled = slices.Clone(q.Entries), slices.Clone(q.Unpolled)
	return q
}

func (q *queue) remove(which func(entry) bool) { q.Entries = slices.DeleteFunc(q.Entries, which) }

// add appends a bid unless it is already there. It returns the index of its entry.
func (q *queue) add(node machine.NodeID, b bid) int {
	if i := slices.IndexFunc(q.Entries, func(e entry) bool { return e.Node == node && e.Ticket == b.Ticket }); i >= 0 {
		return i
	}
	q.Entries = append(q.Entries, entry{node, b})
	return len(q.Entries) - 1
}

// resetQueue empties the queue when the node becomes the coordinator or ceases to be.
func (c *Coordinator) resetQueue() {
	switch {
	case !c.leads():
		c.queue = queue{}
	case c.queue.epoch != c.epoch():
		c.queue = queue{epoch: c.epoch(), Unpolled: slices.Clone(c.election.Nodes()), repoll: c.now}
	}
}

// record applies a node's message to the queue. A delayed message can add a bid that no longer
// exists. That is harmless: its node answers the REPLY with RELEASE, or the PROBE without it.
func (c *Coordinator) record(from machine.NodeID, kind string, m memo) {
	q := &c.queue
	switch {
	case !c.leads() || !slices.Contains(c.election.Nodes(), from):
	case kind == Request:
		if e := q.Entries[q.add(from, m.bid)]; e.held() { // the REPLY was lost
			c.send(from, Reply, memo{bid: e.bid})
		}
	case kind == releaseKind:
		q.remove(func(e entry) bool { return e.Node == from && e.Ticket == m.Ticket })
	default: // the answer to POLL or PROBE
		q.remove(func(e entry) bool {
			listed := slices.ContainsFunc(m.Bids, func(b bid) bool { return b.Ticket == e.Ticket })
			return e.Node == from && !listed && e.Ticket.compare(m.Last) <= 0
		})
		for _, b := range m.Bids {
			b.retry = c.retryTime()
			q.add(from, b)
		}
		if i := slices.Index(q.Unpolled, from); i >= 0 {
			q.Unpolled = slices.Delete(q.Unpolled, i, i+1)
			slices.SortStableFunc(q.Entries, func(a, b entry) int { return cmp.Compare(a.Ticket.Time, b.Ticket.Time) })
		}
	}
}

// serve forgets the nodes whose leases have lapsed, and then polls, probes and grants.
func (c *Coordinator) serve() {
	q := &c.queue
	expired := func(id machine.NodeID) bool { return c.election.Peer(id).Expired }
	q.remove(func(e entry) bool { return expired(e.Node) })
	if q.Unpolled = slices.DeleteFunc(q.Unpolled, expired); len(q.Unpolled) > 0 {
		c.poll()
		return
	}
	for i := range q.Entries {
		e := &q.Entries[i]
		taken := func(other entry) bool { return other.held() && other.Lock == e.Lock }
		switch {
		case e.held() && c.now >= e.retry:
			e.retry = c.retryTime()
			c.send(e.Node, probeKind, memo{})
		case slices.ContainsFunc(q.Entries, taken):
		case q.grants == fencesPerEpoch-1:
			c.campaign()
			return
		default:
			q.grants++
			e.Fence, e.retry = q.epoch*fencesPerEpoch+q.grants, c.retryTime()
			c.send(e.Node, Reply, memo{bid: e.bid})
		}
	}
}

func (c *Coordinator) poll() {
	if c.now < c.queue.repoll {
		return
	}
	c.queue.repoll = c.retryTime()
	for _, id := range c.queue.Unpolled {
		c.send(id, pollKind, memo{})
	}
}
