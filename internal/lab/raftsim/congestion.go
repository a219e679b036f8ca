package raftsim

import (
	"fmt"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/machine"
)

// Congestion holds back the entries that a node sends, from a time until Config.Calm. Its other messages pass,
// because package transport has a separate connection for entries.
type Congestion struct {
	Node machine.NodeID
	From time.Duration
}

// String is the label in a trace.
func (Congestion) String() string { return "its connections for entries become congested" }

const peerBandwidth = 100 << 20 // what the other nodes measure between them, in bytes per second

// abdicates reports whether m is a forced transfer, which may leave requests unanswered.
func abdicates(m *pb.Message) bool { return m.GetType() == pb.MsgTimeoutNow && m.GetReject() }

// holdBack queues m if it needs a congested connection. As in package transport, a forced transfer discards the queue.
func (n *node) holdBack(m *pb.Message) bool {
	if abdicates(m) {
		n.held = nil
		return false
	}
	if !n.disk.congested || n.calm() || m.GetType() != pb.MsgApp && m.GetType() != pb.MsgTimeoutNow {
		return false
	}
	if len(n.held) == 0 {
		n.heldSince = n.run.world.Now()
	}
	n.held = append(n.held, m)
	return true
}

// advanceCongestion sends the queue once the congestion is over, and reports the replica's Vitals.
func (n *node) advanceCongestion() {
	if n.calm() && len(n.held) > 0 {
		n.tell("the congestion has ended")
		for _, m := range n.held {
			n.Send(m)
		}
		n.held = nil
	}
	if v := n.status.Vitals; v.Slow != "" && v.Resting != "" && n.vitals.Resting == "" {
		n.tell(fmt.Sprintf("begins a transfer, because its %s is slow", n.status.Vitals.Resting))
	}
	n.vitals = n.status.Vitals
	if _, wanted := n.replica.WantedMeasurement(); wanted {
		n.vitals.Bandwidth = peerBandwidth
	}
	if n.now >= n.reportAt { // followers exchange no other messages that could carry a report
		n.reportAt = n.now + n.run.Timeout
		for to := range n.run.names {
			if to != n.place {
				n.post(to, reportKind, packet{report: n.report()})
			}
		}
	}
}
