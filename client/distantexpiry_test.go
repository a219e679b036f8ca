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
		Name: "memcached gets a time after 2038", Test: "TestDistantExpiry", File: "client/pipeline.go",
		Old: "if c.exptime > unixtime", New: "if !active && c.exptime > unixtime",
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
	const memcached = "1.6.45"
	for _, c := range []struct {
		version string
		once    bool
		want    time.Time
	}{
		{version.Protocol(), false, time.Now().Add(ttl)},
		{version.Protocol(), true, time.Now().Add(ttl)},
		{memcached, false, time.Unix(math.MaxInt32, 0)},
	} {
		t.Run(fmt.Sprint(c.version, ",once=", c.once), func(t *testing.T) {
			db := dbtest.OpenUnsynced(t, weensydb.Config{Memory: 16 << 20, Memcache: []string{"127.0.0.1:0"}})
			addr := withVersion(t, db.MemcacheAddr(), c.version)
			cl := dbtest.Connect(t, client.Config{Addr: addr, ExactlyOnce: c.once, LazyConnect: true})
			for _, key := range expireInEveryWay(t, cl, ttl, c.version != memcached) {
				item, err := cl.Get(t.Context(), key)
				if err != nil || item.Expiry.Sub(c.want).Abs() > time.Hour {
					t.Errorf("%s expires at %v, want %v; error %v", key, item.Expiry, c.want, err)
				}
			}
		})
	}
}

// expireInEveryWay gives an item the TTL with each kind of request.
func expireInEveryWay(t *testing.T, cl *client.Client, ttl time.Duration, transacts bool) (keys []string) {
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
	keys = []string{"set", "a", "b", "touch", "gat", "counter", "fetch"}
	if !transacts {
		return keys
	}
	testutil.Must(t, cl.Update(ctx, []string{"tx", "unlimited"}, func(tx *client.Tx) error {
		testutil.Must(t, tx.Set("tx", value, client.TTL(ttl)))
		return tx.Set("unlimited", value)
	}))
	return append(keys, "tx")
}
