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
	testutil.TempDirsInMemory()
	dbtest.StartAtZero()
	dbtest.ServerMain()
	holderRole.Main(hold)
	flag.Set("test.parallel", "8") // the parallel tests mostly wait
	goleak.VerifyTestMain(m)
}

var must = testutil.Must

// openServer opens a database with a listener until the test ends.
func openServer(t testing.TB) *weensydb.DB {
	t.Helper()
	return openServerWith(t, weensydb.Config{Memory: 256 << 20})
}

// openServerWith is openServer with other settings.
func openServerWith(t testing.TB, c weensydb.Config) *weensydb.DB {
	t.Helper()
	c.Memcache, c.Weensy = []string{"127.0.0.1:0"}, []string{"127.0.0.1:0"}
	c.Dir, c.Durability = t.TempDir(), "none"
	db, err := weensydb.Open(dbtest.WithLongTimeouts(c))
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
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
