package server_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/wire"
)

func TestReloadAppliesToOpenConnections(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	conns := map[string]*conn{}
	for _, user := range []string{"root", "app", "reader", "writer", "admin", "a", "b"} {
		conns[user] = db.as(t, user)
	}
	conns["a"].ask(t, "begin\r\nset shared:k 0 0 1\r\nx\r\n", "OK\r\nQUEUED\r\n")
	conns["root"].ask(t, "lock shared:l 600000\r\n", "LOCKED")
	readLine(conns["root"].in)
	conns["b"].send(t, "lock shared:l 1000 600000\r\n")
	widened := db.as(t, "writer")
	widened.send(t, "lock shared:l 1000 600000\r\n")
	testutil.Eventually(t, "two waiters", func() bool { return conns["root"].waiting(t, "shared:l") == 2 })

	db.reloadUsers(t, "root secret read,write,admin", "app secret read", "writer secret read,write",
		"admin changed admin", "a secret read,write a:", "b secret read,write b:", "new secret read")

	conns["app"].ask(t, "get k\r\ndelete k\r\n", "END\r\n"+denied)
	conns["writer"].ask(t, "get k\r\n", "END\r\n")
	conns["a"].ask(t, "commit\r\nget a:k\r\n", "ABORTED 1 "+denied+"END\r\n")
	conns["reader"].expectEOF(t)
	conns["admin"].expectEOF(t)
	conns["b"].expect(t, "BUSY\r\n")
	conns["b"].expectEOF(t)
	testutil.Eventually(t, "one waiter", func() bool { return conns["root"].waiting(t, "shared:l") == 1 })
	widened.Close()
	db.expectAbsent(t, "shared:k")

	db.as(t, "new")
	for _, cached := range []string{"reader", "admin"} {
		dial(t, db.MemcacheAddr()).ask(t, "auth "+cached+" secret\r\n", authFailure)
	}
}

// TestReloadEndsTheWaitOfABlockedClient revokes a waiter whose earlier replies do not fit in its
// socket. At which reply that happens depends on the system, so there are many clients.
func TestReloadEndsTheWaitOfABlockedClient(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	db := openWithUsers(t, nil)
	root := db.as(t, "root")
	root.ask(t, "set k 0 0 20000\r\n"+strings.Repeat("x", 20000)+"\r\nlock l 600000\r\n", "STORED\r\nLOCKED")
	readLine(root.in)
	for gets := 1; gets < 24; gets++ {
		c := db.as(t, "app")
		c.send(t, strings.Repeat("get k\r\n", gets)+"lock l 1000 600000\r\n")
		for range gets { // each lets the server take another turn
			root.waiting(t, "l")
		}
	}
	testutil.Eventually(t, "waiters", func() bool { return root.waiting(t, "l") != 0 })
	db.reloadUsers(t, "root secret read,write")
	testutil.Eventually(t, "no waiters", func() bool { return root.waiting(t, "l") == 0 })
}

func TestReloadEndsADump(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	db := openWithUsers(t, nil)
	for i := range 60_000 { // more than the sockets hold
		if err := db.Set(context.Background(), fmt.Sprintf("%0250d", i), nil); err != nil {
			t.Fatal(err)
		}
	}
	c := db.as(t, "root")
	c.ask(t, "lru_crawler metadump all\r\n", "OK\r\n")
	db.reloadUsers(t, "root secret read")
	if rest, _ := io.ReadAll(c.in); strings.HasSuffix(string(rest), "END\r\n") {
		t.Error("the dump was completed")
	}
}

// TestReloadUnderLoad replaces the certificate and the users, with valid and broken files, while
// clients connect, log in and send requests. None may notice.
func TestReloadUnderLoad(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	db := openTLS(t, ca, weensydb.SecurityFiles{AuthFile: authtest.File(t, testUsers...)}, nil)
	var (
		clients  sync.WaitGroup
		sessions atomic.Int64
		stop     atomic.Bool
	)
	session := func() error {
		raw, err := connect(db.MemcacheAddr())
		if err != nil {
			return err
		}
		defer raw.Close()
		c := withTLS(raw, db.tls)
		request, want := "auth a secret\r\n", "OK\r\n"
		for range 10 {
			io.WriteString(c, request)
			if got, err := c.take(len(want)); got != want {
				return fmt.Errorf("got %q, %v", got, err)
			}
			request, want = "mg a:k\r\nmg b:k\r\n", "EN\r\n"+denied
		}
		return nil
	}
	for range 4 {
		clients.Go(func() {
			for ; !stop.Load(); sessions.Add(1) {
				if err := session(); err != nil {
					t.Error(err)
					stop.Store(true)
				}
			}
		})
	}
	for i := 0; (i < 20 || sessions.Load() < 40) && !stop.Load(); i++ {
		replace(t, db.files, ca.Issue(fmt.Sprint("server", i)))
		db.reloadUsers(t, "a secret read a:", fmt.Sprintf("other%d secret read", i))
		good, _ := os.ReadFile(db.files.AuthFile)
		os.WriteFile(db.files.AuthFile, []byte("a broken\n"), 0o600)
		if db.Reload() == nil {
			t.Error("a broken file was accepted")
		}
		os.WriteFile(db.files.AuthFile, good, 0o600)
	}
	stop.Store(true)
	clients.Wait()
}

func TestLossOfRightsDuringARejectedValueKeepsTheConnection(t *testing.T) {
	db := openWithUsers(t, nil)
	c := db.as(t, "app")
	c.ask(t, "mn\r\ncas k x 0 2 1\r\nv", "MN\r\n")
	db.reloadUsers(t, "app secret read")
	c.ask(t, "v\r\nmn\r\n", wire.ErrFormat+"\r\nMN\r\n")
}
