package transport

import (
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/base/chans"
)

// The limits of a queue. It takes one message of any size while it is below them.
const (
	maxQueued      = 4096
	maxQueuedBytes = 32 << 20
)

// A queue holds the messages for one peer.
type queue struct {
	ready chan struct{} // has a token when there may be messages

	mu       sync.Mutex
	messages []*pb.Message
	bytes    int
	dropped  bool
}

func entryBytes(m *pb.Message) (size int) {
	for _, e := range m.GetEntries() {
		size += len(e.GetData())
	}
	return size
}

func (q *queue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.messages) == 0
}

func (q *queue) put(m *pb.Message) {
	size := entryBytes(m)
	q.mu.Lock()
	if len(q.messages) < maxQueued && q.bytes < maxQueuedBytes {
		q.messages, q.bytes = append(q.messages, m), q.bytes+size
	} else {
		q.dropped = true
	}
	q.mu.Unlock()
	chans.Signal(q.ready)
}

// take empties the queue, which reuses the memory of spare. It reports whether messages were
// dropped since the last call.
func (q *queue) take(spare []*pb.Message) (messages []*pb.Message, dropped bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	messages, dropped = q.messages, q.dropped
	q.messages, q.bytes, q.dropped = spare[:0], 0, false
	return messages, dropped
}
