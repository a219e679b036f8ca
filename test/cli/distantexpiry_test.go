//go:build integration

package cli

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/testutil/packet"
)

// distantTimes maps times on the wire to the Unix seconds that are stored.
var distantTimes = map[int64]int64{
	1 << 31: 1 << 31, 1<<32 - 1: 1<<32 - 1, 1 << 32: 1 << 32, 1<<32 + 1: 1<<32 + 1,
	253402300799: 253402300799, 1 << 48: 253402300799, math.MaxInt64: 253402300799,
}

// expiringRequests give an existing key an expiry time.
var expiringRequests = []struct{ request, reply string }{
	{"set KEY 0 TIME 1\r\n1", "STORED"},
	{"replace KEY 0 TIME 1\r\n1", "STORED"},
	{"md KEY q\r\nadd KEY 0 TIME 1\r\n1", "STORED"},
	{"touch KEY TIME", "TOUCHED"},
	{"gat TIME KEY", "VALUE KEY 0 1\r\n1\r\nEND"},
	{"ms KEY 1 TTIME\r\n1", "HD"},
	{"mg KEY TTIME", "HD"},
	{"md KEY I TTIME", "HD"},
	{"ma KEY TTIME", "HD"},
	{"md KEY q\r\nma KEY NTIME", "HD"},
	{"md KEY q\r\nmg KEY NTIME", "HD W"},
}

// dialAnyNetwork is testutil.Dial, but also reaches a simulated cluster.
func dialAnyNetwork(t *testing.T, addr string) net.Conn {
	conn, err := network.Default.Dial(t.Context(), addr)
	testutil.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	testutil.Must(t, conn.SetDeadline(time.Now().Add(testutil.Timeout)))
	return conn
}

// storeDistantItems returns the expiry of each key in Unix seconds.
func storeDistantItems(t *testing.T, addr string) map[string]int64 {
	expiries := map[string]int64{}
	text, binary := dialAnyNetwork(t, addr), dialAnyNetwork(t, addr)
	defer text.Close()
	defer binary.Close()
	for sent, stored := range distantTimes {
		for i, c := range expiringRequests {
			key := fmt.Sprint(sent, "-", i)
			fill := strings.NewReplacer("KEY", key, "TIME", fmt.Sprint(sent)).Replace
			testutil.Talk(t, text, fill("ms KEY 1 q\r\n1\r\n"+c.request+"\r\n"), fill(c.reply+"\r\n"))
			expiries[key] = stored
		}
	}
	for _, at := range []uint32{1 << 31, math.MaxUint32} {
		set := packet.Packet{Op: packet.Set, Key: fmt.Sprint(at, "-binary"), Extras: packet.Words(0, at)}
		_, err := io.WriteString(binary, packet.Requests(set))
		testutil.Must(t, err)
		_, err = packet.ReadReply(binary)
		testutil.Must(t, err)
		expiries[set.Key] = int64(at)
	}
	return expiries
}

// wantExpiries checks a dump, whose times may differ by tolerance seconds.
func wantExpiries(t *testing.T, addr string, expiries map[string]int64, tolerance int64) {
	t.Helper()
	conn := dialAnyNetwork(t, addr)
	defer conn.Close()
	_, err := io.WriteString(conn, "lru_crawler metadump all\r\nquit\r\n")
	testutil.Must(t, err)
	dump, err := io.ReadAll(conn)
	testutil.Must(t, err)
	for key, want := range expiries {
		_, rest, _ := strings.Cut(string(dump), "key="+key+" exp=")
		var got int64
		if _, err := fmt.Sscan(rest, &got); err != nil || max(got-want, want-got) > tolerance {
			t.Errorf("%s expires at %d, want %d", key, got, want)
		}
	}
}

func TestDistantExpirySurvivesRestartAndImport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	db, source := clitest.OpenIn(t, dir)
	expiries := storeDistantItems(t, source)
	testutil.Must(t, db.Close())
	db, source = clitest.OpenIn(t, dir)
	wantExpiries(t, source, expiries, 0)

	testutil.Must(t, db.Set(t.Context(), "embedded", nil, weensydb.ExpireAt(time.Unix(1<<50, 0))))
	expiries["embedded"] = 253402300799
	for _, command := range []string{"export", "backup"} {
		file := filepath.Join(t.TempDir(), command)
		clitest.Succeed(t, "", command, file, "--server", source)
		weensy, memcache := clitest.Open(t)
		if output := clitest.Succeed(t, "", "import", file, "--server", weensy); strings.Contains(output, "2038") {
			t.Errorf("the import of the %s prints %q", command, output)
		}
		moved, won := maps.Clone(expiries), "HD Z\r\n"
		if command == "export" { // it omits the placeholders that mg has created
			maps.DeleteFunc(moved, func(key string, _ int64) bool { return strings.HasSuffix(key, "-10") })
			won = "EN\r\n"
		}
		wantExpiries(t, memcache, moved, 0)
		testutil.Talk(t, dialAnyNetwork(t, memcache), "mg 4294967296-10\r\n", won)
	}
	_, target := clitest.Open(t)
	clitest.Succeed(t, "", "import", "--from-memcached", source, "--server", target)
	wantExpiries(t, target, expiries, 60) // it measures the source's clock
}

func TestDistantExpiryAcrossShards(t *testing.T) {
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 3)
		addr := c.FollowerOf(0).Config.Memcache[0]
		expiries := storeDistantItems(t, addr)
		testutil.Talk(t, dialAnyNetwork(t, addr), "flush_all 4294967297\r\n", "OK\r\n")
		time.Sleep(5 * time.Second) // of virtual time; the lower 32 bits would be a delay of one second
		c.LeaderOf(1).Stop()
		wantExpiries(t, c.LeaderOf(1).Config.Memcache[0], expiries, 0)
	})
}

func TestDistantExpiryInSavedCache(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := weensydb.Config{
		Cache: true, Memory: weensydb.MinMemory, CacheFile: filepath.Join(dir, "items"), Memcache: []string{"127.0.0.1:0"},
		SSD: weensydb.SSDConfig{Files: []weensydb.SSDFile{{Path: filepath.Join(dir, "values"), Size: 64 << 20}}},
	}
	db := dbtest.Open(t, config)
	conn, value := dialAnyNetwork(t, db.MemcacheAddr()), bytes.Repeat([]byte("v"), 120_000)
	for i := range 200 { // more than the memory holds
		testutil.Talk(t, conn, fmt.Sprintf("set %d 0 5000000000 %d\r\n%s\r\n", i, len(value), value), "STORED\r\n")
	}
	expiries := map[string]int64{"199": 5000000000}
	for key := range strings.FieldsSeq(clitest.Succeed(t, "", "keys", "--server", db.MemcacheAddr())) {
		expiries[key] = 5000000000
	}
	testutil.Must(t, db.Close())
	wantExpiries(t, dbtest.Open(t, config).MemcacheAddr(), expiries, 0)
}

func TestNegativeTimesExpire(t *testing.T) {
	t.Parallel()
	_, addr := clitest.Open(t)
	conn := dialAnyNetwork(t, addr)
	for _, at := range []int64{-1, math.MinInt32, math.MinInt32 - 1, -1 << 32, math.MinInt64} {
		testutil.Talk(t, conn, fmt.Sprintf("set k 0 %d 1\r\nv\r\nmg k\r\n", at), "STORED\r\nEN\r\n")
	}
}

func TestExpiryInMemcachedEndsIn2038(t *testing.T) {
	t.Parallel()
	addr := clitest.Memcached(t)
	o := clitest.Invoke(t, "", "set", "k", "v", "--ttl=5000w", "--server", addr)
	if o.Code != exit.CodeUsage || !strings.Contains(o.Stderr, "2038-01-19") {
		t.Errorf("set: %+v", o)
	}
	output := clitest.Succeed(t, `{"key":"k","value":"v","expiry":"2099-01-01T00:00:00Z"}`, "import", "--server", addr)
	if !strings.Contains(output, "1 of those imported expire on 2038-01-19") {
		t.Errorf("import prints %q", output)
	}
	clitest.Succeed(t, "", "get", "k", "--server", addr)
}
