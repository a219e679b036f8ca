package testutil

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"weensydb/internal/base/sys/errno"
)

// NeedUnixSockets calls Lacks if the system has no Unix sockets. Windows has them, but Wine does not.
func NeedUnixSockets(t testing.TB) {
	t.Helper()
	if _, err := net.Dial("unix", "no such socket"); errno.Is(err, syscall.EAFNOSUPPORT) {
		Lacks(t, "Unix sockets")
	}
}

// NeedUDP calls Lacks if Go cannot open a UDP socket. On Windows it sets SIO_UDP_NETRESET, which Wine does not have.
func NeedUDP(t testing.TB) {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if errno.Is(err, syscall.EOPNOTSUPP) {
		Lacks(t, "UDP sockets: "+err.Error())
	}
	Must(t, err)
	c.Close()
}

// SocketDir is like t.TempDir, but its path is short enough for Unix sockets. It calls NeedUnixSockets.
func SocketDir(t testing.TB) string {
	t.Helper()
	NeedUnixSockets(t)
	dir, err := os.MkdirTemp("", "weensy")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// PeerAddrs returns free local addresses for the peers "1", "2", ... on the network
// "tcp", "udp" or "unix".
func PeerAddrs[ID ~string](t testing.TB, network string, count int) map[ID]string {
	t.Helper()
	host := "127.0.0.1"
	if runtime.GOOS == "linux" { // on its own address, nothing takes the port before the peer does
		host = fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
	}
	var dir string
	switch network {
	case "unix":
		dir = SocketDir(t)
	case "udp":
		NeedUDP(t)
	}
	all := map[ID]string{}
	for i := 1; i <= count; i++ {
		id := ID(fmt.Sprint(i))
		switch network {
		case "unix":
			all[id] = "unix:" + filepath.Join(dir, string(id))
		case "udp":
			c, err := net.ListenPacket("udp", host+":0")
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			all[id] = "udp:" + c.LocalAddr().String()
		default:
			l, err := net.Listen("tcp", host+":0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			all[id] = l.Addr().String()
		}
	}
	return all
}
