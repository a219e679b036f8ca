package transport

import (
	"context"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/testutil"
)

// A slowReader reads nothing behind an append until its context ends, like a very slow network.
type slowReader struct {
	*node
	stalled context.Context
}

func (s slowReader) Message(m *pb.Message) {
	if m.GetType() == pb.MsgApp {
		<-s.stalled.Done()
	}
	s.node.Message(m)
}

// A message of every other type must arrive while appends, which exceed the kernel's buffers, are stalled.
func TestHeartbeatsAndVotesOvertakeEntries(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	patiently(a, b)
	stalled, resume := context.WithCancel(t.Context())
	defer resume()
	b.opts.Handler = slowReader{b, stalled}
	startPair(t, a, b)
	const appends, marker = 16, 100
	for i := range uint64(appends) {
		a.Send(appendOf(i+1, 1<<20))
	}
	for _, kind := range []pb.MessageType{pb.MsgHeartbeatResp, pb.MsgAppResp, pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgHeartbeat} {
		m := heartbeat(1, 2, marker+uint64(kind))
		m.Type = &kind
		a.Send(m)
		testutil.Eventually(t, kind.String()+" arrives", func() bool { return b.received(m.GetCommit()) })
	}
	resume()
	for i := range uint64(appends) {
		testutil.Eventually(t, "each append arrives", func() bool { return b.received(i + 1) })
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if slices.IndexFunc(b.messages, func(m *pb.Message) bool { return m.GetType() == pb.MsgApp }) != len(b.messages)-appends {
		t.Error("a message waited behind the entries")
	}
}

func TestAbdicationOvertakesAndDiscardsEntries(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	patiently(a, b)
	stalled, resume := context.WithCancel(t.Context())
	defer resume()
	b.opts.Handler = slowReader{b, stalled}
	startPair(t, a, b)
	entries := func() *outbound {
		if o := a.link(2).current.Load(); o != nil {
			return o.entries.current.Load()
		}
		return nil
	}
	testutil.Eventually(t, "the connection for entries is open", func() bool { return entries() != nil })
	clogged := entries()
	a.Send(appendOf(1, 1<<20))
	m := heartbeat(1, 2, 100)
	m.Type, m.Reject = pb.MsgTimeoutNow.Enum(), new(true)
	a.Send(m)
	testutil.Eventually(t, "the message arrives", func() bool { return b.received(100) })
	testutil.Eventually(t, "the connection is closed", func() bool { return entries() != clogged })
}

func TestIdleConnectionForEntriesIsAcknowledged(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	startPair(t, a, b)
	testutil.Eventually(t, "one connection outlives the limit on silence", func() bool {
		o := a.link(2).current.Load()
		if o == nil {
			return false
		}
		entries := o.entries.current.Load()
		time.Sleep(a.silence() * 3 / 2)
		return entries != nil && entries == o.entries.current.Load()
	})
}
