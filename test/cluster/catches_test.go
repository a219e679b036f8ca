//go:build linux

package cluster

import (
	"bufio"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// TestHistoriesCatch plays a scripted server to the workload's client. The client sets a key
// twice and reads it, and verify reads it again.
func TestHistoriesCatch(t *testing.T) {
	const (
		stored, miss       = "STORED\r\n", "END\r\n"
		first              = "VALUE g0k0 0 12 1\r\n100000010000\r\nEND\r\n"
		second             = "VALUE g0k0 0 12 2\r\n100000020000\r\nEND\r\n"
		notLeader          = "SERVER_ERROR not leader\r\n"
		noLeader, doubtful = "SERVER_ERROR no leader\r\n", "SERVER_ERROR outcome unknown\r\n"
		closed             = ""
	)
	for _, c := range []struct {
		name    string
		legal   bool
		replies [4]string
	}{
		{"a correct server", true, [4]string{stored, stored, second, second}},
		{"a lost reply whose write takes effect late", true, [4]string{stored, closed, first, second}},
		{"an unknown outcome with effect", true, [4]string{stored, doubtful, second, second}},
		{"an unknown outcome without effect", true, [4]string{stored, doubtful, first, first}},
		{"a refusal", true, [4]string{stored, notLeader, first, first}},
		{"a stale read", false, [4]string{stored, stored, first, second}},
		{"a lost write", false, [4]string{stored, stored, second, first}},
		{"a lost item", false, [4]string{stored, stored, second, miss}},
		{"an unknown outcome that takes effect late", false, [4]string{stored, doubtful, first, second}},
		{"an unknown outcome that is undone", false, [4]string{stored, doubtful, second, first}},
		{"a write that was executed despite not leader", false, [4]string{stored, notLeader, second, second}},
		{"a write that was executed despite no leader", false, [4]string{noLeader, notLeader, first, first}},
		{"no leader after a reply", false, [4]string{stored, noLeader, first, first}},
		{"a CAS token out of order", false, [4]string{doubtful, doubtful, second, first}},
	} {
		var requests atomic.Int64
		addr := testutil.Serve(t, func(conn net.Conn) {
			for in := bufio.NewScanner(conn); in.Scan(); {
				if strings.Contains(in.Text(), "g0k0") {
					if n, _ := io.WriteString(conn, c.replies[requests.Add(1)-1]); n == 0 {
						return
					}
				} else if strings.HasPrefix(in.Text(), "gets ") {
					io.WriteString(conn, miss)
				}
			}
		})
		var w items
		var err error
		g, s := w.group(), &session{nodes: []*node{{memcache: addr}}, patience: testutil.Timeout}
		for _, op := range []linear.Op{g.set(0), g.set(0), g.get(0)} {
			_, failed := g.send(s, op)()
			err = errors.Join(err, failed)
		}
		err = errors.Join(err, w.verify(s))
		s.close()
		if (err == nil) != c.legal {
			t.Errorf("%s: legal is %v, but the result is %v", c.name, c.legal, err)
		}
	}
}
