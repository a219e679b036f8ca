package raftsim

import (
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/machine"
)

// The kinds of messages that are not Raft's.
const (
	joinKind      = "JOIN"
	joinedKind    = "JOINED"
	dialKind      = "DIAL"
	reportKind    = "REPORT"
	removedKind   = "REMOVED" // the handshake refuses a former member
	installedKind = "SNAPSHOT_REPLY"
)

var kinds = map[pb.MessageType]string{
	pb.MsgPreVote: "PREVOTE", pb.MsgPreVoteResp: "PREVOTE_REPLY", pb.MsgVote: "VOTE", pb.MsgVoteResp: "VOTE_REPLY",
	pb.MsgApp: "APPEND", pb.MsgAppResp: "APPEND_REPLY", pb.MsgHeartbeat: "HEARTBEAT", pb.MsgHeartbeatResp: "HEARTBEAT_REPLY",
	pb.MsgSnap: "SNAPSHOT", pb.MsgTimeoutNow: "TIMEOUT_NOW",
}

// A packet is the content of a message. It stays in the run, and the message carries its number
// as Msg.Clock, which saves encoding it.
type packet struct {
	from     int // the machine
	message  *pb.Message
	report   replica.Peer
	snapshot *snapshot
	socket   *socket // that receives token messages; ok says that the connection is open
	id       uint64  // the node that a reply is for
	token    uint64  // of a request to join, or the packet that a reply is for
	ok       bool
}

func (n *node) post(to int, kind string, p packet) (number uint64) {
	p.from, number = n.place, uint64(len(n.run.packets))
	m := machine.Msg{To: n.run.names[to], Kind: kind, Clock: number}
	if p.message != nil && !n.run.Stress {
		m.Body = describe(p.message)
	}
	n.run.packets, n.effects.Send = append(n.run.packets, p), append(n.effects.Send, m)
	return number
}

func describe(m *pb.Message) []byte {
	text := fmt.Appendf(nil, "term %d", m.GetTerm())
	switch t := m.GetType(); {
	case abdicates(m):
		return append(text, ", forced"...)
	case m.GetReject():
		return append(text, ", refused"...)
	case t == pb.MsgPreVote || t == pb.MsgVote:
		return fmt.Appendf(text, ", last entry %d of term %d", m.GetIndex(), m.GetLogTerm())
	case t == pb.MsgPreVoteResp || t == pb.MsgVoteResp:
		return append(text, ", granted"...)
	case t == pb.MsgApp:
		return fmt.Appendf(text, ", %d new after entry %d, commit %d", len(m.GetEntries()), m.GetIndex(), m.GetCommit())
	case t == pb.MsgAppResp:
		return fmt.Appendf(text, ", has entry %d", m.GetIndex())
	case t == pb.MsgHeartbeat:
		return fmt.Appendf(text, ", commit %d", m.GetCommit())
	}
	return text
}

// Send implements replica.Host.
func (n *node) Send(m *pb.Message) {
	if n.holdBack(m) {
		return
	}
	if m.GetType() == pb.MsgTimeoutNow && !abdicates(m) {
		// An entry may wait for space; see rule 9. Such a transfer can begin until the tick after the disk has
		// space again, and Raft pursues it for an election timeout.
		wasFull := n.disk.fullUntil != 0 && n.run.world.Now() < n.disk.fullUntil+2*n.run.Timeout
		n.handedOver = !wasFull
	}
	m.Entries = slices.Clip(m.Entries) // the receiver shares them
	if to, ok := n.run.homes[m.GetTo()]; ok && n.now >= n.mute {
		n.post(to, kinds[m.GetType()], packet{message: m, report: n.report()})
	}
}

func (n *node) report() replica.Peer {
	busy := n.status.Rebuilding || n.status.Retiring
	return replica.Peer{Memory: n.disk.memory, MaxVersion: group.MaxVersion, Full: n.disk.full, Busy: busy, Vitals: n.vitals}
}

func (n *node) receive(msg *machine.Msg) {
	p := n.run.packets[msg.Clock]
	switch {
	case msg.Kind == joinedKind:
		n.joined(p)
	case n.replica == nil:
	case msg.Kind == channelKind:
		n.receiveChannel(p.socket, int(p.token), p.ok)
	case msg.Kind == joinKind:
		n.admit(p)
	case msg.Kind == reportKind:
		n.replica.Report(n.run.disks[p.from].id, p.report)
	case msg.Kind == dialKind:
		n.refuses(p.from, p.id)
	case msg.Kind == removedKind:
		if p.id == n.disk.id {
			n.replica.Stop(replica.ErrRemoved)
		}
	case msg.Kind == installedKind:
		n.endTransfer(slices.IndexFunc(n.outgoing, func(o outgoing) bool { return o.sent && o.packet == p.token }), p.ok)
	case n.now < n.mute:
	case p.message.GetTo() == n.disk.id: // and not a former node on this machine
		n.receiveRaft(p, msg.Clock)
	}
}

// dial stands for the transport's attempts to connect, by which a node learns that it was removed.
func (n *node) dial() {
	if n.status.Leader == 0 && n.chance(10) {
		n.post(n.random.IntN(len(n.run.names)), dialKind, packet{id: n.disk.id})
	}
}

// refuses tells the node id on a machine if it is no longer a member.
func (n *node) refuses(place int, id uint64) bool {
	members := n.replica.Membership()
	if !members.Removed(id) {
		return false
	}
	n.post(place, removedKind, packet{id: id})
	return true
}

func (n *node) receiveRaft(p packet, number uint64) {
	switch from := p.message.GetFrom(); {
	case n.refuses(p.from, from):
	case p.snapshot == nil:
		n.replica.Report(from, p.report)
		n.replica.Receive(p.message)
		if !n.calm() && n.chance(200) {
			n.replica.Unreachable(from)
			if n.run.commands == nil {
				n.replica.Gone(from) // as if a firewall had reset its connections
			}
		}
	default:
		ok := n.capture == nil && !n.disk.installing() && !n.disk.full
		if n.disk.received = p.snapshot; ok && n.replica.ReceiveSnapshot(p.message) {
			n.run.count("snapshot installed")
		}
		n.disk.received = nil
		n.post(p.from, installedKind, packet{token: number, ok: ok})
	}
}

// An outgoing snapshot is sent when it is first due, and has failed when it is due again.
type outgoing struct {
	message  *pb.Message
	snapshot *snapshot
	due      time.Duration
	sent     bool
	packet   uint64
}

// SendSnapshot implements replica.Host.
func (n *node) SendSnapshot(m *pb.Message) {
	s := n.disk.durable.snapshot
	m.Snapshot = s.checkpoint.Snapshot()
	n.outgoing = append(n.outgoing, outgoing{message: m, snapshot: s, due: n.now + n.work(n.run.Timeout/10)})
	n.after(transferTimer, 0)
}

func (n *node) continueTransfers() {
	next := n.now + n.run.Timeout
	for i := len(n.outgoing) - 1; i >= 0; i-- {
		o := &n.outgoing[i]
		to, known := n.run.homes[o.message.GetTo()]
		switch {
		case n.now < o.due:
		case o.sent || !known:
			n.endTransfer(i, false)
			continue
		default:
			o.sent, o.due = true, n.now+n.run.Timeout/2
			o.packet = n.post(to, kinds[pb.MsgSnap], packet{message: o.message, snapshot: o.snapshot})
		}
		next = min(next, o.due)
	}
	if len(n.outgoing) > 0 {
		n.after(transferTimer, next-n.now+time.Microsecond)
	}
}

func (n *node) endTransfer(i int, ok bool) {
	if i >= 0 {
		n.replica.SnapshotSent(n.outgoing[i].message.GetTo(), ok)
		n.outgoing = slices.Delete(n.outgoing, i, i+1)
	}
}
