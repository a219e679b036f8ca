package coordinate

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestReceiveWaitsInTurns(t *testing.T) {
	const short = 10 * time.Millisecond
	for _, c := range []struct {
		name    string
		turn    time.Duration
		replies []string // each after a short time; then the server is silent
		code    int
	}{
		{"a late message", short, []string{"EMPTY", "EMPTY", wire.ErrNoMemory, "MESSAGE box 1 #1\r\nx"}, exit.CodeOK},
		{"a stopping server", time.Hour, []string{"EMPTY"}, exit.CodeRefused},
		{"a full database", short, []string{wire.ErrNoMemory}, exit.CodeRefused},
		{"a dead path", short, nil, exit.CodeUnreachable},
	} {
		addr := testutil.Serve(t, func(conn net.Conn) {
			for lines, replies := bufio.NewScanner(conn), c.replies; lines.Scan(); {
				switch {
				case lines.Text() == "nowait":
					fmt.Fprint(conn, "OK\r\n")
				case !strings.HasPrefix(lines.Text(), "recv"):
					fmt.Fprint(conn, "VERSION 1.6.45-weensydb-0.7.0\r\n")
				case lines.Text() != fmt.Sprint("recv box ", c.turn.Milliseconds()):
					t.Errorf("%s: the request is %q", c.name, lines.Text())
					return
				case len(replies) > 0:
					time.Sleep(short)
					fmt.Fprint(conn, replies[0], "\r\n")
					replies = replies[1:]
				}
			}
		})
		conn, err := remote.Security{}.Dial(addr, testutil.Timeout)
		testutil.Must(t, err)
		if c.replies == nil {
			conn.Timeout = short
		}
		if _, err := receive(conn, "box", patient{}.limit(), c.turn); exit.Code(err) != c.code {
			t.Errorf("%s: %v", c.name, err)
		}
		conn.Close()
	}
}
