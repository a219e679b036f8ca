package assembly

import (
	"log/slog"
	"runtime"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/sys/rlimit"
	"weensydb/internal/base/sys/uptime"
	"weensydb/internal/base/version"
	"weensydb/internal/engine"
	"weensydb/internal/server"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// Settings are the resolved parts of a Config, which a single node and a member of a cluster share.
type Settings struct {
	Engine engine.Config
	Server server.Config // without Backend

	// Listen opens all client listeners, or none.
	Listen func() (Listeners, error)
}

// trustedClock returns nil for a test that sets only Now, so that each of its steps moves the time.
func (c Config) trustedClock() *engine.TrustedClock {
	switch {
	case c.Now == nil:
		began := time.Now()
		return engine.NewTrustedClock(time.Now, func() time.Duration { return time.Since(began) }, uptime.Now)
	case c.Elapsed != nil:
		return engine.NewTrustedClock(c.Now, c.Elapsed, nil)
	}
	return nil
}

// Resolve returns the settings of a valid Config.
func (c Config) Resolve() Settings {
	c, itemMemory := c.withTotalMemory()
	systemClock, trusted := c.Now == nil, c.trustedClock()
	c = c.withDefaults()
	c.Logger = engine.CheckedLogger(c.Logger)
	descriptors := c.lowerMaxConns()
	c.warnOfUserLimit()
	// A cluster node that has joined serves clients before it has an Engine.
	buffers := admission.NewBudget(c.Memory - engine.ItemsMemory(c.Memory, c.MaxItemSize))
	limits := admission.Limits{MaxConns: c.MaxConns, MaxConnsPerAddr: c.MaxConnsPerAddr, Allow: c.Allow, Descriptors: descriptors}
	limits.MaxConnsPerUser, limits.UserExists = c.MaxConnsPerUser, c.Security.guard().HasUser
	gate := admission.NewGate(limits, buffers)
	eviction, _ := c.eviction()
	return Settings{
		Engine: engine.Config{
			Memory: c.Memory, ItemMemory: itemMemory, MaxItemSize: c.MaxItemSize, KeyTimeout: c.RequestTimeout, NoEviction: c.NoEviction,
			Now: c.Now, Elapsed: c.Elapsed, Logger: c.Logger, Buffers: gate.Budget, Eviction: eviction, EvictionSet: c.Evict != "",
			RetainLog: c.RetainLog, ShortTouches: c.ShortTouches, Quotas: c.Quotas.file(), Gate: gate,
			MaxBackupAge: c.MaxBackupAge, SystemClock: systemClock, Trusted: trusted, StartPosition: wal.StartPosition,
		},
		Server: server.Config{
			Logger:          c.Logger,
			Version:         protocolVersion,
			Cache:           c.Cache,
			Threads:         runtime.GOMAXPROCS(0),
			MaxItemSize:     int(c.MaxItemSize),
			MaxConns:        c.MaxConns,
			MaxConnsPerAddr: c.MaxConnsPerAddr,
			IdleTimeout:     c.IdleTimeout,
			RequestTimeout:  c.RequestTimeout,
			WriteTimeout:    c.WriteTimeout,
			Allow:           c.Allow,
			Guard:           c.Security.guard(),
			NoEviction:      c.NoEviction,
			Evicts:          func() bool { return eviction != store.EvictNone },
			CacheFile:       c.CacheFile,
			DisableFlush:    c.DisableFlush,
			DisableFlushAll: c.DisableFlushAll,
			DisableDump:     c.DisableDump,
			ShortTouches:    c.ShortTouches && !c.Cache,
			SlowThreshold:   c.SlowThreshold,
			Gate:            gate,
			Buffers:         gate.Budget,
		},
		Listen: c.listen,
	}
}

// reservedDescriptors are kept for listeners, files and what the runtime needs.
const reservedDescriptors = 64

// lowerMaxConns makes sure that no connection takes the descriptor that another, or a
// segment of the log, needs: without one the log would fail. It returns the number of descriptors that
// connections may use, or 0 if the system has no limit.
func (c *Config) lowerMaxConns() int {
	limit := rlimit.Descriptors()
	if limit <= 0 {
		return 0
	}
	available := max(1, limit-reservedDescriptors-server.SpareDescriptors(runtime.GOMAXPROCS(0)))
	if c.MaxConns > available {
		c.Logger.Warn("max conns lowered to fit the file descriptor limit",
			slog.Int("max_conns", available), slog.Int("descriptors", limit))
		c.MaxConns = available
	}
	return available
}

// warnOfUserLimit logs a MaxConnsPerUser that protects nobody. MaxConns must have been lowered already.
func (c *Config) warnOfUserLimit() {
	switch {
	case c.MaxConnsPerUser == 0:
	case !c.Security.guard().HasUsers():
		c.Logger.Warn("--max-conns-per-user has no effect: it needs --auth-file")
	case c.MaxConnsPerUser >= c.MaxConns:
		c.Logger.Warn("--max-conns-per-user is not below --max-conns: one user can still take all connections",
			slog.Int("max_conns_per_user", c.MaxConnsPerUser), slog.Int("max_conns", c.MaxConns))
	}
}

// protocolVersion is what the version command answers.
var protocolVersion = version.Protocol()
