package crash_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"

	"weensydb"
	"weensydb/internal/backend/config"
	"weensydb/internal/node/assembly"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/testutil"
)

// serverRole makes the test binary a server.
const serverRole = testutil.Role[orders]("WEENSYDB_CRASH_SERVER")

const longWait = testutil.Timeout

// orders say how a server is opened. They pass through the environment as JSON.
type orders struct {
	Dir        string
	Durability weensydb.Durability
	Sockets    bool // listen on Unix sockets beside Dir, else on TCP
	Snapshots  bool // take one after the other, all the time
	HTTP       bool // serve the RPC API too
}

// addresses are where a server listens. It prints them as JSON on one line.
type addresses struct{ Weensy, Memcache, HTTP string }

func (o orders) config() weensydb.Config {
	c := weensydb.Config{
		Weensy:       []string{"127.0.0.1:0"},
		Memcache:     []string{"127.0.0.1:0"},
		Dir:          o.Dir,
		Durability:   o.Durability,
		Memory:       32 << 20,
		MaxItemSize:  256 << 10,
		SegmentSize:  1 << 20,
		DrainTimeout: testutil.Timeout,
		Logger:       slog.New(slog.NewTextHandler(os.Stderr, nil)),
	}
	if o.Sockets {
		c.Weensy = []string{"unix:" + o.Dir + ".w"}
		c.Memcache = []string{"unix:" + o.Dir + ".m"}
	}
	return c
}

// serve is the server's process. It ends in order when its standard input does,
// which also happens when the test dies.
func serve(o orders) error {
	db, err := weensydb.Open(o.config())
	if err != nil {
		return err
	}
	at := addresses{Weensy: db.WeensyAddr(), Memcache: db.MemcacheAddr()}
	if o.HTTP {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		httpapi.Serve(l, httpapi.Options{Settings: config.Settings{Logger: o.config().Logger}}).SetHost((*assembly.DB)(db).Host(), nil)
		at.HTTP = l.Addr().String()
	}
	if err := json.NewEncoder(os.Stdout).Encode(at); err != nil {
		return err
	}
	if o.Snapshots {
		go func() {
			for db.Snapshot(context.Background()) == nil {
			}
		}()
	}
	io.Copy(io.Discard, os.Stdin) // until the end, however it comes
	return db.Close()
}

// A child is a server in a process of its own.
type child struct {
	addresses
	*testutil.Child
	stderr *bytes.Buffer // may be read when the process has ended
}

var errNoStart = errors.New("the server did not start")

// spawn starts a server and does not wait until it listens.
func spawn(o orders) (c *child, err error) {
	c = &child{stderr: &bytes.Buffer{}}
	cmd := serverRole.Command(o)
	cmd.Stderr = c.stderr
	c.Child, err = testutil.StartChild(cmd)
	return c, err
}

// start starts a server and waits until it listens. The error of one that
// refuses to start has what it said.
func start(o orders) (*child, error) {
	c, err := spawn(o)
	if err != nil {
		return nil, err
	}
	line, err := c.ReadLine()
	if err == nil {
		err = json.Unmarshal([]byte(line), &c.addresses)
	}
	if err != nil {
		c.Kill()
		return nil, fmt.Errorf("%w (%w): %s", errNoStart, err, c.stderr)
	}
	return c, nil
}

// stop ends the process in order.
func (c *child) stop() error {
	if err := c.Stop(); err != nil {
		return fmt.Errorf("an orderly stop: %w: %s", err, c.stderr)
	}
	return nil
}

// newDir names a directory that does not exist yet, with room beside it.
func newDir(t *testing.T) string { return filepath.Join(t.TempDir(), "db") }
