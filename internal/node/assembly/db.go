// Package assembly builds a single node for the root package and the command: an engine, and a host that serves it.
package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/backend/counters"
	"weensydb/internal/base/errs"
	"weensydb/internal/base/idle"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/clients/recache"
	"weensydb/internal/engine"
	"weensydb/internal/server"
	"weensydb/internal/server/host"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// A DB is a single node. weensydb.DB converts to it, and so would get the methods of an embedded field.
type DB struct {
	host      *host.Host
	engine    *engine.Local
	stopRoute func()

	calls     sync.Pool
	releases  recache.Background
	drained   chan struct{} // closed when the host has shut down
	closeOnce sync.Once
	closeErr  error
}

// Releases runs the work that Fetch leaves to the background.
func (db *DB) Releases() *recache.Background { return &db.releases }

// CallPool holds the idle calls of the embedded API. A global pool would pass their channels from one synctest
// bubble to another, which is fatal.
func (db *DB) CallPool() *sync.Pool { return &db.calls }

// A Route puts a Backend between the front ends and the engine. stop is called when the front ends
// have finished, and returns when that Backend no longer uses the engine.
type Route func(engine backend.Backend) (b backend.Backend, stop func())

// Open recovers the data, or opens a cache, and serves the listeners that s names. route may be nil. The node is
// part of another program, so it rests while it is idle.
func Open(s config.Settings, route Route) (*DB, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	s.CacheFile = disk.Anchor(s.CacheFile) // the program may change its working directory
	c := engine.NewConfig(s.Resolve())
	c.Pace = idle.NewPace()
	return Start(c, route)
}

// Start is Open for a configuration that the caller has validated and resolved.
func Start(c engine.Config, route Route) (*DB, error) {
	local, err := openEngine(c)
	if err != nil {
		return nil, err
	}
	listeners, err := host.Listen(&c.Settings)
	if err != nil {
		return nil, errors.Join(err, local.Close())
	}
	db := &DB{engine: local, stopRoute: func() {}, drained: make(chan struct{})}
	if route != nil {
		local.Calls.Backend, db.stopRoute = route(local.Engine)
	}
	db.host = host.New(host.Config{
		Config: server.Config{
			Resolved: c.Resolved, Backend: local.Calls.Backend,
			Evicts: func() bool { return c.Eviction != store.EvictNone },
		},
		Err: local.Err, Counters: local.Counters, Backups: local.NewBackups(c), Pace: c.Pace,
		SurveyMailboxes: func(s *counters.MailboxSurvey) { s.Step(local.ListMailboxes) },
	})
	local.Start()
	db.host.StartHealth(local.Calls.Life)
	go db.abortOnFailure()
	db.host.ServeAll(listeners)
	return db, nil
}

func openEngine(c engine.Config) (*engine.Local, error) {
	if c.Cache {
		return engine.OpenCache(c, ssd.Options{Config: c.SSD})
	}
	options := c.LogOptions()
	options.Retain, options.SkipRetained = c.RetainedLog(), true
	return engine.Open(c, options)
}

// abortOnFailure ends all sessions when the log fails.
func (db *DB) abortOnFailure() {
	select {
	case <-db.Failed():
		db.host.Server.Abort()
	case <-db.drained:
	}
}

// Close drains the connections, makes the log durable and releases the memory. Further calls
// return the same error.
func (db *DB) Close() error {
	db.closeOnce.Do(func() {
		db.engine.Calls.Stop()
		ctx, cancel := context.WithTimeout(context.Background(), db.ServerConfig().ConnectionDrain())
		defer cancel()
		db.engine.ReportProgress(ctx)
		db.closeErr = db.host.Shutdown(ctx)
		db.host.Wait()
		close(db.drained)
		db.engine.Calls.Wait()
		db.stopRoute()
		db.closeErr = errors.Join(db.closeErr, db.engine.Close())
	})
	return db.closeErr
}

// Serve accepts clients on a further listener until that or db is closed.
func (db *DB) Serve(l net.Listener, d wire.Dialect) error {
	db.host.Server.Serve(l, d) // its error does not tell the two apart
	err := net.ErrClosed
	if db.engine.Calls.Stopped() {
		err = errs.ErrClosed
	}
	return fmt.Errorf("serve %s on %s: %w", d, host.FormatAddr(l.Addr()), err)
}

// Local returns the engine, whose Calls serve the embedded API.
func (db *DB) Local() *engine.Local { return db.engine }

// Host returns what serves the network clients.
func (db *DB) Host() *host.Host { return db.host }

// ServerConfig returns the configuration of the node.
func (db *DB) ServerConfig() *server.Config { return db.host.ServerConfig() }

// Failed returns a channel that is closed when the log fails.
func (db *DB) Failed() <-chan struct{} { return db.engine.Failed() }

// Err returns why the log has failed, or nil.
func (db *DB) Err() error { return db.engine.Err() }
