package weensydb

import (
	"log/slog"
	"runtime"

	"weensydb/internal/admission"
	"weensydb/internal/engine"
	"weensydb/internal/rlimit"
	"weensydb/internal/setup"
	"weensydb/server"
)

func init() {
	setup.FromConfig = func(config interface{ Validate() error }, descriptors int) setup.Settings {
		_, settings := config.(Config).resolve(descriptors)
		return settings
	}
}

// resolve returns c with its defaults and limits applied, and the settings of its parts.
func (c Config) resolve(descriptors int) (Config, setup.Settings) {
	c, itemMemory := c.withTotalMemory()
	c = c.withDefaults()
	c.Logger = engine.CheckedLogger(c.Logger)
	c.lowerMaxConns(descriptors)
	gate := admission.NewGate(admission.Limits{MaxConns: c.MaxConns, MaxConnsPerAddr: c.MaxConnsPerAddr, Allow: c.Allow}, admission.NewBudget(0))
	return c, setup.Settings{
		Engine: engine.Config{
			Memory: c.Memory, ItemMemory: itemMemory, MaxItemSize: c.MaxItemSize, KeyTimeout: c.RequestTimeout, NoEviction: c.NoEviction,
			Now: c.Now, Elapsed: c.Elapsed, Logger: c.Logger, Buffers: (*server.Buffers)(gate.Budget),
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
			DisableFlush:    c.DisableFlush,
			DisableDump:     c.DisableDump,
			SlowThreshold:   c.SlowThreshold,
			Gate:            gate,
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
