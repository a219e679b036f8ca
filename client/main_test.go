package client_test

import (
	"flag"
	"testing"

	"go.uber.org/goleak"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

const longWait = testutil.Timeout

// TestMain makes the test binary a server, or a client, if a test has started it as one, and makes
// sure that no goroutine stays behind.
func TestMain(m *testing.M) {
	dbtest.ServerMain()
	holderRole.Main(hold)
	flag.Set("test.parallel", "8") // the parallel tests mostly wait
	goleak.VerifyTestMain(m)
}

var must = testutil.Must

// openServer opens a database with a listener until the test ends.
func openServer(t testing.TB) *weensydb.DB {
	t.Helper()
	db, err := weensydb.Open(weensydb.Config{
		Memcache: []string{"127.0.0.1:0"}, Weensy: []string{"127.0.0.1:0"}, Memory: 256 << 20,
		Dir: t.TempDir(), Durability: "none", DrainTimeout: longWait,
	})
	must(t, err)
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return db
}

// openClient opens a client until the test ends.
func openClient(t testing.TB, addr string) *client.Client {
	t.Helper()
	return openWith(t, client.Config{Addr: addr})
}

func openOnce(t testing.TB, addr string) *client.Client {
	t.Helper()
	return openWith(t, client.Config{Addr: addr, Conns: 1, ExactlyOnce: true})
}

func openWith(t testing.TB, c client.Config) *client.Client {
	t.Helper()
	c.Timeout = longWait
	db, err := client.Open(c)
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	return db
}
