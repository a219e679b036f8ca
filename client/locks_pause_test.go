//go:build unix

package client_test

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// TestPausedHolder: RELIABILITY, the resource must reject old tokens. A holder is stopped
// beyond its lease, another gets the lock and writes, and the first goes on. What it
// writes without its fence overwrites, which shows that the test bites; with its fence it
// is refused.
func TestPausedHolder(t *testing.T) {
	testutil.SoakOnly(t)
	server := openServer(t)
	holder := holderRole.Start(t, server.MemcacheAddr())
	holder.Expect(t, "holding <nil>")
	must(t, holder.Process.Signal(syscall.SIGSTOP))
	db := openClient(t, server.MemcacheAddr())
	heir := lock(t, db.Mutex("job"))
	for _, key := range []string{"unfenced", "fenced"} {
		must(t, db.Update(t.Context(), []string{key}, func(tx *client.Tx) error {
			tx.Fenced(heir)
			return tx.Set(key, []byte("the heir"))
		}))
	}
	must(t, holder.Process.Signal(syscall.SIGCONT))
	fmt.Fprintln(holder.Stdin)
	holder.Expect(t, "unfenced: <nil>")
	holder.Expect(t, `fenced: Update "job": lost: the lease has ended`)
	holder.Expect(t, "lost")
	wantValue(t, db, "unfenced", "the sleeper")
	wantValue(t, db, "fenced", "the heir")
	must(t, heir.Unlock(t.Context()))
}

// TestSilentServer: a server that does not answer keeps nobody from knowing that a lease is
// over, nor from leaving; and when it goes on, what it then grants to those who have left
// is given back, not held for an hour.
func TestSilentServer(t *testing.T) {
	testutil.SoakOnly(t)
	server := dbtest.StartServer(t)
	// With one connection the server sees the requests in their order.
	db := dbtest.Connect(t, client.Config{Addr: server.Addr, Timeout: longWait, Conns: 1})
	short := db.Mutex("short")
	short.TTL = 200 * time.Millisecond
	g := lock(t, short)
	must(t, server.Process.Signal(syscall.SIGSTOP))
	waitLost(t, g)

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	long := db.Mutex("long")
	long.TTL = time.Hour
	if _, err := long.Lock(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a Lock that nobody answers: %v", err)
	}
	must(t, server.Process.Signal(syscall.SIGCONT))
	must(t, lock(t, long).Unlock(t.Context()))
}

// TestSilentServerQueue is the same for one who waits in the queue already, and whose turn
// comes when it has gone.
func TestSilentServerQueue(t *testing.T) {
	testutil.SoakOnly(t)
	server := dbtest.StartServer(t)
	db := openClient(t, server.Addr)
	m := db.Mutex("long")
	m.TTL = time.Hour
	holder := lock(t, m)
	ctx, cancel := context.WithCancel(t.Context())
	left := make(chan error)
	go func() {
		_, err := m.Lock(ctx)
		left <- err
	}()
	time.Sleep(50 * time.Millisecond) // on a busy machine it may not wait yet: that is the test above
	must(t, server.Process.Signal(syscall.SIGSTOP))
	cancel()
	if err := <-left; !errors.Is(err, context.Canceled) {
		t.Errorf("who leaves the queue is told %v", err)
	}
	must(t, server.Process.Signal(syscall.SIGCONT))
	must(t, holder.Unlock(t.Context()))
	must(t, lock(t, m).Unlock(t.Context()))
}
