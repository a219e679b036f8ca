package handshake

import (
	"bufio"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

const (
	single1, copyOf1, single2     = "IDENTITY 1 a", "IDENTITY 1 b", "IDENTITY 2 c"
	cluster1, cluster2, memcached = "IDENTITY 1", "IDENTITY 2", "ERROR"
	stopped                       = ""
)

// A fakeLeader answers "identity" with a line, or has no leader.
type fakeLeader struct {
	addr     string
	identity atomic.Pointer[string]
}

func startLeader(t *testing.T, identity string) *fakeLeader {
	l := new(fakeLeader)
	l.identity.Store(&identity)
	l.addr = testutil.Serve(t, func(c net.Conn) {
		for in, began := bufio.NewScanner(c), l.identity.Load(); in.Scan(); {
			switch {
			case *began == stopped || l.identity.Load() != began:
				io.WriteString(c, "SERVER_ERROR no leader\r\n")
			case in.Text() == "role":
				io.WriteString(c, "ROLE leader\r\n")
			default:
				io.WriteString(c, *began+"\r\n")
			}
		}
	})
	return l
}

func TestListMustBeOneCluster(t *testing.T) {
	t.Parallel()
	for pair, one := range map[[2]string]bool{
		{single1, single1}: true, {cluster1, cluster1}: true, {memcached, memcached}: true,
		{single1, single2}: false, {single1, copyOf1}: false, {single1, cluster1}: false, {cluster1, cluster2}: false, {single1, memcached}: false,
		{cluster1, memcached}: false,
	} {
		a, b := startLeader(t, pair[0]), startLeader(t, pair[1])
		testutil.Eventually(t, pair[0]+" beside "+pair[1], func() bool { // after a pause, one may not have answered in time
			_, err := choose(t, Options{}, time.Hour, a.addr, b.addr)
			return one && err == nil || !one && errors.Is(err, ErrNotOneCluster)
		})
	}
}

func TestTrackerStaysWithItsDatabase(t *testing.T) {
	t.Parallel()
	a, b := startLeader(t, single1), startLeader(t, stopped)
	tracker := Options{}.Track(a.addr+","+b.addr, 100*time.Millisecond)
	defer tracker.Close()
	await := func(what string, want func(*Node, error) bool) {
		testutil.Eventually(t, what, func() bool {
			n, err := tracker.Choose(t.Context())
			if err == nil && n.Addr == b.addr {
				t.Fatal("it has moved to an address that never led to its database")
			}
			return want(n, err)
		})
	}
	chosen := func(_ *Node, err error) bool { return err == nil }
	await("the first server", chosen)
	a.identity.Store(new(stopped))
	b.identity.Store(new(single2))
	await("a refusal", func(_ *Node, err error) bool { return errors.Is(err, ErrNotOneCluster) })
	b.identity.Store(new(stopped))
	a.identity.Store(new(cluster2))
	await("the database that has replaced the first", chosen)
}
