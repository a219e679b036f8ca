package rawsock

import (
	"io"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
)

func TestGaveUp(t *testing.T) {
	l := testutil.Listen(t)
	for _, waits := range []bool{false, true} {
		client := testutil.Dial(t, l.Addr().String())
		c, err := l.Accept()
		testutil.Must(t, err)
		defer c.Close()
		Control(c, func(fd int) {
			if !waits { // with MSG_MORE, the data leaves together with the FIN
				Control(client, func(fd int) { unix.Sendto(fd, []byte("x"), unix.MSG_MORE, nil) })
				client.(*net.TCPConn).CloseWrite()
				io.ReadAll(c)
			}
			testutil.Eventually(t, "the input is old", func() bool { return tcpInfo(fd).Last_data_recv > 100 })
			if waits && GaveUp(fd) {
				t.Error("a client that still waits has given up")
			}
			client.Close()
			io.ReadAll(c)
			if GaveUp(fd) != waits {
				t.Errorf("the client has waited: %v, and has given up: %v", waits, !waits)
			}
		})
	}
}
