package transport

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
)

// maxNumber bounds terms and indexes, so that no sum overflows and no term is one of those that
// Raft reserves.
const maxNumber = 1 << 62

// validate rejects messages that a correct peer never sends. Raft trusts its input, and panics
// on several of them.
func validate(m *pb.Message, from, to uint64, snapshot bool) error {
	if problem := problemOf(m, from, to, snapshot); problem != "" {
		return fmt.Errorf("%w: %v from node %d has %s", errInvalid, m.GetType(), from, problem)
	}
	return nil
}

func problemOf(m *pb.Message, from, to uint64, snapshot bool) string {
	kind := m.GetType()
	switch {
	case m.GetFrom() != from:
		return "a false sender"
	case m.GetTo() != to:
		return "another receiver"
	case m.GetTerm() == 0:
		return "no term"
	case max(m.GetTerm(), m.GetIndex(), m.GetCommit(), m.GetRejectHint()) > maxNumber:
		return "a number that is out of range"
	case m.GetLogTerm() > m.GetTerm():
		return "a log term after its own term"
	case len(m.GetResponses()) > 0 || m.GetVote() != 0:
		return "fields of a local message"
	case snapshot != (kind == pb.MsgSnap) || snapshot != (m.GetSnapshot() != nil):
		return "come on the wrong kind of connection"
	case len(m.GetEntries()) > 0 && kind != pb.MsgApp:
		return "entries"
	case !validContext(kind, m.GetContext()):
		return "an invalid context"
	}
	switch kind {
	case pb.MsgApp:
		return problemOfEntries(m)
	case pb.MsgSnap:
		return problemOfSnapshot(m)
	case pb.MsgAppResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgTimeoutNow:
		return ""
	}
	return "a type that peers do not send"
}

func validContext(kind pb.MessageType, context []byte) bool {
	switch {
	case len(context) == 0:
		return true
	case kind == pb.MsgHeartbeat || kind == pb.MsgHeartbeatResp:
		return len(context) == 8
	}
	return (kind == pb.MsgVote || kind == pb.MsgPreVote) && string(context) == "CampaignTransfer"
}

func problemOfEntries(m *pb.Message) string {
	index, term := m.GetIndex(), max(m.GetLogTerm(), 1)
	for _, e := range m.GetEntries() {
		switch index++; {
		case e.GetIndex() != index:
			return "entries that are not consecutive"
		case e.GetTerm() < term || e.GetTerm() > m.GetTerm():
			return "an entry whose term is out of order"
		case e.GetType() != pb.EntryNormal && e.GetType() != pb.EntryConfChange && e.GetType() != pb.EntryConfChangeV2:
			return "an entry of an unknown type"
		}
		term = e.GetTerm()
	}
	return ""
}

func problemOfSnapshot(m *pb.Message) string {
	switch meta := m.GetSnapshot().GetMetadata(); {
	case meta.GetIndex() == 0 || meta.GetIndex() > maxNumber || meta.GetTerm() == 0 || meta.GetTerm() > m.GetTerm():
		return "an invalid snapshot index or term"
	case len(meta.GetConfState().GetVoters()) == 0:
		return "a snapshot without voters"
	}
	return ""
}
