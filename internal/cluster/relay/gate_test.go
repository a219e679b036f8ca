package relay

import (
	"log/slog"
	"net"
	"testing"

	"weensydb/internal/auth"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/server"
	"weensydb/wire"
)

// A refused connection in gate.silent would give its place to every later one.
func TestRefusedHandshakeLeavesNoPlace(t *testing.T) {
	own := certs.NewCA(t).Issue("server")
	guard, err := auth.Load(auth.Files{TLSCert: own.CertFile, TLSKey: own.KeyFile})
	if err != nil {
		t.Fatal(err)
	}
	f := New(Config{Server: server.Config{Guard: guard, MaxConns: 0, RequestTimeout: handshakeTimeout, Logger: slog.New(slog.DiscardHandler)}})
	near, far := net.Pipe()
	far.Close()
	f.admit(near, wire.Memcache)
	f.tasks.Wait()
	if err := f.Shutdown(t.Context()); err != nil || f.gate.silent.Len() != 0 {
		t.Fatalf("%d silent connections are left (%v)", f.gate.silent.Len(), err)
	}
}

// The HTTP listener calls Conns under the lock that it also takes to drop a connection.
func TestConnsTakesNoLock(t *testing.T) {
	f := New(Config{Server: server.Config{MaxConns: 1}})
	c := &client{front: f}
	f.add(c)
	counted := make(chan int, 1)
	f.mu.Lock()
	go func() { counted <- f.Conns() }()
	testutil.Eventually(t, "Conns returns", func() bool { return len(counted) > 0 })
	f.mu.Unlock()
	f.remove(c)
	if before, after := <-counted, f.Conns(); before != 1 || after != 0 {
		t.Errorf("counted %d and then %d connections, want 1 and 0", before, after)
	}
}
