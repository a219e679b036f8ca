package client_test

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
)

// serverRole is a server of the directory that it is given.
const serverRole = testutil.Role[string]("WEENSYDB_CLIENT_SERVER")

// socketOf is where the server of a directory listens: the same after every start.
func socketOf(dir string) string { return "unix:" + dir + ".socket" }

// serve is the server's process. It ends when its standard input does, which also
// happens when the test dies.
func serve(dir string) error {
	db, err := weensydb.Open(weensydb.Config{
		Memcache: []string{socketOf(dir)}, Dir: dir, Memory: 32 << 20, MaxItemSize: 256 << 10, SegmentSize: 1 << 20,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	fmt.Println("ready")
	io.Copy(io.Discard, os.Stdin)
	return db.Close()
}

// A child is a server in a process of its own, which can be killed and started again.
type child struct {
	*testutil.Child
	dir string
}

// newChild starts a server that is killed at the end of the test.
func newChild(t *testing.T) *child {
	c := &child{dir: filepath.Join(testutil.SocketDir(t), "db")}
	c.start(t)
	return c
}

// start returns when the server listens.
func (c *child) start(t *testing.T) {
	c.Child = serverRole.Start(t, c.dir)
	c.Expect(t, "ready")
}
