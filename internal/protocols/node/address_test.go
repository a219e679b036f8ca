package node

import (
	"net"
	"testing"

	"weensydb/internal/testutil"
)

// TestLargestDatagram can fail only on a system that limits a datagram to the send buffer, such as macOS.
func TestLargestDatagram(t *testing.T) {
	testutil.NeedUDP(t)
	listener, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	conn, err := address{"udp", listener.LocalAddr().String()}.dial(t.Context())
	must(t, err)
	defer conn.Close()
	_, err = conn.Write(make([]byte, maxFrame))
	must(t, err)
}
