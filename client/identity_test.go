package client_test

import (
	"bytes"
	"errors"
	"runtime"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func openAt(t *testing.T, addr, dir string) *weensydb.DB {
	t.Helper()
	return dbtest.Open(t, weensydb.Config{Memcache: []string{addr}, Dir: dir, Cache: dir == "", Memory: 32 << 20})
}

func identityOf(t *testing.T, db *weensydb.DB) string {
	t.Helper()
	identity, err := db.Identity(t.Context())
	must(t, err)
	if remote, err := openClient(t, db.MemcacheAddr()).Identity(t.Context()); remote != identity || len(identity) != 16 {
		t.Fatalf("the identity is %q, and for a client %q (%v)", identity, remote, err)
	}
	return identity
}

func TestWatchEndsInAnotherDatabase(t *testing.T) {
	t.Parallel()
	addr, dir, restored, ctx := testutil.ReserveAddr(t), t.TempDir(), t.TempDir(), t.Context()
	db := openAt(t, addr, dir)
	cl, identity := openClient(t, addr), identityOf(t, db)
	must(t, cl.Set(ctx, "k", []byte("old")))
	var backup bytes.Buffer
	must(t, db.Backup(ctx, &backup))
	_, err := wal.RestoreTo(wal.RestoreOptions{Dir: restored, Workers: 1}, &backup)
	must(t, err)
	must(t, db.Close())
	if db = openAt(t, addr, dir); identityOf(t, db) != identity {
		t.Error("a restart has changed the identity")
	}
	for _, other := range []string{t.TempDir(), restored} {
		position, err := cl.Position(ctx)
		must(t, err)
		w := startWatch(t, openClient(t, addr), "k")
		must(t, db.Close())
		db = openAt(t, addr, other)
		for range 3 {
			must(t, db.Set(ctx, "k", []byte("new")))
		}
		_, resumed := w.next()
		errs := []error{resumed}
		for _, events := range []func(func(client.Event, error) bool){
			cl.Watch(ctx, "k", client.After(position)),
			openClient(t, addr).Watch(ctx, "k", client.After(1), client.WithIdentity(identity)),
			db.Watch(ctx, "k", weensydb.After(1), weensydb.WithIdentity(identity)),
		} {
			events(func(_ client.Event, err error) bool { errs = append(errs, err); return false })
		}
		for i, err := range errs {
			if !errors.Is(err, client.ErrOtherDatabase) || !errors.Is(err, client.ErrCompacted) {
				t.Errorf("watch %d: %v", i, err)
			}
		}
		position, err = cl.Position(ctx)
		must(t, err)
		startWatch(t, cl, "k", client.After(position))
	}
}

func TestLeasesEndInAnotherDatabase(t *testing.T) {
	t.Parallel()
	addr, ctx := testutil.ReserveAddr(t), t.Context()
	acquire := func() (*client.Client, *client.Grant, *client.Message) {
		cl := openClient(t, addr)
		g, box := lock(t, mutexFor(cl, time.Hour)), cl.Mailbox("box")
		box.Lease = time.Hour
		must(t, box.Send(ctx, nil))
		m, err := box.Take(ctx)
		must(t, err)
		return cl, g, m
	}
	db := openAt(t, addr, t.TempDir())
	cl, oldGrant, oldMessage := acquire()
	must(t, db.Close())
	openAt(t, addr, t.TempDir())
	_, grant, message := acquire()
	if grant.Fence() != oldGrant.Fence() {
		t.Fatalf("the test needs equal fences, and has %d and %d", oldGrant.Fence(), grant.Fence())
	}
	oldMessage.Ack(ctx) // it succeeds if an attempt on a closed connection may have
	for name, err := range map[string]error{
		"Fenced": cl.Update(ctx, nil, func(tx *client.Tx) error { tx.Fenced(oldGrant); return nil }),
		"Tx.Ack": cl.Update(ctx, nil, func(tx *client.Tx) error { tx.Ack(oldMessage); return nil }),
	} {
		if !errors.Is(err, client.ErrLost) && !errors.Is(err, client.ErrUnknownOutcome) {
			t.Errorf("%s: %v", name, err)
		}
	}
	oldGrant.Unlock(ctx) // as Ack
	must(t, message.Ack(ctx))
	must(t, grant.Unlock(ctx))
}

func TestRenewalFailsInAnotherDatabase(t *testing.T) {
	t.Parallel()
	addr := testutil.ReserveAddr(t)
	db := openAt(t, addr, t.TempDir())
	old := lock(t, mutexFor(openClient(t, addr), 2*time.Second))
	must(t, db.Close())
	lock(t, mutexFor(openAt(t, addr, t.TempDir()), time.Hour))
	testutil.Eventually(t, "the loss", func() bool { return isLost(old) })
}

func TestOpenRefusesSeparateServers(t *testing.T) {
	t.Parallel()
	a, b := openAt(t, "127.0.0.1:0", ""), openAt(t, "127.0.0.1:0", "")
	if identityOf(t, a) == identityOf(t, b) {
		t.Error("two caches have one identity")
	}
	testutil.Eventually(t, "a refusal", func() bool { // after a pause, one may not have answered in time
		cl, err := client.Open(client.Config{Timeout: longWait, Addr: a.MemcacheAddr() + "," + b.MemcacheAddr()})
		if err == nil {
			cl.Close()
		}
		return errors.Is(err, client.ErrNotOneCluster)
	})
}

func TestQuietWatchSurvivesARestart(t *testing.T) {
	t.Parallel()
	addr, dir, ctx := testutil.ReserveAddr(t), t.TempDir(), t.Context()
	db := openAt(t, addr, dir)
	cl := openClient(t, addr)
	w := startWatch(t, cl, "k")
	for range 24 { // several times the retained log
		must(t, db.Set(ctx, "other", make([]byte, 900<<10)))
	}
	must(t, db.Close())
	must(t, openAt(t, addr, dir).Set(ctx, "k", []byte("v")))
	if runtime.GOOS == "linux" { // the client notices the restart before the watch has read its last position
		_, err := cl.Get(ctx, "k")
		must(t, err)
	}
	w.want("k=v")
}
