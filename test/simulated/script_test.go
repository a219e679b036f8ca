package simulated

import (
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"weensydb"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A script is a simulation with fixed steps instead of a workload.
type script struct {
	*clustertest.Cluster
	t *testing.T
}

// The nodes of a script start with largeMemory. With smallMemory they hold about 6 MB of items.
const largeMemory, smallMemory = 32 << 20, 16 << 20

func runScript(t *testing.T, name string, steps func(s script)) { runSlowScript(t, name, true, steps) }

// runSlowScript is runScript for a case that only the soak runs, unless it is a sample, which a plain run has too.
func runSlowScript(t *testing.T, name string, sample bool, steps func(s script)) {
	t.Run(name, func(t *testing.T) {
		if !sample {
			testutil.SoakOnly(t) // within the simulation, the test would count as passed
		}
		t.Parallel()
		clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
			c.Adjust = func(config *weensydb.Config) { config.Memory, config.MaxItemSize = largeMemory, 2<<20 }
			steps(script{c, t})
		})
	})
}

// ask sends requests, and checks that the replies contain a text so many times.
func (s script) ask(m *clustertest.Member, requests, want string, times int) {
	s.t.Helper()
	conn, err := network.Default.Dial(s.t.Context(), m.Config.Memcache[0])
	must(s.t, err)
	defer conn.Close()
	go io.WriteString(conn, strings.ReplaceAll(requests+"quit\n", "\n", "\r\n"))
	replies, err := io.ReadAll(conn)
	if err != nil || strings.Count(string(replies), want) != times {
		s.t.Fatalf("%.60q: got %.2000q and %v, want %d times %q", requests, replies, err, times, want)
	}
}

// fill stores items of a size.
func (s script) fill(m *clustertest.Member, prefix string, count, size int) {
	s.t.Helper()
	value := strings.Repeat("v", size)
	s.fillWith(m, prefix, count, func() string { return value })
}

// fillRandom stores items of 100 kB that a snapshot cannot compress.
func (s script) fillRandom(m *clustertest.Member, prefix string, count int) {
	s.t.Helper()
	random, bytes := rand.NewChaCha8([32]byte{}), make([]byte, 75_000)
	s.fillWith(m, prefix, count, func() string {
		random.Read(bytes)
		return base64.StdEncoding.EncodeToString(bytes)
	})
}

func (s script) fillWith(m *clustertest.Member, prefix string, count int, nextValue func() string) {
	s.t.Helper()
	var requests strings.Builder
	for i := range count {
		value := nextValue()
		fmt.Fprintf(&requests, "set %s%d 0 0 %d\n%s\n", prefix, i, len(value), value)
	}
	s.ask(m, requests.String(), "STORED", count)
}

func (s script) awaitReady(members ...*clustertest.Member) {
	s.t.Helper()
	for _, m := range members {
		testutil.Eventually(s.t, "a node is ready", func() bool {
			must(s.t, m.Err())
			return m.NotReady() == ""
		})
	}
}

// awaitApplied waits until m has applied all that the leader has now.
func (s script) awaitApplied(m *clustertest.Member) {
	s.t.Helper()
	applied := s.Leader().Status().Applied
	testutil.Eventually(s.t, "a node has caught up", func() bool {
		must(s.t, m.Err())
		return m.Status().Applied >= applied
	})
}

// lead makes m the leader of its shard.
func (s script) lead(m *clustertest.Member) {
	s.t.Helper()
	s.awaitReady(m)
	_, err := m.Admin().Transfer(s.t.Context(), m.Status().ID)
	must(s.t, err)
	s.awaitReady(m)
}

// restart kills a running member, and starts it with a memory limit.
func (s script) restart(m *clustertest.Member, memory int64) {
	s.t.Helper()
	if m.Node != nil {
		m.Kill()
	}
	m.Config.Memory = memory
	m.Start()
}

// isolateLeader cuts off the leader of a shard silently, and returns it once another leads.
func (s script) isolateLeader(shard int) (old *clustertest.Member) {
	s.t.Helper()
	old = s.LeaderOf(shard)
	s.Net.Isolate(old.Host)
	testutil.Eventually(s.t, "the leader is deposed", func() bool { return old.NotReady() != "" })
	s.LeaderOf(shard)
	return old
}

// wantSnapshots checks how many snapshots each member has taken since its start.
func (s script) wantSnapshots(want uint64, members ...*clustertest.Member) {
	s.t.Helper()
	for _, m := range members {
		if got := m.Counters().Log.Snapshots; got != want {
			s.t.Fatalf("the node at %s has taken %d snapshots, want %d", m.Peer, got, want)
		}
	}
}

type serverLog struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (l *serverLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *serverLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
