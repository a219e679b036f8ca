package cluster_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

func TestOnlyVoterCompletesAGetBeforeItStops(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		for _, padding := range []int{0, wire.MaxGetLine} {
			m := c.NewCluster(t).Start(1).Leader()
			wantCompleteGet(t, m, padding, m.Stop)
		}
	})
}

// wantCompleteGet calls resign while a client is in the middle of a reply. padding lengthens the request, in bytes.
func wantCompleteGet(t *testing.T, leader *clustertest.Member, padding int, resign func()) {
	const size, keys = 500 << 10, 24 // more than the network buffers
	_, idle := awaitReply(t, leader, fmt.Sprintf("set k 0 0 %d\r\n%s\r\n", size, strings.Repeat("v", size)))
	_, busy := awaitReply(t, leader, "get"+strings.Repeat(" k"+strings.Repeat(" ", padding/keys), keys)+"\r\n")

	rest := make(chan string, 1)
	go func() {
		io.ReadAll(idle) // it ends when the leader resigns
		replies, _ := io.ReadAll(busy)
		rest <- string(replies)
	}()
	resign()
	if got := <-rest; strings.Count(got, "VALUE") != keys || !strings.HasSuffix(got, lines("END\n")) {
		t.Errorf("%d values of %d, ending in %q", strings.Count(got, "VALUE"), keys, got[max(0, len(got)-40):])
	}
}

// These replies are in progress while there is no channel, between the two leaders.
func TestStoppingLeaderCompletesRepliesThroughItsSuccessor(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Start(3).Leader()
		const size, keys = 8 << 10, 100 // several windows
		var clients sync.WaitGroup
		defer clients.Wait()
		for _, verb := range []string{"get", "gets", "gat 0", "gats 0"} {
			conn, replies := awaitReply(t, leader, fmt.Sprintf("set k 0 0 %d\r\n%s\r\n", size, strings.Repeat("v", size)))
			clients.Go(func() {
				defer conn.Close()
				line, err := replies.ReadString('\n')
				values := 0
				for line == "STORED\r\n" || line == "END\r\n" && values == keys {
					io.WriteString(conn, verb+strings.Repeat(" k", keys)+"\r\n")
					for values = 0; ; values++ {
						if line, err = replies.ReadString('\n'); !strings.HasPrefix(line, "VALUE") {
							break
						}
						replies.Discard(size + len("\r\n"))
					}
				}
				if values > 0 || line != "" {
					t.Errorf("%s: %d values of %d, then %q, %v", verb, values, keys, line, err)
				}
			})
		}
		leader.Stop()
	})
}

// awaitReply sends a request on a new connection, and waits until its reply begins.
func awaitReply(t *testing.T, m *clustertest.Member, request string) (net.Conn, *bufio.Reader) {
	conn := connect(t, m.Config.Memcache[0])
	_, err := io.WriteString(conn, request)
	check(t, err)
	replies := bufio.NewReader(conn)
	_, err = replies.Peek(1)
	check(t, err)
	return conn, replies
}
