package client_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/base/version"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// These mutants are built together with those of Fetch.
var (
	uncappedMutant = testutil.Mutant{
		Name: "an old server gets a time after 2038", Test: "TestDistantExpiry", File: "client/pipeline.go",
		Old: "if c.exptime > p.maxExptime", New: "if !active && c.exptime > p.maxExptime",
	}
	truncatedMutant = testutil.Mutant{
		Name: "the server keeps 32 bits of a time", Test: "TestDistantExpiry", File: "internal/server/plan.go",
		Old: "return min(exptime,", New: "if active { exptime = int64(uint32(exptime)) }; return min(exptime,",
	}
)

// withVersion returns the address of a proxy that replaces the server's version.
func withVersion(t *testing.T, addr, reported string) string {
	return testutil.Serve(t, func(conn net.Conn) {
		server, err := testutil.Connect(addr)
		if err != nil {
			return
		}
		go func() {
			io.Copy(server, conn)
			server.Close()
		}()
		for lines := bufio.NewScanner(server); lines.Scan(); {
			io.WriteString(conn, strings.Replace(lines.Text(), version.Protocol(), reported, 1)+"\r\n")
		}
	})
}

func TestDistantExpiry(t *testing.T) {
	t.Parallel()
	const ttl = 100 * 365 * 24 * time.Hour
	capped := time.Unix(math.MaxInt32, 0)
	expiries := map[string]time.Time{
		version.Protocol(): time.Now().Add(ttl), "1.6.45-weensydb-0.6.0": capped, "1.6.45": capped,
	}
	for reported, want := range expiries {
		for _, once := range []bool{false, true} {
			t.Run(fmt.Sprint(reported, ",once=", once), func(t *testing.T) {
				db := dbtest.OpenUnsynced(t, weensydb.Config{Memory: 16 << 20, Memcache: []string{"127.0.0.1:0"}})
				addr := withVersion(t, db.MemcacheAddr(), reported)
				cl := dbtest.Connect(t, client.Config{Addr: addr, ExactlyOnce: once, LazyConnect: true})
				for _, key := range expireInEveryWay(t, cl, ttl) {
					item, err := cl.Get(t.Context(), key)
					if err != nil || item.Expiry.Sub(want).Abs() > time.Hour {
						t.Errorf("%s expires at %v, want %v; error %v", key, item.Expiry, want, err)
					}
				}
			})
		}
	}
}

// expireInEveryWay gives an item the TTL with each kind of request.
func expireInEveryWay(t *testing.T, cl *client.Client, ttl time.Duration) (keys []string) {
	ctx, value := t.Context(), []byte("v")
	testutil.Must(t, cl.Set(ctx, "set", value, client.TTL(ttl)))
	testutil.Must(t, cl.SetMulti(ctx, map[string][]byte{"a": value, "b": value}, client.TTL(ttl)))
	testutil.Must(t, cl.SetMulti(ctx, map[string][]byte{"touch": value, "gat": value}))
	testutil.Must(t, cl.Touch(ctx, "touch", ttl))
	item, err := cl.GetAndTouch(ctx, "gat", ttl)
	testutil.Must(t, err)
	testutil.Must(t, cl.CompareAndSwap(ctx, item))
	_, err = cl.IncrementOrAdd(ctx, "counter", 1, 1, ttl)
	testutil.Must(t, err)
	_, err = client.Fetch(ctx, cl, "fetch", ttl, func(context.Context) ([]byte, error) { return value, nil })
	testutil.Must(t, err)
	testutil.Must(t, cl.Update(ctx, []string{"tx", "unlimited"}, func(tx *client.Tx) error {
		testutil.Must(t, tx.Set("tx", value, client.TTL(ttl)))
		return tx.Set("unlimited", value)
	}))
	return []string{"set", "a", "b", "touch", "gat", "counter", "fetch", "tx"}
}
