package client

import (
	"bufio"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/testutil/simnet"
)

// TestRenewalGoesRound: a firewall has forgotten the existing connections, but new ones work.
func TestRenewalGoesRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1)
		defer network.Close()
		server := network.NewHost().Start()
		defer server.Kill()
		listener, err := server.Listen(":11211")
		must(t, err)
		var forgotten atomic.Bool
		go func() {
			for {
				c, err := listener.Accept()
				if err != nil {
					return
				}
				old := !forgotten.Load()
				go greeted(eachLine(func(line string) string {
					switch {
					case old && forgotten.Load():
						return ""
					case strings.HasPrefix(line, "lock"):
						return "LOCKED 7 15000 0\r\n"
					case strings.HasPrefix(line, "renew"):
						return "RENEWED 15000\r\n"
					}
					return "MN\r\n"
				}))(bufio.NewReader(c), c)
			}
		}()

		cl, err := Open(Config{Addr: listener.Addr().String(), Conns: 1, Timeout: longWait})
		must(t, err)
		defer cl.Close()
		g, err := cl.Mutex("a").Lock(t.Context())
		must(t, err)
		forgotten.Store(true)
		if chans.ClosedWithin(g.Lost(), time.Minute) {
			t.Fatal("the lock was lost, although the server could be reached all the time")
		}
	})
}
