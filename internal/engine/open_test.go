package engine

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/server"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

const (
	minMemory = 16 << 20

	// Fits the largest transaction.
	defaultSegment = 9 << 20
)

var modes = map[string]wal.Mode{"always": wal.Always, "interval": wal.Interval, "none": wal.None}

func testConfig() Config {
	began := time.Now()
	return Config{Resolved: config.Settings{
		Memory: minMemory, MaxItemSize: 1 << 20, RequestTimeout: time.Hour,
		Now: time.Now, Elapsed: func() time.Duration { return time.Since(began) }, Logger: slog.New(slog.DiscardHandler),
	}.Resolve()}
}

// start opens a Local and starts it.
func start(c Config, o wal.Options) (*Local, error) {
	l, err := Open(c, o)
	if err == nil {
		l.Start()
	}
	return l, err
}

// do executes req, and waits until its result is stable.
func do(ctx context.Context, host backend.Host, req store.Request) error {
	return host.Do(ctx, ctx, &backend.Call{Request: req})
}

func setRequest(key string, value []byte) store.Request {
	return store.Request{Op: store.Set, Key: []byte(key), Value: value}
}

func getRequest(key string) store.Request { return store.Request{Op: store.Get, Key: []byte(key)} }

// A node is a Local that is served on loopback.
type node struct {
	*Local
	addr string
}

// openNode serves a directory until the test ends.
func openNode(t *testing.T, d wire.Dialect, o wal.Options) node {
	t.Helper()
	o.SegmentSize = defaultSegment
	l, err := start(testConfig(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return node{l, serve(t, l.Engine, d)}
}

// serve returns the address on which e is served until the test ends.
func serve(t *testing.T, e *Engine, d wire.Dialect) string {
	t.Helper()
	listener := testutil.Listen(t)
	resolved := config.Settings{MaxItemSize: e.maxItemSize, MaxConns: 100, Logger: e.logger}.Resolve()
	resolved.Threads, resolved.Buffers, resolved.Gate = 1, e.buffers, e.gate
	s := server.New(server.Config{Resolved: resolved, Backend: e})
	var serving sync.WaitGroup
	serving.Go(func() { s.Serve(listener, d) })
	t.Cleanup(func() {
		s.Abort()
		s.Shutdown(context.Background())
		serving.Wait()
	})
	return listener.Addr().String()
}
