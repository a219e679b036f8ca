package client_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// TestLockOutlivesRestart: the server is killed and started again while one client holds a
// lock and another waits for it. Neither notices: the lock is held by one at a time, with
// growing fences.
func TestLockOutlivesRestart(t *testing.T) {
	server := dbtest.StartServer(t)
	db := openClient(t, server.Addr)
	m := db.Mutex("a")
	m.TTL = time.Hour
	first := lock(t, m)
	next := make(chan *client.Grant)
	go func() {
		g, err := m.Lock(t.Context())
		if err != nil {
			t.Error(err)
		}
		next <- g
	}()
	server.Kill()
	server.Start(t)
	select {
	case <-next:
		t.Fatal("two hold the lock")
	case <-time.After(10 * time.Millisecond): // more would show more, but it is not what is tested
	}
	must(t, first.Unlock(t.Context()))
	g := testutil.Receive(t, "the waiter gets the lock", next)
	if g == nil || g.Fence() <= first.Fence() {
		t.Errorf("%+v after fence %d", g, first.Fence())
	}
}

// TestLostWithServer: a holder learns that its lease is over from a server that is dead.
func TestLostWithServer(t *testing.T) {
	testutil.SoakOnly(t)
	server := dbtest.StartServer(t)
	m := openClient(t, server.Addr).Mutex("a")
	m.TTL = 200 * time.Millisecond
	g := lock(t, m)
	server.Kill()
	waitLost(t, g)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := g.Unlock(ctx); err == nil {
		t.Error("a server that is dead has unlocked")
	}
}

// holderRole is a client of the server at that address, which holds
// a lock, waits for a line, and then writes as if it still held it.
const holderRole = testutil.Role[string]("WEENSYDB_CLIENT_HOLDER")

func hold(addr string) error {
	ctx := context.Background()
	db, err := client.Open(client.Config{Addr: addr, Timeout: longWait})
	if err != nil {
		return err
	}
	m := db.Mutex("job")
	m.TTL = time.Second
	g, err := m.Lock(ctx)
	fmt.Println("holding", err)
	bufio.NewReader(os.Stdin).ReadString('\n')

	err = db.Set(ctx, "unfenced", []byte("the sleeper"))
	fmt.Println("unfenced:", err)
	err = db.Update(ctx, []string{"fenced"}, func(tx *client.Tx) error {
		tx.Fenced(g)
		return tx.Set("fenced", []byte("the sleeper"))
	})
	fmt.Println("fenced:", err)
	<-g.Lost()
	fmt.Println("lost")
	return nil
}
