//go:build integration

package simulated

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// A streamer increments and reads its own counter on one connection, and does not wait for the replies.
// So it knows every reply, and notices a request that is reordered, repeated or lost.
type streamer struct {
	t         *testing.T
	addr, key string
	requests  []string // to choose from
	random    *rand.Rand
	low, high int // the limits of the counter; they differ after an unknown outcome
	replies   atomic.Int64
}

// connect streams requests until ctx or the connection ends.
func (s *streamer) connect(ctx context.Context) {
	conn, err := network.Default.Dial(s.t.Context(), s.addr)
	if err != nil {
		s.t.Error(err)
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	sent := make(chan string, 12)
	go func() {
		defer close(sent)
		for ctx.Err() == nil {
			request := s.requests[s.random.IntN(len(s.requests))]
			sent <- request
			fmt.Fprintf(conn, request+"\r\n", s.key) // a failure shows in the replies
			time.Sleep(time.Duration(s.random.IntN(20_000)) * time.Microsecond)
		}
	}()
	in, connected := bufio.NewReader(conn), true
	for request := range sent {
		delta := strings.Count(request, "incr")
		s.high += delta
		connected = connected && s.checkReply(in, request, delta)
		if !connected {
			stop()
		}
	}
}

// checkReply reads the reply to a request that adds delta, and reports whether the connection can go on.
func (s *streamer) checkReply(in *bufio.Reader, request string, delta int) bool {
	line, err := in.ReadString('\n')
	hasValue, hasEnd := strings.HasPrefix(line, "VA"), strings.HasPrefix(line, "VALUE")
	if hasValue {
		line, err = in.ReadString('\n')
	}
	if hasEnd {
		_, err = in.ReadString('\n')
	}
	line = strings.TrimSpace(line)
	if err == io.EOF || line == wire.ErrOutcome {
		return false
	}
	if len(line) == beyondAllowance {
		return true
	}
	n, notNumber := strconv.Atoi(line)
	if notNumber != nil || n < s.low+delta || n > s.high {
		s.t.Errorf("%s: got %.80q (%v), want from %d to %d", fmt.Sprintf(request, s.key), line, err, s.low+delta, s.high)
		return false
	}
	s.low, s.high = n, n
	s.replies.Add(1)
	return true
}

// beyondAllowance is the size of a value at which the leader stops a chained window.
const beyondAllowance = 40 << 10

// streamDuring runs streamers at m before, during and after an event.
func streamDuring(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, event func()) {
	mixes := [][]string{
		{"incr %s 1", "mg %s v"},
		{"incr %s 1", "get %s"},
		{"incr %s 1", "incr %s 1", "incr %s 1", "mg %s v", "mg %s v", "mg {%s}large v"},
	}
	db := dbtest.Connect(t, client.Config{Addr: m.Config.Memcache[0], Conns: 1})
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var streamers []*streamer
	for i := range 2 * len(mixes) {
		s := &streamer{t: t, addr: m.Config.Memcache[0], key: fmt.Sprint("counter", i), requests: mixes[i/2]}
		s.random = rand.New(rand.NewPCG(uint64(i), 0))
		testutil.Must(t, db.Set(ctx, s.key, []byte("0")))
		testutil.Must(t, db.Set(ctx, "{"+s.key+"}large", make([]byte, beyondAllowance)))
		streamers = append(streamers, s)
	}
	c.Net.SetDistance(10 * time.Millisecond)
	time.Sleep(time.Second / 2) // until the channel no longer counts its leader as near
	for _, s := range streamers {
		running.Go(func() {
			for ctx.Err() == nil && !t.Failed() {
				s.connect(ctx)
			}
		})
	}
	awaitReplies := func() {
		for _, s := range streamers {
			s.replies.Store(0)
		}
		for _, s := range streamers {
			testutil.Eventually(t, "replies arrive", func() bool { return s.replies.Load() > 30 || t.Failed() })
		}
	}
	awaitReplies()
	event()
	awaitReplies()
}

func TestOverlappingWindowsKeepTheirOrder(t *testing.T) {
	type nodes struct {
		*clustertest.Cluster
		leader, follower *clustertest.Member
	}
	cut := func(c nodes, from, to *clustertest.Member) {
		c.Net.Cut(from.Host, to.Host)
		time.Sleep(3 * c.ElectionTimeout / 2)
		c.Net.Heal()
	}
	for name, event := range map[string]func(*testing.T, nodes){
		"crash":           func(_ *testing.T, c nodes) { c.leader.Kill() },
		"isolated leader": func(_ *testing.T, c nodes) { c.Net.Isolate(c.leader.Host) },
		"lost windows":    func(_ *testing.T, c nodes) { cut(c, c.follower, c.leader) },
		"lost answers":    func(_ *testing.T, c nodes) { cut(c, c.leader, c.follower) },
		"transfers": func(t *testing.T, c nodes) {
			for _, m := range []*clustertest.Member{c.follower, c.leader} {
				_, err := c.Leader().Admin().Transfer(t.Context(), m.Status().ID)
				testutil.Must(t, err)
			}
		},
		"moves": func(t *testing.T, c nodes) {
			c.EnableShards()
			c.AddShard(1, 3)
			c.AwaitBalance()
			moved := 0
			for i := range 6 {
				moved += c.Leader().Catalog().Owner(fmt.Append(nil, "counter", i))
			}
			if moved == 0 {
				t.Error("no counter has moved")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				c.Start(3)
				all := nodes{c, c.Leader(), c.Follower()}
				streamDuring(t, c, all.follower, func() { event(t, all) })
				c.Net.Heal()
			})
		})
	}
}
