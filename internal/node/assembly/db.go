// Package assembly builds a database from a Config: all of a single node, for the root package and
// the command, and the settings of a cluster's member.
package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/counters"
	"weensydb/internal/backend/health"
	"weensydb/internal/base/errs"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/clients/hook"
	"weensydb/internal/clients/recache"
	"weensydb/internal/engine"
	"weensydb/internal/engine/ssd"
	"weensydb/internal/server"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/storage/wal"
	"weensydb/internal/wire"
)

// A DB is a single node: an engine, and the server with its listeners. weensydb.DB converts to it.
type DB struct {
	engine       *engine.Local
	server       *server.Server
	config       server.Config
	listeners    Listeners
	sockets      []string // see ownSocketFiles
	drainTimeout time.Duration
	stopRoute    func()
	hook         hook.Hook
	mailboxes    counters.MailboxSurvey // checkHealth advances it

	calls     sync.Pool
	releases  recache.Background
	serving   sync.WaitGroup
	drained   chan struct{} // closed when the server has shut down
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

// Open recovers the data, or opens a cache, and serves the listeners that c names. route
// may be nil.
func Open(c Config, route Route) (*DB, error) { return open(c, route, false, nil) }

// OpenDedicated is Open for a process that only serves; see server.Config.Dedicated. resized is
// engine.Config.Resized.
func OpenDedicated(c Config, resized func(limit int64)) (*DB, error) {
	return open(c, nil, true, resized)
}

func open(c Config, route Route, dedicated bool, resized func(limit int64)) (*DB, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if !dedicated { // the program may change its working directory
		c.CacheFile = disk.Anchor(c.CacheFile)
	}
	settings := c.Resolve()
	settings.Engine.Dedicated, settings.Engine.Resized = dedicated, resized
	local, err := c.openEngine(settings.Engine)
	if err != nil {
		return nil, err
	}
	db := &DB{engine: local, config: settings.Server, hook: c.Hook, drainTimeout: c.ConnectionDrain(), drained: make(chan struct{})}
	if db.stopRoute = func() {}; route != nil {
		local.Calls.Backend, db.stopRoute = route(local.Engine)
	}
	db.config.Backend, db.config.Dedicated = local.Calls.Backend, dedicated
	rules := health.Local{Dir: c.Dir, Guard: db.config.Guard, Evicts: c.Cache && !c.NoEviction, Dropped: &settings.Engine.Gate.Overloads}
	rules.Delayed = &settings.Server.Gate.Delayed
	rules.Refused = &settings.Server.Gate.QuietRefusals
	db.config.Health = health.NewMonitor(db.config.Logger, func(now time.Time) []health.Condition { return db.checkHealth(&rules, now) })
	db.config.Health.Activity = db.activitySurvey
	if !c.Cache {
		db.config.Health.Backups = local.NewBackups(settings.Engine)
	}
	db.server = server.New(db.config)
	if db.listeners, err = settings.Listen(); err != nil {
		db.stopRoute()
		return nil, errors.Join(err, local.Close())
	}
	db.sockets = db.listeners.ownSocketFiles()
	local.Start()
	db.config.Health.Check(time.Now())
	db.serving.Go(func() { db.config.Health.Run(local.Calls.Life) })
	go db.abortOnFailure()
	for _, l := range db.listeners {
		db.serving.Go(func() { db.server.Serve(endpoint.Listener{Listener: l.Listener}, l.Dialect) })
	}
	return db, nil
}

func (db *DB) checkHealth(rules *health.Local, now time.Time) []health.Condition {
	if !db.config.Cache {
		db.mailboxes.Step(db.engine.ListMailboxes)
	}
	data := db.dataCounters()
	found := rules.Check(now, data, true)
	if backups := db.config.Health.Backups; backups != nil {
		found = append(found, backups.Check(now, data.Log.LastBackup)...)
	}
	return found
}

func (db *DB) activitySurvey(context.Context) activity.Survey {
	return activity.Survey{{Report: activity.Of(db.Counters(), db.Direct().Stats, db.config.DisableDump)}}
}

// ConnectionDrain returns how long Close waits for connections. Most of the time goes to the save of a cache,
// because Docker by default kills a process after the default DrainTimeout.
func (c Config) ConnectionDrain() time.Duration {
	timeout := c.withDefaults().DrainTimeout
	if c.CacheFile != "" {
		return timeout / 5
	}
	return timeout
}

func (c Config) openEngine(settings engine.Config) (*engine.Local, error) {
	if c.Cache {
		return engine.OpenCache(settings, engine.CacheOptions{
			SSD: ssd.Options{Config: c.SSD}, File: c.CacheFile, LoadProgress: c.Progress, SaveProgress: c.SaveProgress,
		})
	}
	return engine.Open(settings, wal.Options{
		Dir: c.Dir, Mode: modes[c.withDefaults().Durability], Progress: c.Progress, Retain: settings.RetainedLog(), SkipRetained: true,
		MinSegmentSize: cmp.Or(c.SegmentSize, firstSegmentSize), SegmentSize: cmp.Or(c.SegmentSize, segmentSize(settings.Memory, settings.MaxItemSize)),
	})
}

// abortOnFailure ends all sessions when the log fails.
func (db *DB) abortOnFailure() {
	select {
	case <-db.Failed():
		db.server.Abort()
	case <-db.drained:
	}
}

// Close drains the connections, makes the log durable and releases the memory. Further calls
// return the same error.
func (db *DB) Close() error {
	db.closeOnce.Do(func() {
		db.engine.Calls.Stop()
		for _, path := range db.sockets {
			os.Remove(path) // the next start replaces one that remains
		}
		ctx, cancel := context.WithTimeout(context.Background(), db.drainTimeout)
		defer cancel()
		db.engine.ReportProgress(ctx)
		db.closeErr = db.server.Shutdown(ctx)
		db.serving.Wait()
		close(db.drained)
		db.engine.Calls.Wait()
		db.stopRoute()
		db.closeErr = errors.Join(db.closeErr, db.engine.Close())
	})
	return db.closeErr
}

// Serve accepts clients on a further listener until that or db is closed.
func (db *DB) Serve(l net.Listener, d wire.Dialect) error {
	db.server.Serve(l, d) // its error does not tell the two apart
	err := net.ErrClosed
	if db.engine.Calls.Stopped() {
		err = errs.ErrClosed
	}
	return fmt.Errorf("serve %s on %s: %w", d, FormatAddr(l.Addr()), err)
}

// Local returns the engine, whose Calls serve the embedded API.
func (db *DB) Local() *engine.Local { return db.engine }

// Direct returns the database for the RPC API.
func (db *DB) Direct() backend.Host { return db.server.Direct() }

// ServerConfig returns the limits on connections and requests.
func (db *DB) ServerConfig() *server.Config { return &db.config }

// Addr returns the first address of a dialect as it was bound, or "" if there is none.
func (db *DB) Addr(d wire.Dialect) string { return db.listeners.First(d) }

// Counters returns the statistics, also after Close.
func (db *DB) Counters() *counters.DB {
	c := db.dataCounters()
	c.Server = db.server.Counters()
	return c
}

func (db *DB) dataCounters() *counters.DB {
	return &counters.DB{
		Table: db.engine.Stats(), Log: db.engine.LogCounters(), SSD: db.engine.SSDCounters(), Now: db.engine.Present(),
		Quotas: db.engine.Quotas(), Mailboxes: db.mailboxes.Latest(),
	}
}

// Failed returns a channel that is closed when the log fails.
func (db *DB) Failed() <-chan struct{} { return db.engine.Failed() }

// Err returns why the log has failed, or nil.
func (db *DB) Err() error { return db.engine.Err() }

// Hook returns Config.Hook.
func (db *DB) Hook() hook.Hook { return db.hook }
