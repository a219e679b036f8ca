package peer_test

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"go.uber.org/goleak"

	"weensydb/internal/testutil"
)

const longWait = testutil.Timeout

// TestMain makes the test binary a peer, if a test has started it as one.
func TestMain(m *testing.M) {
	if text := os.Getenv(childVariable); text != "" {
		if err := work(text); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	goleak.VerifyTestMain(m)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// addresses finds places for peers "1", "2", ...
func addresses(t testing.TB, network string, count int) map[string]string {
	t.Helper()
	host := "127.0.0.1"
	if runtime.GOOS == "linux" { // nobody else takes the port before the node does
		host = fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
	}
	// The path of a socket must be short.
	dir, err := os.MkdirTemp("", "peer")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	all := map[string]string{}
	for i := 1; i <= count; i++ {
		id := fmt.Sprint(i)
		switch network {
		case "unix":
			all[id] = "unix:" + filepath.Join(dir, id)
		case "udp":
			c, err := net.ListenPacket("udp", host+":0")
			must(t, err)
			defer c.Close()
			all[id] = "udp:" + c.LocalAddr().String()
		default:
			l, err := net.Listen("tcp", host+":0")
			must(t, err)
			defer l.Close()
			all[id] = l.Addr().String()
		}
	}
	return all
}
