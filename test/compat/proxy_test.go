//go:build integration && unix

package compat

import (
	"fmt"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
)

// startProxy returns when the proxy accepts connections.
func (m *mixedCluster) startProxy(program, addr, servers string) *testutil.Child {
	proxy := m.spawn(program, "proxy", "--listen", addr, "--server", servers, "--timeout", testutil.Timeout.String())
	testutil.Retry(m.t, func() error {
		conn, err := testutil.Connect(addr)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return proxy
}

// checkProxy writes through a node of either program.
func (m *mixedCluster) checkProxy(n *node) {
	m.t.Helper()
	if n.proxy == "" {
		n.proxy = testutil.ReserveAddr(m.t)
		m.startProxy(current, n.proxy, n.memcache)
	}
	text, binary := testutil.Dial(m.t, n.proxy), testutil.Dial(m.t, n.proxy)
	defer text.Close()
	defer binary.Close()
	key := fmt.Sprint("proxied", m.checks)
	testutil.Talk(m.t, text, "set "+key+" 0 0 1 noreply\r\n1\r\nincr "+key+" 1\r\n", "2\r\n")
	increment, noop := packet.Packet{Op: packet.IncrQ, Key: key, Extras: packet.Counter(1, 0, 0)}, packet.Packet{Op: packet.Noop}
	testutil.Talk(m.t, binary, packet.Requests(increment, noop), packet.Replies(noop))
	testutil.Talk(m.t, text, "incr "+key+" 1\r\ndelete "+key+"\r\n", "4\r\nDELETED\r\n")
}
