// Package config holds the settings of a node. They are resolved once, and then passed whole to the engine, the
// server, the HTTP listener and the cluster, each of which reads what concerns it.
//
// A new setting is a field of Settings, and the same field of weensydb.Config, which documents it. Its default goes
// into Default and WithDefaults, its check into Validate, and its flag into package cli/serve.
package config

import (
	"cmp"
	"context"
	"io/fs"
	"log/slog"
	"net/netip"
	"time"

	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// Settings has the same fields as weensydb.Config, which documents them and converts to it.
type Settings struct {
	Weensy          []string
	Memcache        []string
	Dir             string
	InMemory        bool
	Durability      Durability
	Evict           Eviction
	SegmentSize     int64
	RetainLog       int64
	ShortTouches    bool
	MaxBackupAge    time.Duration
	Progress        func(done, total int64)
	Cache           bool
	NoEviction      bool
	SSD             ssd.Config
	CacheFile       string
	SaveProgress    func(done, total int64)
	Memory          int64
	MemoryForItems  bool
	Quotas          *Quotas
	MaxItemSize     int64
	MaxConns        int
	MaxConnsPerAddr int
	MaxConnsPerUser int
	IdleTimeout     time.Duration
	RequestTimeout  time.Duration
	WriteTimeout    time.Duration
	DrainTimeout    time.Duration
	Allow           []netip.Prefix
	Security        *Security
	Insecure        bool
	SocketMode      fs.FileMode
	DisableFlush    bool
	DisableFlushAll bool
	DisableDump     bool
	SlowThreshold   time.Duration
	Logger          *slog.Logger
	Hook            Hook
	Now             func() time.Time
	Elapsed         func() time.Duration
}

// Hook is documented as client.Hook.
type Hook = interface {
	Start(ctx context.Context, op string, keys []string) (end func(err error))
}

// Durability is documented as weensydb.Durability.
type Durability string

var modes = map[Durability]wal.Mode{"always": wal.Always, "interval": wal.Interval, "none": wal.None}

// Eviction is documented as weensydb.Eviction.
type Eviction string

// eviction returns the policy that c.Evict names.
func (c Settings) eviction() (policy store.Eviction, err error) {
	if c.Evict != "" {
		err = policy.UnmarshalText([]byte(c.Evict))
	}
	return policy, err
}

// The limits on Settings.MaxItemSize, in bytes.
const (
	MinMaxItemSize = 1 << 10
	MaxMaxItemSize = 512 << 20
)

// Default returns what "weensydb serve" starts from.
func Default() Settings {
	return Settings{
		Weensy:         []string{"127.0.0.1:6162"},
		Memcache:       []string{"127.0.0.1:11211"},
		Dir:            "weensydb-data",
		Durability:     "always",
		ShortTouches:   true,
		Memory:         64 << 20,
		MaxItemSize:    1 << 20,
		MaxConns:       10_000,
		RequestTimeout: 30 * time.Second,
		WriteTimeout:   30 * time.Second,
		DrainTimeout:   10 * time.Second,
	}
}

// WithDefaults replaces zero values by what they stand for.
func (c Settings) WithDefaults() Settings {
	d := Default()
	c.Durability = cmp.Or(c.Durability, d.Durability)
	c.Memory = cmp.Or(c.Memory, d.Memory)
	c.MaxItemSize = cmp.Or(c.MaxItemSize, d.MaxItemSize)
	c.MaxConns = cmp.Or(c.MaxConns, d.MaxConns)
	c.RequestTimeout = cmp.Or(c.RequestTimeout, d.RequestTimeout)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, d.WriteTimeout)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, d.DrainTimeout)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Elapsed == nil {
		began := time.Now()
		c.Elapsed = func() time.Duration { return time.Since(began) }
	}
	return c
}

// ConnectionDrain returns how long a shutdown waits for connections. Most of the time goes to the save of a cache,
// because Docker by default kills a process after the default DrainTimeout.
func (c Settings) ConnectionDrain() time.Duration {
	timeout := c.WithDefaults().DrainTimeout
	if c.CacheFile != "" {
		return timeout / 5
	}
	return timeout
}
