package naming_test

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
	"weensydb/naming"
)

func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	flag.Set("test.parallel", "8") // the tests mostly wait
	goleak.VerifyTestMain(m)
}

const (
	shortTTL = 150 * time.Millisecond // for a lease that is meant to expire
	longTTL  = time.Hour              // for one whose end and renewal must play no part
)

var must = testutil.Must

var openDB = dbtest.OpenUnsynced

func openClient(t *testing.T, c client.Config) *client.Client {
	t.Helper()
	c.Conns = 1
	return dbtest.Connect(t, c)
}

// onBoth runs a test on an embedded database and on a client.
func onBoth(t *testing.T, c weensydb.Config, test func(*testing.T, naming.DB)) {
	t.Run("embedded", func(t *testing.T) { t.Parallel(); test(t, openDB(t, c)) })
	t.Run("network", func(t *testing.T) {
		t.Parallel()
		test(t, openClient(t, client.Config{Addr: openDB(t, c).MemcacheAddr()}))
	})
}

func register(t *testing.T, db naming.DB, name, addr string, load uint32) *naming.Registration {
	t.Helper()
	r, err := naming.Register(t.Context(), db, name, naming.Endpoint{Addr: addr, Load: load, TTL: longTTL})
	must(t, err)
	return r
}

// describe formats endpoints as "ADDR=LOAD ...".
func describe(endpoints []naming.Endpoint) string {
	var words []string
	for _, e := range endpoints {
		words = append(words, fmt.Sprintf("%s=%d", e.Addr, e.Load))
	}
	return strings.Join(words, " ")
}

func resolve(t *testing.T, db naming.DB, name string) string {
	t.Helper()
	endpoints, err := naming.Resolve(t.Context(), db, name)
	must(t, err)
	return describe(endpoints)
}

func wantResolved(t *testing.T, db naming.DB, name, want string) {
	t.Helper()
	if got := resolve(t, db, name); got != want {
		t.Fatalf("%s resolves to %q, want %q", name, got, want)
	}
}

// watch starts a watcher. The function that it returns checks the next report. It allows less time
// than a watcher's periodic resolution takes, so a missed event fails the test.
func watch(t *testing.T, db naming.DB, name string) (expect func(string)) {
	reports := make(chan string, 100)
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go func() {
		for endpoints, err := range naming.Watch(ctx, db, name) {
			if err != nil {
				reports <- err.Error()
				return
			}
			reports <- describe(endpoints)
		}
	}()
	return func(want string) {
		t.Helper()
		select {
		case got := <-reports:
			if got != want {
				t.Fatalf("the watcher reports %q, want %q", got, want)
			}
		case <-time.After(testutil.Timeout):
			t.Fatalf("the watcher does not report %q", want)
		}
	}
}
