package assembly

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/sys/listen"
	"weensydb/internal/clients/hook"
	"weensydb/internal/engine"
	"weensydb/internal/engine/ssd"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// Config has the same fields as weensydb.Config, which documents them and converts to it.
type Config struct {
	Weensy          []string
	Memcache        []string
	Dir             string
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
	Hook            hook.Hook
	Now             func() time.Time
	Elapsed         func() time.Duration
}

// Durability is documented as weensydb.Durability.
type Durability string

var modes = map[Durability]wal.Mode{"always": wal.Always, "interval": wal.Interval, "none": wal.None}

// Eviction is documented as weensydb.Eviction.
type Eviction string

// eviction returns the policy that c.Evict names.
func (c Config) eviction() (policy store.Eviction, err error) {
	if c.Evict != "" {
		err = policy.UnmarshalText([]byte(c.Evict))
	}
	return policy, err
}

// The limits on Config.MaxItemSize, in bytes.
const (
	MinMaxItemSize = 1 << 10
	MaxMaxItemSize = 512 << 20
)

// DefaultConfig is what "weensydb serve" starts from.
func DefaultConfig() Config {
	return Config{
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

// withDefaults replaces zero values by what they stand for.
func (c Config) withDefaults() Config {
	d := DefaultConfig()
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

// withTotalMemory resolves MemoryForItems. items is 0 without it.
func (c Config) withTotalMemory() (resolved Config, items int64) {
	if c.MemoryForItems && c.Memory >= 0 {
		d := c.withDefaults()
		c.Memory, items = engine.MemoryFor(d.Memory, d.MaxItemSize)
		c.MemoryForItems = false
	}
	return c, items
}

// firstSegmentSize is where segments start unless Config.SegmentSize fixes their size.
const firstSegmentSize = 4 << 20

// segmentSize returns the default size of the log's files: that of few files for
// much memory, and of little space for little, in which a record of two items
// has room, and that of the largest transaction.
func segmentSize(memory, maxItemSize int64) int64 {
	size := min(memory/8, 64<<20)
	return max(size-size%wal.SectorSize, leastSegmentSize(maxItemSize), wal.LeastSegmentSize(store.MaxTransactionRecord))
}

// leastSegmentSize holds the largest record.
func leastSegmentSize(maxItemSize int64) int64 {
	return wal.LeastSegmentSize(store.MaxRecordSize(int(maxItemSize)))
}

// Validate reports every mistake at once, joined, each naming its field.
func (c Config) Validate() error {
	c, _ = c.withTotalMemory()
	var errs []error
	mistake := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }

	seen := map[string]bool{}
	for _, addr := range append(append([]string{}, c.Weensy...), c.Memcache...) {
		if err := c.checkAddress(addr); err != nil {
			errs = append(errs, err)
		}
		if seen[addr] && !strings.HasSuffix(addr, ":0") {
			mistake("address %q is given more than once", addr)
		}
		seen[addr] = true
	}
	if _, known := modes[c.Durability]; !known && c.Durability != "" {
		mistake("invalid durability %q: must be always, interval or none", c.Durability)
	}
	switch policy, err := c.eviction(); {
	case err != nil:
		errs = append(errs, err)
	case c.NoEviction && policy != store.EvictNone:
		mistake("eviction policy %q contradicts the setting that disables eviction", c.Evict)
	case c.Cache && !c.NoEviction && c.Evict != "" && policy != store.EvictAny:
		mistake("eviction policy %q needs a data directory: a cache evicts any item", c.Evict)
	}
	if c.Dir == "" && !c.Cache {
		mistake("no data directory: set one, or enable cache mode")
	}
	if errs = append(errs, c.SSD.Validate()); len(c.SSD.Files) > 0 && !c.Cache {
		mistake("an SSD file needs cache mode: it loses values when it is full or damaged, and snapshots would grow with it")
	} else if len(c.SSD.Files) > 0 && c.NoEviction {
		mistake("an SSD file needs eviction: it loses its oldest values when it is full")
	}
	if c.CacheFile != "" && !c.Cache {
		mistake("a cache file needs cache mode: a durable database keeps its items in the data directory")
	}
	if c.Memory != 0 && c.Memory < engine.MinMemory {
		mistake("memory limit of %d bytes is below the minimum of %d MiB", c.Memory, engine.MinMemory>>20)
	}
	if c.MaxItemSize != 0 && (c.MaxItemSize < MinMaxItemSize || c.MaxItemSize > MaxMaxItemSize) {
		mistake("max item size %d must be between %d and %d bytes", c.MaxItemSize, int64(MinMaxItemSize), int64(MaxMaxItemSize))
	}
	d := c.withDefaults()
	if (c.Memory == 0 || c.Memory >= engine.MinMemory) && d.MaxItemSize > d.Memory/8 {
		mistake("max item size %d exceeds one eighth of the memory limit %d", d.MaxItemSize, d.Memory)
	}
	if least := leastSegmentSize(d.MaxItemSize); c.SegmentSize != 0 && (d.SegmentSize < least || d.SegmentSize > wal.MaxSegmentSize || d.SegmentSize%wal.SectorSize != 0) {
		mistake("segment size %d must be a multiple of %d between %d and %d", c.SegmentSize, wal.SectorSize, least, int64(wal.MaxSegmentSize))
	}
	if c.RetainLog < 0 {
		mistake("retained log of %d bytes is negative", c.RetainLog)
	}
	if c.SocketMode&^fs.ModePerm != 0 {
		mistake("socket mode %#o must be between 0 and 0777", uint32(c.SocketMode))
	}
	if c.MaxConns < 0 {
		mistake("max conns %d is negative", c.MaxConns)
	}
	if c.MaxConnsPerAddr < 0 {
		mistake("max conns per address %d is negative", c.MaxConnsPerAddr)
	}
	if c.MaxConnsPerUser < 0 {
		mistake("max conns per user %d is negative", c.MaxConnsPerUser)
	}
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"idle timeout", c.IdleTimeout}, {"request timeout", c.RequestTimeout},
		{"write timeout", c.WriteTimeout}, {"drain timeout", c.DrainTimeout}, {"slow threshold", c.SlowThreshold},
		{"max backup age", c.MaxBackupAge},
	} {
		if d.value < 0 {
			mistake("%s %v is negative", d.name, d.value)
		}
	}
	return errors.Join(errs...)
}

// checkAddress reports whether addr can be listened on, and may be.
func (c Config) checkAddress(addr string) error {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		if path == "" {
			return fmt.Errorf("address %q has no socket path: use unix:/path", addr)
		}
		return nil
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("address %q is neither host:port nor unix:/path: %w", addr, err)
	}
	if g := c.Security.guard(); !c.Insecure && !g.HasUsers() && !g.HasClientCA() && !listen.IsLoopback(host) {
		return fmt.Errorf("address %q is reachable from other machines without authentication: listen on 127.0.0.1, or pass --auth-file, --tls-client-ca or --insecure", addr)
	}
	return nil
}

// Security is documented as weensydb.Security.
type Security auth.Guard

// Reload reads the files again.
func (s *Security) Reload() error { return s.guard().Reload() }

// Warnings returns what an operator should know about the files.
func (s *Security) Warnings() []string { return s.guard().Warnings() }

func (s *Security) guard() *auth.Guard { return (*auth.Guard)(s) }
