package assembly

import (
	"log/slog"
	"runtime"

	"weensydb/internal/admission"
	"weensydb/internal/engine"
	"weensydb/internal/rlimit"
	"weensydb/internal/version"
	"weensydb/server"
)

// Settings are the resolved parts of a Config, which a single node and a member of a cluster share.
type Settings struct {
	Engine engine.Config
	Server server.Config // without Backend

	// Listen opens all client listeners, or none.
	Listen func() (Listeners, error)
}

// Resolve returns the settings of a valid Config. descriptors is the number of file descriptors
// that one client connection needs.
func (c Config) Resolve(descriptors int) Settings {
	c, itemMemory := c.withTotalMemory()
	c = c.withDefaults()
	c.Logger = engine.CheckedLogger(c.Logger)
	c.lowerMaxConns(descriptors)
	// A cluster node that has joined serves clients before it has an Engine.
	buffers := admission.NewBudget(c.Memory - engine.ItemsMemory(c.Memory, c.MaxItemSize))
	gate := admission.NewGate(admission.Limits{MaxConns: c.MaxConns, MaxConnsPerAddr: c.MaxConnsPerAddr, Allow: c.Allow}, buffers)
	return Settings{
		Engine: engine.Config{
			Memory: c.Memory, ItemMemory: itemMemory, MaxItemSize: c.MaxItemSize, KeyTimeout: c.RequestTimeout, NoEviction: c.NoEviction,
			Now: c.Now, Elapsed: c.Elapsed, Logger: c.Logger, Buffers: gate.Budget,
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
			CacheFile:       c.CacheFile,
			DisableFlush:    c.DisableFlush,
			DisableDump:     c.DisableDump,
			SlowThreshold:   c.SlowThreshold,
			Gate:            gate,
			Buffers:         (*server.Buffers)(gate.Budget),
		},
		Listen: c.listen,
	}
}

// reservedDescriptors are kept for listeners, files and what the runtime needs.
const reservedDescriptors = 64

// lowerMaxConns makes sure that no connection takes the descriptor that another, or a
// segment of the log, needs: without one the log would fail.
func (c *Config) lowerMaxConns(perConn int) {
	limit := rlimit.Descriptors()
	most := (limit - reservedDescriptors - server.SpareDescriptors(runtime.GOMAXPROCS(0))) / perConn
	if limit <= 0 || c.MaxConns <= most {
		return
	}
	lowered := max(1, most)
	c.Logger.Warn("max conns lowered to fit the file descriptor limit",
		slog.Int("max_conns", lowered), slog.Int("descriptors", limit))
	c.MaxConns = lowered
}

// protocolVersion is what the version command answers: first the memcached whose
// protocol is spoken, since clients decide by it what they may send.
var protocolVersion = "1.6.45-weensydb-" + version.String()
