package replica

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// These tests script single situations, without snapshots. Package simulation searches at random.

const timeout = time.Second

// A network is a group of nodes with a manual clock.
type network struct {
	t     *testing.T
	now   time.Duration
	pace  time.Duration // of a step
	nodes []*node       // by ID, from 1
	queue []*pb.Message
	drop  func(*pb.Message) bool
}

// A node is the Host and the Storage of a Replica.
type node struct {
	*Replica
	*raft.MemoryStorage
	net     *network
	first   group.Checkpoint
	written uint64
	job     *Job
	table   *store.Table

	full, stalled, slowLoad bool

	slowApply, reportsVitals, reportsRest, omitsBacklog bool
}

func newNetwork(t *testing.T, voters int) *network {
	return newNetworkInFormat(t, voters, group.MinVersion)
}

func newNetworkInFormat(t *testing.T, voters, format int) *network {
	n := &network{t: t, pace: 10 * time.Millisecond, drop: func(*pb.Message) bool { return false }}
	first := group.Checkpoint{Cursor: group.Cursor{Index: 1, Term: 1, NextID: 1}, Membership: group.Membership{Version: format}}
	for id := range uint64(voters) {
		m := &first.Membership
		m.LastID, m.Voters, m.Members = id+1, append(m.Voters, id+1), append(m.Members, group.Member{ID: id + 1, Address: string(rune('a' + id))})
	}
	for _, id := range first.Membership.Voters {
		x := &node{MemoryStorage: raft.NewMemoryStorage(), net: n, first: first}
		n.check(x.ApplySnapshot(first.Snapshot()))
		n.check(x.SetHardState(&pb.HardState{Term: new(uint64(1)), Commit: new(uint64(1))}))
		var err error
		x.Replica, err = New(Config{
			ID: id, Memory: 64 << 20, MaxVersion: group.MinVersion, Timeout: timeout, Now: func() time.Duration { return n.now },
			Storage: storageOf{x.MemoryStorage, x}, Host: x, Logger: slog.New(slog.DiscardHandler), Wake: func() {},
		})
		n.check(err)
		n.nodes = append(n.nodes, x)
	}
	return n
}

func (n *network) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

type storageOf struct {
	*raft.MemoryStorage
	node *node
}

func (s storageOf) Newest() group.Checkpoint { return s.node.first }
func (s storageOf) Full() bool               { return s.node.full }
func (s storageOf) Overdue() bool            { return false }

func (s storageOf) MembershipChanges() ([]*pb.Entry, error) { return nil, nil }

func (s storageOf) Save(w group.Write) {
	s.node.net.check(s.Append(w.Entries))
	s.node.written = w.Number
}

func (x *node) Send(m *pb.Message)                 { x.net.queue = append(x.net.queue, m) }
func (x *node) Run(j Job)                          { x.job = &j }
func (x *node) Deposed()                           {}
func (x *node) SendSnapshot(*pb.Message)           { panic("no snapshot is due") }
func (x *node) Capture()                           { panic("no snapshot is due") }
func (x *node) CancelCapture()                     { panic("no snapshot is due") }
func (x *node) Publish(group.Checkpoint, []uint64) { panic("no snapshot is due") }
func (x *node) Discard()                           { panic("no snapshot is due") }

func (x *node) work() {
	if !x.stalled {
		x.Synced(x.written)
	}
	if x.job == nil || x.job.Kind == Load && x.slowLoad || x.job.Kind == Apply && x.slowApply {
		return
	}
	job, result := *x.job, Result{}
	x.job = nil
	switch job.Kind {
	case Load:
		x.table = newTable(x.net.t, x.Rounds())
		result = Result{Table: x.table, Cursor: x.first.Start()}
	case Apply:
		result = job.Apply(x.MemoryStorage, x.table)
	case Undo:
		result.Err = x.table.Undo()
	case Lead:
		x.table.Restart(0, job.Cursor.Position)
	}
	x.Finished(result)
}

func newTable(t *testing.T, log store.Log) *store.Table {
	arena := store.NewArena(64<<20, 1<<20)
	t.Cleanup(func() { arena.Close() })
	return store.New(store.Options{Log: log, Arena: arena, MaxItemSize: 1 << 20, Mailboxes: &lock.Options{MaxMessages: 1, MaxBytes: 1}})
}

// step delivers the queued messages, and lets each node work.
func (n *network) step() {
	n.now += n.pace
	queue := n.queue
	n.queue = nil
	for _, m := range queue {
		if to := m.GetTo(); to <= uint64(len(n.nodes)) && !n.drop(m) {
			n.nodes[to-1].Receive(m)
		}
	}
	for _, x := range n.nodes {
		for _, other := range n.nodes {
			x.Report(other.config.ID, other.report())
		}
		x.work()
		x.Advance()
	}
}

func (x *node) report() Peer {
	p := Peer{Memory: x.config.Memory, MaxVersion: x.config.MaxVersion, Full: x.full}
	if x.reportsVitals {
		p.Vitals = x.Status().Vitals
	}
	if x.reportsRest {
		p.Resting = group.SlowDisk
	}
	if x.omitsBacklog {
		p.Backlog, p.Resting = 0, ""
	}
	return p
}

func (n *network) pass(d time.Duration) {
	for end := n.now + d; n.now < end; {
		n.step()
	}
}

func (n *network) until(what string, holds func() bool) {
	n.t.Helper()
	for end := n.now + 30*timeout; !holds(); n.step() {
		if n.now > end {
			n.t.Fatalf("it never happens that %s", what)
		}
	}
}

// leader waits until a node other than except serves, and has nothing left to do.
func (n *network) leader(except *node) *node {
	n.t.Helper()
	serves := func(x *node) bool { return x != except && x.Status().Serving }
	n.until("a leader serves", func() bool { return slices.ContainsFunc(n.nodes, serves) })
	n.pass(timeout)
	return n.nodes[slices.IndexFunc(n.nodes, serves)]
}

func (n *network) others(x *node) []*node {
	return slices.DeleteFunc(slices.Clone(n.nodes), func(other *node) bool { return other == x })
}

func (n *network) isolate(x *node) {
	n.drop = func(m *pb.Message) bool { return m.GetFrom() == x.config.ID || m.GetTo() == x.config.ID }
}

func (n *network) heal() { n.drop = func(*pb.Message) bool { return false } }

func (n *network) ask(x *node, q Request) (outcome Outcome) {
	n.t.Helper()
	done := false
	x.Submit(q, func(o Outcome) { outcome, done = o, true })
	n.until("the request ends", func() bool { return done })
	return outcome
}

// execute runs a request, and returns a flag that is set when its result may be sent.
func (x *node) execute(op store.Op, key string) (status store.Status, answered *bool) {
	var result store.Result
	x.table.Execute(&store.Request{Op: op, Key: []byte(key), Value: []byte("v")}, 1, &result)
	answered = new(bool)
	x.Rounds().WhenStable(x.Rounds().Barrier(result.Position), func() { *answered = true })
	return result.Status, answered
}

// do runs a request to its end.
func (x *node) do(op store.Op, key string, want store.Status) {
	x.net.t.Helper()
	status, answered := x.execute(op, key)
	if x.net.until("the request is answered", func() bool { return *answered }); status != want {
		x.net.t.Fatalf("the request for %s has status %v, want %v", key, status, want)
	}
}
