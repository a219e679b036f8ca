package serve

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"weensydb/internal/server/endpoint"
)

// receiveBuffer returns the size of the receive buffer with which a client connection starts.
func receiveBuffer(t *testing.T) (size int) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := endpoint.ListenTCP("tcp", "127.0.0.1:0")
	must(err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	must(err)
	defer client.Close()
	conn, err := listener.Accept()
	must(err)
	defer conn.Close()
	socket, err := conn.(*net.TCPConn).SyscallConn()
	must(err)
	must(socket.Control(func(fd uintptr) { size, err = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF) }))
	must(err)
	return size
}

func TestReceiveBuffersUnderLimits(t *testing.T) {
	defer limitReceiveBuffers(0)
	automatic := receiveBuffer(t)
	for usable, want := range map[int64]int{0: automatic, 256 * mib: 256 << 10, 257 * mib: automatic} {
		limitReceiveBuffers(usable)
		if got := receiveBuffer(t); got != want {
			t.Errorf("with %d MiB, the buffer has %d bytes, want %d", usable/mib, got, want)
		}
	}
}
