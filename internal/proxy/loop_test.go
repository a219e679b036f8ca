package proxy

import (
	"path/filepath"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil"
)

func TestLoopIsNamed(t *testing.T) {
	for name, login := range map[string]handshake.Options{"anonymous": {}, "login": {User: "app", Password: "secret"}} {
		for size := 1; size <= 2; size++ {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				server := startFake(t).addr
				var ring []*rig
				for range size {
					ring = append(ring, startProxy(t, server))
					ring[len(ring)-1].awaitReady()
				}
				// Otherwise the first proxy could complete a handshake through the second, before that joins the ring.
				for _, r := range ring {
					r.SetTarget(Target{Servers: "unix:" + filepath.Join(t.TempDir(), "absent"), Timeout: 2 * time.Second})
				}
				for i, r := range ring {
					r.SetTarget(Target{Servers: ring[(i+1)%size].addr, Options: login, Timeout: 2 * time.Second})
				}
				for _, r := range ring {
					testutil.Eventually(t, "the cause", func() bool { return r.Ready() == errLoop })
					if clients := r.proxy.Usage().Conns; clients > 50 {
						t.Errorf("the proxy has %d connections from itself", clients)
					}
				}
			})
		}
	}
}

func TestChainIsNoLoop(t *testing.T) {
	t.Parallel()
	inner := startProxy(t, openServer(t, weensydb.Config{}).MemcacheAddr())
	outer := startProxy(t, inner.addr)
	testutil.Talk(t, outer.dial(), set("k", "v", ""), "STORED\r\n")
	if outer.target.Load().loops(t.Context(), "") {
		t.Error("a chain counts as a loop")
	}
}

func TestLoopMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "every-proxy-is-a-loop", Test: "TestChainIsNoLoop", File: "loop.go",
			Old: "if strings.Contains(path, t.name) {", New: `if active && path != "" || strings.Contains(path, t.name) {`},
	})
}
