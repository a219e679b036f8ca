package relay_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/sys/handover"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/relay"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/engine"
	"weensydb/internal/server"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestMain(m *testing.M) {
	testutil.ParallelInPlainRun(8)
	goleak.VerifyTestMain(m)
}

// A pair is two nodes on real transports, which share one database in place of replication.
type pair struct {
	t                *testing.T
	engine           *engine.Local
	members          group.Membership
	portable         bool
	leader, follower *node // nodes 1 and 2
}

type node struct {
	transport.Handler // the methods that are never called
	*relay.Front
	pair   *pair
	config relay.Config
	addr   string
	dials  atomic.Int64
}

func (n *node) Membership() group.Membership    { return n.pair.members }
func (n *node) Message(*pb.Message)             {}
func (n *node) Report(uint64, transport.Report) {}
func (n *node) OwnReport() transport.Report     { return transport.Report{} }
func (n *node) Unreachable(uint64, error)       {}

func (n *node) Relay(c net.Conn) {
	if s := handover.SocketOf(c); n.pair.portable {
		s.Conn = opaque{s.Conn.(*net.TCPConn)}
	}
	n.Accept(c)
}

// An opaque connection is one that an event loop does not take.
type opaque struct{ *net.TCPConn }

var must = testutil.Must

// onBothDrivers runs a test with relayed sessions on the event loops and on the portable driver.
func onBothDrivers(t *testing.T, test func(t *testing.T, portable bool)) {
	t.Parallel()
	for name, portable := range map[string]bool{"loops": false, "portable": true} {
		t.Run(name, func(t *testing.T) { test(t, portable) })
	}
}

// newPair returns nodes without a route. It makes the test parallel.
func newPair(t *testing.T, portable bool, adjust func(id uint64, c *relay.Config)) *pair {
	t.Parallel()
	logger, start := slog.New(slog.DiscardHandler), time.Now()
	local, err := engine.Open(engine.Config{
		Memory: 64 << 20, MaxItemSize: 1 << 20, KeyTimeout: time.Hour, Logger: logger,
		Now: time.Now, Elapsed: func() time.Duration { return time.Since(start) },
	}, wal.Options{Dir: t.TempDir(), MinSegmentSize: 16 << 20, Mode: wal.Always})
	must(t, err)
	local.Start()
	t.Cleanup(func() { local.Close() })
	key, err := transport.CreateKey(filepath.Join(t.TempDir(), "key"))
	must(t, err)
	p := &pair{t: t, engine: local, portable: portable}
	ports := []net.Listener{testutil.Listen(t), testutil.Listen(t)}
	for i, l := range ports {
		p.members.Members = append(p.members.Members, group.Member{ID: uint64(i + 1), Address: l.Addr().String()})
	}
	p.leader, p.follower = &node{pair: p}, &node{pair: p}
	for i, n := range []*node{p.leader, p.follower} {
		member := p.members.Members[i]
		var peers *transport.Transport
		n.config = relay.Config{
			Server: server.Config{Logger: logger, Threads: 1, MaxItemSize: 1 << 20, MaxConns: 100, RequestTimeout: time.Hour, WriteTimeout: time.Hour},
			Wait:   time.Hour,
			Dial: func(ctx context.Context, id uint64) (net.Conn, error) {
				n.dials.Add(1)
				return peers.DialRelay(ctx, id)
			},
		}
		if adjust != nil {
			adjust(member.ID, &n.config)
		}
		limits := &n.config.Server
		if limits.Gate == nil {
			limits.Gate = admission.NewGate(admission.Limits{MaxConns: limits.MaxConns, MaxConnsPerAddr: limits.MaxConnsPerAddr, Allow: limits.Allow}, admission.NewBudget(0))
		}
		n.Front = relay.New(n.config)
		peers = transport.Start(ports[i], transport.Options{
			Key: key, Handler: n, Timeout: time.Hour, Identity: group.Identity{Cluster: 1, Node: member.ID, Address: member.Address},
		})
		peers.SetMembership(p.members)
		t.Cleanup(func() { peers.Close() })
		n.addr = n.serve(testutil.Listen(t), wire.Memcache)
	}
	return p
}

func (n *node) serve(l net.Listener, d wire.Dialect) string {
	t, served := n.pair.t, make(chan error)
	go func() { served <- n.Serve(l, d) }()
	t.Cleanup(func() {
		n.Shutdown(t.Context())
		if err := <-served; !errors.Is(err, server.ErrClosed) {
			t.Errorf("Serve returned %v", err)
		}
	})
	return l.Addr().String()
}

// lead gives n a new Server.
func (n *node) lead() *server.Server {
	config := n.config.Server
	config.Backend, config.Buffers = n.pair.engine, (*server.Buffers)(n.pair.engine.Buffers())
	s := server.New(config)
	n.pair.t.Cleanup(func() { s.Shutdown(n.pair.t.Context()) })
	n.SetRoute(relay.Route{Local: s})
	return s
}

// elect makes node 1 lead and node 2 follow.
func (p *pair) elect() *server.Server {
	s := p.leader.lead()
	p.follower.SetRoute(relay.Route{Leader: 1})
	return s
}

// A client's methods fail the test.
type client struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func dial(t *testing.T, addr string) *client {
	c := testutil.Dial(t, addr)
	return &client{c, t, bufio.NewReader(c)}
}

func (n *node) dial() *client { return dial(n.pair.t, n.addr) }

func (n *node) dialTLS(config *tls.Config) *client {
	c := tls.Client(n.dial().Conn, config)
	return &client{c, n.pair.t, bufio.NewReader(c)}
}

// ask sends a request and expects a reply, either of which may be empty.
func (c *client) ask(request, want string) *client {
	c.t.Helper()
	_, err := io.WriteString(c, request)
	must(c.t, err)
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c.in, got); string(got) != want {
		c.t.Fatalf("%.60q: got %.100q (%v), want %.100q", request, got[:n], err, want)
	}
	return c
}

// until sends a request and returns all up to a line with a prefix.
func (c *client) until(request, prefix string) (all string) {
	c.t.Helper()
	c.ask(request, "")
	for {
		line, err := c.in.ReadString('\n')
		must(c.t, err)
		if all += line; strings.HasPrefix(line, prefix) {
			return all
		}
	}
}

// ends expects some last bytes and a close.
func (c *client) ends(want string) {
	c.t.Helper()
	if got, err := io.ReadAll(c.in); string(got) != want || errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Fatalf("got %.100q (%v), want %q and a close", got, err, want)
	}
}

func (p *pair) awaitWaiters(n int) {
	p.t.Helper()
	testutil.Eventually(p.t, "the lock has its waiters", func() bool {
		locks, _ := p.engine.Table().Locks("", 0)
		return locks[0].Waiting == n
	})
}
