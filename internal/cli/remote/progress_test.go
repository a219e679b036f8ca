package remote

import (
	"bufio"
	"net"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestAskSnapshotSkipsProgress(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer l.Close()
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			reply := "ERROR\r\n"
			if lines.Text() == "snapshot progress 60000" {
				reply = "PROGRESS\r\nPROGRESS\r\nSNAPSHOT 7 100\r\n"
			}
			for _, b := range []byte(reply) {
				conn.Write([]byte{b})
			}
		}
	}()
	c, err := (Security{}).Dial(l.Addr().String(), time.Hour)
	testutil.Must(t, err)
	defer c.Close()
	if r, err := c.AskSnapshot("snapshot", wire.ReplySnapshot); err != nil || r.ID != 7 {
		t.Errorf("got %+v and %v", r, err)
	}
}
