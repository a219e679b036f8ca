package transport

import (
	"bufio"
	"bytes"
	"io"
	"log"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/backend/health"
)

func frameOf(m *pb.Message) []byte {
	var b bytes.Buffer
	w := bufio.NewWriter(&b)
	writeMessage(w, m)
	w.Flush()
	frame, _ := readFrame(&b, b.Len())
	return frame
}

func TestMessageRoundTrip(t *testing.T) {
	m := appendOf(1<<40, 0, 127, 128, 70_000)
	m.Reject, m.RejectHint, m.Context, m.Commit = new(true), new(uint64(9)), []byte("context"), new(uint64(8))
	m.Entries[1].Type = pb.EntryConfChangeV2.Enum()
	for _, i := range []int{0, 2, 3} {
		m.Entries[i].Type = pb.EntryNormal.Enum()
	}
	m.Entries[0].Data = nil
	frame := frameOf(m)
	if got := parseMessage(frame); !proto.Equal(got, m) {
		t.Errorf("got %.300s", got)
	}
	if parseMessage(frame[:len(frame)-1]) != nil || parseMessage(append(frame, 0)) != nil {
		t.Error("a frame of the wrong length was parsed")
	}
	if n := testing.AllocsPerRun(10, func() { parseMessage(frame) }); n > 3 {
		t.Errorf("parsing takes %v allocations", n)
	}
}

func TestValidate(t *testing.T) {
	var accepted []string
	for kind := range pb.MessageType(30) {
		m := heartbeat(1, 2, 0)
		if m.Type = &kind; validate(m, 1, 2, false) == nil {
			accepted = append(accepted, strings.TrimPrefix(kind.String(), "Msg"))
		}
	}
	if got := strings.Join(accepted, " "); got != "App AppResp Vote VoteResp Heartbeat HeartbeatResp TimeoutNow PreVote PreVoteResp" {
		t.Errorf("accepted types: %s", got)
	}
	must(t, validate(appendOf(5, 1, 1), 1, 2, false))
	for want, change := range map[string]func(*pb.Message){
		"false sender":     func(m *pb.Message) { *m.From = 3 },
		"another receiver": func(m *pb.Message) { *m.To = 3 },
		"no term":          func(m *pb.Message) { m.Term = nil },
		"out of range":     func(m *pb.Message) { *m.Commit = 1 << 63 },
		"log term":         func(m *pb.Message) { *m.LogTerm = 4 },
		"local message":    func(m *pb.Message) { m.Responses = []*pb.Message{{}} },
		"wrong kind":       func(m *pb.Message) { m.Snapshot = &pb.Snapshot{} },
		"has entries":      func(m *pb.Message) { m.Type = pb.MsgVote.Enum() },
		"context":          func(m *pb.Message) { m.Type, m.Entries, m.Context = pb.MsgHeartbeatResp.Enum(), nil, []byte("short") },
		"consecutive":      func(m *pb.Message) { *m.Entries[1].Index++ },
		"out of order":     func(m *pb.Message) { m.Entries[1].Term = m.LogTerm },
		"unknown type":     func(m *pb.Message) { m.Entries[0].Type = pb.EntryType(7).Enum() },
	} {
		m := appendOf(5, 1, 1)
		change(m)
		if err := validate(m, 1, 2, false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// FuzzMessage checks that a frame that passes validation survives encoding, and does not make a
// Raft follower panic.
func FuzzMessage(f *testing.F) {
	vote := heartbeat(1, 2, 0)
	vote.Type, vote.Context = pb.MsgVote.Enum(), []byte("CampaignTransfer")
	for _, m := range []*pb.Message{heartbeat(1, 2, 0), appendOf(5, 0, 3), vote} {
		f.Add(frameOf(m))
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		m := parseMessage(frame)
		if m == nil || validate(m, 1, 2, false) != nil {
			return
		}
		if again := parseMessage(frameOf(m)); !proto.Equal(again, m) {
			t.Fatalf("%v became %v", m, again)
		}
		if m.GetType() == pb.MsgHeartbeat && m.GetCommit() > 5 {
			return // the replica detects this, since it takes the log to know
		}
		storage := raft.NewMemoryStorage()
		must(t, storage.ApplySnapshot(snapshotMessage().Snapshot))
		node, err := raft.NewRawNode(&raft.Config{
			ID: 2, ElectionTick: 10, HeartbeatTick: 1, Storage: storage, MaxInflightMsgs: 1, MaxSizePerMsg: maxBatch, PreVote: true,
			Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
		})
		must(t, err)
		node.Step(m)
		node.Ready()
	})
}

func BenchmarkRoundTrip(b *testing.B) {
	one, two := newPairOfNodes(b)
	answered := make(chan struct{})
	answer := heartbeat(2, 1, 0)
	one.opts.Handler = echo{one, func() { answered <- struct{}{} }}
	two.opts.Handler = echo{two, func() { two.Send(answer) }}
	patiently(one, two)
	startPair(b, one, two)
	m := appendOf(1, 8<<10)
	b.ReportAllocs()
	for b.Loop() {
		one.Send(m)
		<-answered
	}
}

type echo struct {
	*node
	arrived func()
}

func (e echo) Message(*pb.Message) { e.arrived() }

func TestReportFitsItsLimit(t *testing.T) {
	var b bytes.Buffer
	w := bufio.NewWriter(&b)
	condition := health.Condition{Name: health.DiskFull, Advice: strings.Repeat("x", 500)}
	writeReport(w, Report{Health: slices.Repeat([]health.Condition{condition}, len(health.LocalNames))})
	w.Flush()
	frame, err := readFrame(&b, maxEnvelope)
	if err != nil || !bytes.Contains(frame, []byte(condition.Advice)) {
		t.Errorf("the report has %d bytes: %v", len(frame), err)
	}
}

func TestReportDropsNamesBeforeConditions(t *testing.T) {
	var b bytes.Buffer
	w := bufio.NewWriter(&b)
	condition := health.Condition{Name: health.QuotaFull, Scope: health.Scope(strings.Repeat("61", 250))}
	writeReport(w, Report{Health: slices.Repeat([]health.Condition{condition}, 10)})
	w.Flush()
	frame, err := readFrame(&b, maxEnvelope)
	if err != nil || bytes.Count(frame, []byte(health.QuotaFull)) != 10 {
		t.Errorf("the report is %q: %v", frame, err)
	}
}
