package client_test

import (
	"bufio"
	"cmp"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// wantValue checks the value of a key.
func wantValue(t *testing.T, cl client.Cache, key, want string) {
	t.Helper()
	if item, err := cl.Get(t.Context(), key); err != nil || string(item.Value) != want {
		t.Errorf("%s is %q, %v; want %q", key, item.Value, err, want)
	}
}

// TestDeclinedRequestsAreResent changes the leader in the middle of every kind of call, with
// a list of addresses and with a single one.
func TestDeclinedRequestsAreResent(t *testing.T) {
	t.Parallel()
	for _, listed := range []bool{true, false} {
		cluster := testutil.NewFakeCluster(t, openServer(t).MemcacheAddr())
		addr, ctx := cluster.Addrs[1], t.Context()
		if listed {
			addr = cluster.List()
		}
		cluster.FailAt("mn", testutil.Resign) // in the greeting
		cl := openClient(t, addr)
		must(t, cl.Set(ctx, "n", []byte("0")))
		appendX := func(tx *client.Tx) error {
			item, _ := tx.Get("log")
			return tx.Set("log", append(item.Value, 'x'))
		}
		update := func() error { return cl.Update(ctx, []string{"log"}, appendX) }
		for _, step := range []struct {
			at   string
			call func() error
		}{
			{"incr", func() error { _, err := cl.Increment(ctx, "n", 1); return err }},
			{"mg b", func() error { _, err := cl.GetMulti(ctx, "a", "b"); return err }},
			{"ms log", update},
			{"commit", update},
			{"prepare t", func() error { return cl.Prepare(ctx, "t", []string{"log"}, appendX) }},
			{"prepared", func() error { _, err := cl.Prepared(ctx); return err }},
			{"commit t", func() error { return cl.CommitPrepared(ctx, "t") }},
			{"send", func() error { return cl.Mailbox("box").Send(ctx, []byte("m")) }},
			{"reserve", func() error { _, err := cl.Mailbox("box").Receive(ctx); return err }},
			{"list", func() (err error) {
				for _, err = range cl.All(ctx, "") {
				}
				return err
			}},
		} {
			cluster.FailAt(step.at, testutil.Resign)
			if err := step.call(); err != nil || !cluster.Failed() {
				t.Errorf("%s at %s: %v; leader changed: %v", step.at, addr, err, cluster.Failed())
			}
		}
		var callers sync.WaitGroup
		cluster.FailAt("incr", testutil.Resign)
		for range 50 {
			callers.Go(func() {
				if _, err := cl.Increment(ctx, "n", 1); err != nil {
					t.Error(err)
				}
			})
		}
		callers.Wait()
		wantValue(t, cl, "n", "51")
		wantValue(t, cl, "log", "xxx")
	}
}

func TestLostLeaderFailsNoCall(t *testing.T) {
	t.Parallel()
	cluster := testutil.NewFakeCluster(t, openServer(t).MemcacheAddr())
	cl, ctx := openClient(t, cluster.List()), t.Context()
	for _, fault := range []testutil.Fault{testutil.Crash, testutil.Depose} {
		must(t, cl.Set(ctx, "n", []byte("0")))
		cluster.FailAt("incr", fault)
		if n, err := cl.Increment(ctx, "n", 1); n != 1 || !cluster.Failed() {
			t.Errorf("fault %d: got %d, %v", fault, n, err)
		}
		cluster.FailAt("mg n", fault)
		wantValue(t, cl, "n", "1")

		cluster.FailAt("lock", fault)
		grant, err := cl.Mutex("m").TryLock(ctx)
		must(t, err)
		cluster.FailAt("unlock", fault)
		must(t, grant.Unlock(ctx))
	}
}

// TestFrozenLeaderIsGivenUp has a timeout that never expires, so only the other address's
// answer can end the wait of a read, and that of a waiter for a lock.
func TestFrozenLeaderIsGivenUp(t *testing.T) {
	t.Parallel()
	db := openServer(t)
	cluster := testutil.NewFakeCluster(t, db.MemcacheAddr())
	cl := dbtest.Connect(t, client.Config{Addr: cluster.List(), Timeout: time.Hour})
	must(t, cl.Set(t.Context(), "k", []byte("v")))
	held, err := db.Mutex("m").Lock(t.Context())
	must(t, err)
	var waiter sync.WaitGroup
	waiter.Go(func() {
		if _, err := cl.Mutex("m").Lock(t.Context()); err != nil {
			t.Error(err)
		}
	})
	testutil.Eventually(t, "a waiter", func() bool { return strings.HasSuffix(tell(t, db, "locks\r\n"), " 1") })
	cluster.FailAt("mg k", testutil.Freeze)
	wantValue(t, cl, "k", "v")
	must(t, held.Unlock(t.Context()))
	waiter.Wait()
}

func TestValidateList(t *testing.T) {
	for list, ok := range map[string]bool{"a:1, b:2": true, "unix:/a,b": true, "a:1,": false, "a:1,b": false, "a:1,unix:": false} {
		if err := (client.Config{Addr: list}).Validate(); (err == nil) != ok {
			t.Errorf("%q: %v", list, err)
		}
	}
}

// TestAllContinuesAtNextLeader has a first listing that breaks, and a second in another order.
// Its server is memcached.
func TestAllContinuesAtNextLeader(t *testing.T) {
	t.Parallel()
	var listings atomic.Int32
	node := testutil.Serve(t, func(c net.Conn) {
		for in := bufio.NewScanner(c); in.Scan(); {
			verb, _, _ := strings.Cut(in.Text(), " ")
			if verb == "lru_crawler" && listings.Add(1) == 1 {
				io.WriteString(c, "key=a size=1\nkey=b size=1\nkey=")
				return
			}
			io.WriteString(c, cmp.Or(map[string]string{
				"role": "ROLE leader", "list": "ERROR", "version": "VERSION 1.6.45", "mn": "MN", "mg": "VA 1 f0 c1 t-1\r\nv",
				"lru_crawler": "key=c size=1\nkey=b size=1\nkey=a size=1\nEND",
			}[verb], "OK")+"\r\n")
		}
	})
	var keys []string
	for item, err := range openClient(t, node+","+node).All(t.Context(), "") {
		must(t, err)
		keys = append(keys, item.Key)
	}
	if got := strings.Join(keys, ""); got != "abc" {
		t.Errorf("got the keys %q", got)
	}
}

func TestRenewalAcrossFailover(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	cluster := testutil.NewFakeCluster(t, openServer(t).MemcacheAddr())
	mutex := openClient(t, cluster.List()).Mutex("m")
	mutex.TTL = 16 * time.Second // a holder tolerates a pause of half of it
	grant, err := mutex.Lock(t.Context())
	must(t, err)
	for _, fault := range []testutil.Fault{testutil.Depose, testutil.Resign} {
		cluster.FailAt("renew", fault)
		testutil.Eventually(t, "another renewal", cluster.Failed)
	}
	if isLost(grant) {
		t.Error("the lock was lost")
	}
	must(t, grant.Unlock(t.Context()))
}
