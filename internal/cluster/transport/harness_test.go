package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.ParallelInPlainRun(8)
	goleak.VerifyTestMain(m)
}

const testCluster = 0xc1

// A node is a Transport with a Handler that records what arrives.
type node struct {
	*Transport
	port net.Listener
	opts Options

	snapshot func(m *pb.Message, size int64, body io.Reader) error
	call     func(ctx context.Context, request []byte) []byte

	mu       sync.Mutex
	members  group.Membership
	messages []*pb.Message
	reports  map[uint64]Report
	errs     map[uint64]error
	log      bytes.Buffer
}

func (n *node) Membership() group.Membership {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.members
}

func (n *node) Message(m *pb.Message) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.messages = append(n.messages, m)
}

func (n *node) Report(from uint64, r Report) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reports[from] = r
}

func (n *node) Unreachable(id uint64, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.errs[id] = err
}

func (n *node) Write(line []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(line)
}

func (n *node) OwnReport() Report                                     { return Report{Commit: n.opts.Identity.Node} }
func (n *node) Snapshot(m *pb.Message, size int64, r io.Reader) error { return n.snapshot(m, size, r) }
func (n *node) Call(ctx context.Context, request []byte) []byte       { return n.call(ctx, request) }

func echoChannel(c net.Conn) {
	go func() {
		io.Copy(c, c)
		c.Close()
	}()
}

func newKey(t testing.TB) *Key {
	key, err := CreateKey(filepath.Join(t.TempDir(), "cluster.key"))
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func listen(t testing.TB, addr string) net.Listener {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// newNode returns a node that listens, but has not started.
func newNode(t testing.TB, key *Key, id uint64) *node {
	n := &node{port: testutil.Listen(t), reports: map[uint64]Report{}, errs: map[uint64]error{}}
	n.opts = Options{
		Key: key, Handler: n, Logger: slog.New(slog.NewTextHandler(n, nil)), Timeout: 200 * time.Millisecond,
		Identity: group.Identity{Cluster: testCluster, Node: id, Address: n.port.Addr().String(), MaxItemSize: 1 << 20},
	}
	return n
}

func (n *node) addr() string { return n.opts.Identity.Address }

func (n *node) start(t testing.TB, m group.Membership) *node {
	n.members = m
	n.Transport = Start(n.port, n.opts)
	t.Cleanup(func() { n.Close() })
	n.SetMembership(m)
	return n
}

func (n *node) change(m group.Membership) {
	n.mu.Lock()
	n.members = m
	n.mu.Unlock()
	n.SetMembership(m)
}

func membershipOf(nodes ...*node) group.Membership {
	m := group.Membership{Version: group.MaxVersion}
	for _, n := range nodes {
		m.LastID = n.opts.Identity.Node
		m.Members = append(m.Members, group.Member{ID: m.LastID, Address: n.addr()})
	}
	return m
}

// newPairOfNodes returns nodes 1 and 2, which have not started.
func newPairOfNodes(t testing.TB) (a, b *node) {
	key := newKey(t)
	return newNode(t, key, 1), newNode(t, key, 2)
}

func startPair(t testing.TB, a, b *node) {
	m := membershipOf(a, b)
	a.start(t, m)
	b.start(t, m)
}

func heartbeat(from, to, commit uint64) *pb.Message {
	return &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: &from, To: &to, Term: new(uint64(1)), Commit: &commit}
}

func (n *node) received(commit uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.messages, func(m *pb.Message) bool { return m.GetCommit() == commit })
}

// reach sends heartbeats with a commit index until one arrives.
func reach(t testing.TB, from, to *node, commit uint64) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprint("heartbeat ", commit, " arrives"), func() bool {
		from.Send(heartbeat(from.opts.Identity.Node, to.opts.Identity.Node, commit))
		return to.received(commit)
	})
}

func checkRefusal(err error, cause Cause, text string) error {
	if r, ok := errors.AsType[*Refusal](err); !ok || r.Cause != cause || !strings.Contains(r.Text, text) {
		return fmt.Errorf("got %v, want a refusal for %q with %q", err, cause, text)
	}
	return nil
}

func (n *node) awaitRefusal(t testing.TB, by uint64, cause Cause, text string) {
	t.Helper()
	testutil.Retry(t, func() error { return checkRefusal(n.lastError(by), cause, text) })
}

func (n *node) lastError(id uint64) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.errs[id]
}

func (n *node) logged(text string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Count(n.log.String(), text)
}

// A proxy forwards connections. A partition silently stops those that exist or begin during it,
// for good.
type proxy struct {
	addr string

	mu          sync.Mutex
	target      string
	partitioned bool
	epoch       int
}

// proxied makes n advertise the address of a new proxy.
func proxied(t testing.TB, n *node) *proxy {
	p, ended := new(proxy), make(chan struct{})
	p.addr = testutil.Serve(t, func(c net.Conn) {
		p.mu.Lock()
		addr, epoch := p.target, p.epoch
		p.mu.Unlock()
		target, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		defer target.Close()
		go p.forward(c, target, epoch)
		p.forward(target, c, epoch)
		<-ended // a connection that a partition has stopped stays open
	})
	t.Cleanup(func() { close(ended) })
	p.retarget(n)
	return p
}

func (p *proxy) retarget(n *node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target, n.opts.Identity.Address = n.port.Addr().String(), p.addr
}

func (p *proxy) partition(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.partitioned = on
	p.epoch++
}

func (p *proxy) forward(to, from net.Conn, epoch int) {
	for b := make([]byte, 4096); ; {
		n, err := from.Read(b)
		p.mu.Lock()
		stopped := p.partitioned || p.epoch != epoch
		p.mu.Unlock()
		if stopped {
			return
		}
		if to.Write(b[:n]); err != nil {
			to.Close()
			return
		}
	}
}
