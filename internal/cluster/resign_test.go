package cluster_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/wire"
)

// In format 2 a session ends with its leader, so a reply that has begun must be completed first.
func TestRelayingLeaderCompletesAGetBeforeItHandsOver(t *testing.T) {
	t.Parallel()
	c := clustertest.New(t, nil)
	c.ElectionTimeout = clustertest.Calm
	c.Add().InitRelaying()
	c.Add()
	c.Add()
	for _, m := range c.Members {
		m.Start()
	}
	c.AwaitVoters(3)
	successor := c.Follower()
	wantCompleteGet(t, c.Leader(), func() { lead(t, successor) })
}

func TestOnlyVoterCompletesAGetBeforeItStops(t *testing.T) {
	t.Parallel()
	m := clustertest.StartCalm(t, 1, nil).Leader()
	wantCompleteGet(t, m, m.Stop)
}

// wantCompleteGet calls resign while a client is in the middle of a reply.
func wantCompleteGet(t *testing.T, leader *clustertest.Member, resign func()) {
	open := func(request string) *bufio.Reader {
		conn, err := net.Dial("tcp", leader.Config.Memcache[0])
		check(t, err)
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(testutil.Timeout))
		io.WriteString(conn, request)
		replies := bufio.NewReader(conn)
		_, err = replies.Peek(1)
		check(t, err)
		return replies
	}
	const size, keys = 500 << 10, 24 // more than the kernel buffers
	idle := open(fmt.Sprintf("set k 0 0 %d\r\n%s\r\n", size, strings.Repeat("v", size)))
	busy := open("get" + strings.Repeat(" k", keys) + "\r\n")

	rest := make(chan string, 1)
	go func() {
		io.ReadAll(idle) // it ends when the leader resigns
		replies, _ := io.ReadAll(busy)
		rest <- string(replies)
	}()
	resign()
	if got := <-rest; strings.Count(got, "VALUE") != keys || !strings.HasSuffix(got, lines("END\n"+wire.ErrNotLeader+"\n")) {
		t.Errorf("%d values of %d, ending in %q", strings.Count(got, "VALUE"), keys, got[max(0, len(got)-40):])
	}
}
