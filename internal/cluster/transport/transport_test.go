package transport

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
)

func appendOf(index uint64, sizes ...int) *pb.Message {
	m := &pb.Message{
		Type: pb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(uint64(3)), LogTerm: new(uint64(2)),
		Index: new(index), Commit: new(index),
	}
	for i, size := range sizes {
		m.Entries = append(m.Entries, &pb.Entry{Term: m.Term, Index: new(index + 1 + uint64(i)), Data: bytes.Repeat([]byte{byte(i)}, size)})
	}
	return m
}

// patiently sets a timeout that no connection reaches during a test.
func patiently(nodes ...*node) {
	for _, n := range nodes {
		n.opts.Timeout = time.Hour
	}
}

// connectedPair returns patient nodes, after a has reached b. It makes the test parallel.
func connectedPair(t *testing.T) (a, b *node) {
	t.Parallel()
	a, b = newPairOfNodes(t)
	patiently(a, b)
	startPair(t, a, b)
	reach(t, a, b, 1)
	return a, b
}

func TestAppendsArriveInOrder(t *testing.T) {
	a, b := connectedPair(t)
	const count = 500
	largest := group.MaxEntry(a.opts.Identity.MaxItemSize)
	for i := range uint64(count) {
		a.Send(appendOf(i+1, 0, int(i)))
	}
	a.Send(appendOf(count+1, largest))
	testutil.Eventually(t, "the last message arrives", func() bool { return b.received(count + 1) })
	b.mu.Lock()
	defer b.mu.Unlock()
	appends := slices.DeleteFunc(slices.Clone(b.messages), func(m *pb.Message) bool { return m.GetType() != pb.MsgApp })
	for i, m := range appends[:count] {
		if m.GetIndex() != uint64(i+1) || !bytes.Equal(m.Entries[1].GetData(), bytes.Repeat([]byte{1}, i)) {
			t.Fatalf("message %d is %v", i, m)
		}
	}
	if got := len(appends[count].Entries[0].GetData()); got != largest {
		t.Errorf("the largest entry has %d bytes, want %d", got, largest)
	}
	if r := b.reports[1]; r.Commit != 1 || r.Clock == 0 {
		t.Errorf("the report on connecting is %+v", r)
	}
}

func TestReportsRepeat(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	startPair(t, a, b)
	clocks := map[int64]bool{}
	testutil.Eventually(t, "several reports arrive", func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		clocks[b.reports[1].Clock] = true
		return len(clocks) > 3
	})
}

func TestCloseSendsWhatIsQueued(t *testing.T) {
	a, b := connectedPair(t)
	socket := a.link(2).current.Load().socket
	socket.mu.Lock()
	socket.raw = nil // as outside Linux, only the link's goroutine can write
	socket.mu.Unlock()
	a.Send(heartbeat(1, 2, 2))
	a.Close()
	testutil.Eventually(t, "the last message arrives", func() bool { return b.received(2) })
	if socket.behind() {
		t.Error("the end of the TLS stream was not sent")
	}
}

func TestClosedPeerIsUnreachableAtOnce(t *testing.T) {
	a, b := connectedPair(t)
	b.Close()
	testutil.Eventually(t, "node 2 is unreachable", func() bool { return a.lastError(2) != nil })
}

func TestQueueIsBounded(t *testing.T) {
	for _, c := range []struct {
		m    *pb.Message
		want int
	}{{heartbeat(1, 2, 0), maxQueued}, {appendOf(1, 1<<20), maxQueuedBytes >> 20}} {
		var q queue
		for range 2 * maxQueued {
			q.put(c.m)
		}
		if got, dropped := q.take(nil); len(got) != c.want || !dropped {
			t.Errorf("%d of %v are queued, want %d; dropped: %v", len(got), c.m.GetType(), c.want, dropped)
		}
		q.put(c.m)
		if got, dropped := q.take(nil); len(got) != 1 || dropped {
			t.Errorf("%d are queued afterwards; dropped: %v", len(got), dropped)
		}
	}
}

func TestPartitionHealsWithoutBacklog(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	p := proxied(t, b)
	startPair(t, a, b)
	reach(t, a, b, 1)
	p.partition(true)
	// The first error ends a blocked write, and the second one is from dialing.
	for range 2 {
		a.Unreachable(2, nil)
		for range 16 {
			a.Send(appendOf(2, 1<<20))
		}
		// The link for entries has its own errors and queue, and lasts as long as the main connection.
		testutil.Eventually(t, "node 2 is unreachable", func() bool { return a.lastError(2) != nil && a.link(2).current.Load() == nil })
	}
	testutil.Eventually(t, "the queue is empty", func() bool {
		q := &a.link(2).queue
		q.mu.Lock()
		defer q.mu.Unlock()
		return len(q.messages) == 0
	})
	p.partition(false)
	reach(t, a, b, 3)
	if b.received(2) {
		t.Error("a message from the partition was delivered")
	}
}

// The timeouts are too long to help here: the new process's own connection causes the redial.
func TestRestartedPeerIsRedialedAtOnce(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	patiently(a, b)
	again := newNode(t, a.opts.Key, 2)
	p := proxied(t, b)
	startPair(t, a, b)
	reach(t, a, b, 1)
	reach(t, b, a, 1)
	p.partition(true) // node 1 does not see its connection end
	b.Close()
	p.retarget(again)
	p.partition(false)
	again.start(t, b.Membership())
	reach(t, a, again, 2)
	reach(t, again, a, 3)
}

func TestUnlistedNodeIsReachedAtItsAddress(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	a.start(t, membershipOf(a))
	b.start(t, membershipOf(a, b))
	reach(t, a, b, 1)
	if a.Address(2) != b.addr() || a.Address(3) != "" {
		t.Errorf("the addresses are %q and %q", a.Address(2), a.Address(3))
	}
}

func TestRemovedNodeIsDisconnected(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	startPair(t, a, b)
	reach(t, b, a, 1)
	m := membershipOf(a)
	m.LastID = 2
	a.change(m)
	b.awaitRefusal(t, 1, Removed, "node 2 was removed")
	if a.Address(2) != "" {
		t.Error("node 2 still has an address")
	}
}

func TestInvalidFramesCloseTheConnection(t *testing.T) {
	t.Parallel()
	var forged bytes.Buffer
	w := bufio.NewWriter(&forged)
	writeMessage(w, heartbeat(3, 1, 7))
	w.Flush()
	for want, frame := range map[string]string{
		"a false sender": forged.String(), "exceeds the limit": "\xff\xff\xff\xff", "malformed frame": "\x00\x00\x00\x00",
	} {
		a, b := newPairOfNodes(t)
		patiently(a, b)
		a.start(t, membershipOf(a, b))
		c, _, err := a.dialer().dial(t.Context(), a.addr(), (&Transport{Options: b.opts}).hello(kindRaft, 1))
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, frame)
		io.Copy(io.Discard, c)
		c.close()
		if a.logged(want) != 1 || a.received(7) {
			t.Errorf("%q was not logged, or the message was delivered", want)
		}
	}
}

func TestChannelOutlivesTheTransports(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	patiently(a, b)
	b.opts.Channel = echoChannel
	startPair(t, a, b)
	c, err := a.DialChannel(t.Context(), 2)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for range 2 {
		testutil.Talk(t, c, "ping", "ping")
		a.Close()
		b.Close()
	}
}

func TestUnauthenticatedConnectionsMakeRoom(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	m := membershipOf(a, b)
	a.start(t, m)
	for range maxStrangers + 10 {
		testutil.Dial(t, a.addr())
	}
	reach(t, b.start(t, m), a, 1)
	a.strangers.mu.Lock()
	defer a.strangers.mu.Unlock()
	if n := len(a.strangers.all); n > maxStrangers {
		t.Errorf("%d handshakes are in progress", n)
	}
}
