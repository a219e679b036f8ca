// Package dbtest opens databases and clients for tests, and calls their methods.
package dbtest

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
)

// StartAtZero makes the new databases of this process begin at position 0, whatever the time. It belongs in the
// TestMain of a package that compares replies with literal positions and tokens.
func StartAtZero() { wal.StartPosition = func(time.Time) uint64 { return 0 } }

// WithLongTimeouts replaces the default timeouts of a database, which a busy machine can exceed. Those that
// close a connection outlast the test, so that they cannot end a wait for another cause.
func WithLongTimeouts(c weensydb.Config) weensydb.Config {
	if testutil.InVirtualTime() {
		return c
	}
	c.RequestTimeout = cmp.Or(c.RequestTimeout, time.Hour)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, time.Hour)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, testutil.Timeout)
	return c
}

// Open opens a database until the test ends. It applies WithLongTimeouts.
func Open(t testing.TB, config weensydb.Config) *weensydb.DB {
	t.Helper()
	db, err := weensydb.Open(WithLongTimeouts(config))
	testutil.Must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

// OpenUnsynced is Open for a database that does not sync. By default it has a memcache listener
// and, unless it is a cache, a temporary directory and segments of 4 MiB.
func OpenUnsynced(t testing.TB, c weensydb.Config) *weensydb.DB {
	t.Helper()
	if !c.Cache {
		c.Durability, c.SegmentSize = "none", cmp.Or(c.SegmentSize, 4<<20)
		if c.Dir == "" {
			c.Dir = t.TempDir()
		}
	}
	if c.Memcache == nil {
		c.Memcache = []string{"127.0.0.1:0"}
	}
	return Open(t, c)
}

// Connect opens a client until the test ends. In real time, its default timeout is testutil.Timeout.
func Connect(t testing.TB, config client.Config) *client.Client {
	t.Helper()
	if !testutil.InVirtualTime() {
		config.Timeout = cmp.Or(config.Timeout, testutil.Timeout)
	}
	db, err := client.Open(config)
	testutil.Must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

// InTime runs a step that the server may end after limit. A step that fails sooner ends the test. One that
// fails later was delayed by the machine, and is repeated.
func InTime(t testing.TB, limit time.Duration, step func() error) {
	t.Helper()
	testutil.Retry(t, func() error {
		t.Helper()
		began := time.Now()
		err := step()
		if took := time.Since(began); err != nil && took < limit {
			t.Fatalf("after only %v: %v", took, err)
		}
		return err
	})
}

// A Server is a database in a child process, which can be killed and started again.
type Server struct {
	*testutil.Child `json:"-"`
	Addr, Dir       string
}

const serverRole = testutil.Role[Server]("WEENSYDB_TEST_SERVER")

// ServerMain belongs in the TestMain of a package that calls StartServer.
func ServerMain() { serverRole.Main(serve) }

// serve ends when its standard input does, which also happens when the test dies.
func serve(s Server) error {
	db, err := weensydb.Open(WithLongTimeouts(weensydb.Config{
		Memcache: []string{s.Addr}, Dir: s.Dir, Memory: 32 << 20, MaxItemSize: 256 << 10, SegmentSize: 1 << 20,
		Logger: slog.New(slog.DiscardHandler),
	}))
	if err != nil {
		return err
	}
	fmt.Println("ready")
	io.Copy(io.Discard, os.Stdin)
	return db.Close()
}

// StartServer starts a Server that is killed at the end of the test.
func StartServer(t testing.TB) *Server {
	s := &Server{Addr: testutil.ReserveAddr(t), Dir: filepath.Join(t.TempDir(), "db")}
	s.Start(t)
	return s
}

// Start starts a new process, and returns when it listens.
func (s *Server) Start(t testing.TB) {
	t.Helper()
	s.Child = serverRole.Start(t, *s)
	s.Expect(t, "ready")
}
