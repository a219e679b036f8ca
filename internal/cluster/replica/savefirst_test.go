package replica

import (
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

func TestSaveFirst(t *testing.T) {
	message := func(kind pb.MessageType, entries int) *pb.Message {
		return &pb.Message{Type: &kind, Entries: make([]*pb.Entry, entries)}
	}
	first, second, apply := message(pb.MsgApp, 1), message(pb.MsgApp, 1), message(pb.MsgStorageApply, 1)
	entries, state := message(pb.MsgStorageAppend, 1), message(pb.MsgStorageAppend, 0)
	for i, c := range []struct{ got, want []*pb.Message }{
		{[]*pb.Message{first, second, entries, apply}, []*pb.Message{entries, first, second, apply}},
		{[]*pb.Message{first, state, apply}, []*pb.Message{first, state, apply}},
	} {
		if saveFirst(c.got); !slices.Equal(c.got, c.want) {
			t.Errorf("case %d has the wrong order", i)
		}
	}
}
