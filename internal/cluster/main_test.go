// These settings select the cheapest key exchange, X25519. Nodes and admin calls make many handshakes.
//go:debug tlsmlkem=0
//go:debug tlsdemote256ecc=0

package cluster_test

import (
	"net"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weensydb/client"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // simulated nodes allocate much, and keep little
	dbtest.StartAtZero()
	goleak.VerifyTestMain(m)
}

// virtualLimit is how much virtual time a reply or a start may take.
const virtualLimit = 30 * time.Second

// simulate runs a parallel test in virtual time. Nothing but the test causes an election there, so
// it waits for a condition, and then each request must succeed at once.
func simulate(t *testing.T, test func(t *testing.T, c *clustertest.Cluster)) {
	t.Helper()
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		test(t, c)
	})
}

// step stands in for t.Run, which a bubble does not allow.
func step(t *testing.T, name string, run func()) {
	t.Helper()
	t.Log("step:", name)
	run()
}

var check = testutil.Must

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("error %v, want one with %q", err, text)
	}
}

// connect returns a simulated connection with a deadline.
func connect(t *testing.T, addr string) net.Conn {
	t.Helper()
	conn, err := network.Default.Dial(t.Context(), addr)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(virtualLimit))
	return conn
}

func dial(t *testing.T, addr string) *client.Client {
	t.Helper()
	return dbtest.Connect(t, client.Config{Addr: addr, Conns: 1})
}

func dialMember(t *testing.T, m *clustertest.Member) *client.Client {
	t.Helper()
	return dial(t, m.Config.Memcache[0])
}

func set(t *testing.T, c *client.Client, key, value string) {
	t.Helper()
	check(t, c.Set(t.Context(), key, []byte(value)))
}

func wantValue(t *testing.T, c *client.Client, key, want string) client.Item {
	t.Helper()
	item, err := c.Get(t.Context(), key)
	if err != nil || string(item.Value) != want {
		t.Fatalf("%s is %.40q (%v), want %.40q", key, item.Value, err, want)
	}
	return item
}

func awaitReady(t *testing.T, m *clustertest.Member) {
	t.Helper()
	testutil.Eventually(t, "the node is ready", func() bool { return m.NotReady() == "" })
}

// lead makes m the leader.
func lead(t *testing.T, m *clustertest.Member) {
	t.Helper()
	awaitReady(t, m)
	_, err := m.Admin().Transfer(t.Context(), m.Status().ID)
	check(t, err)
	awaitReady(t, m)
}
