package weensydb

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"time"

	"weensydb/internal/engine"
	"weensydb/listen"
	"weensydb/stable"
	"weensydb/store"
)

// Durability says what a reply promises about stable storage.
type Durability string

const (
	// DurabilityAlways: a reply means stable storage.
	DurabilityAlways Durability = "always"
	// DurabilityInterval: a crash can take back at most the last second.
	DurabilityInterval Durability = "interval"
	// DurabilityNone: only a clean stop keeps what was written.
	DurabilityNone Durability = "none"
)

var modes = map[Durability]stable.Mode{
	DurabilityAlways:   stable.Always,
	DurabilityInterval: stable.Interval,
	DurabilityNone:     stable.None,
}

// Limits that Validate enforces, and that the defaults respect.
const (
	MinMemory      = engine.MinMemory // bytes: every stripe of the Table needs some pages
	MinMaxItemSize = 1 << 10          // bytes: as memcached's -I
	MaxMaxItemSize = 512 << 20        // bytes: the largest buffer holds an item and its request
)

// Config says how a database is opened. It must have a Dir or be a Cache; the zero
// value of every other field is a valid choice. Config{Dir: "data"} is a durable
// database of 64 MiB without listeners.
// DefaultConfig gives what "weensydb serve" starts from.
type Config struct {
	// Weensy are the addresses of the WeensyDB dialect, each "host:port" or
	// "unix:/path". An empty list opens no such listener.
	Weensy []string

	// Memcache are the addresses of memcached's text, meta and binary protocols.
	Memcache []string

	// Dir is the directory of the log. It is created if necessary, with its
	// parents. One process at a time has it. A cache needs none.
	Dir string

	// Durability says what a reply promises. "" means DurabilityAlways.
	Durability Durability

	// SegmentSize is the size of new files of the write-ahead log, in bytes. One spare
	// segment is allocated ahead. With 0, segments start at 4 MiB and grow with the log to
	// an eighth of Memory, at most 64 MiB, or to what the largest transaction or two of
	// the largest items need. A transaction that does not fit in a segment is refused.
	SegmentSize int64

	// Progress is told how many bytes of how many Open has read of the snapshot,
	// and then of the log. Its calls do not overlap. It may be nil.
	Progress func(done, total int64)

	// Cache makes it a cache: in memory only, evicting when full. Otherwise a
	// full store refuses new values and keeps the old ones.
	Cache bool

	// NoEviction makes a full Cache refuse writes instead of evicting.
	NoEviction bool

	// Memory bounds the items and the connections' buffers together, in bytes.
	// 0 means 64 MiB, as in memcached.
	Memory int64

	// MemoryForItems makes Memory the limit for items alone, like memcached's -m.
	// The buffers are added to it, and a value that is too low is raised.
	MemoryForItems bool

	// MaxItemSize bounds key and value together, in bytes. 0 means 1 MiB.
	MaxItemSize int64

	// MaxConns bounds the open connections of all listeners together; one more
	// replaces the oldest that has been open for 2 s without sending a request, or
	// is told so and closed. 0 means 10,000. Either is lowered to what the
	// process's descriptor limit allows.
	MaxConns int

	// MaxConnsPerAddr limits the TCP connections from one IP address. 0 means
	// no limit.
	MaxConnsPerAddr int

	// IdleTimeout closes a connection that has sent nothing for so long. 0
	// means never.
	IdleTimeout time.Duration

	// RequestTimeout closes a connection whose request, once begun, is not
	// complete after so long. 0 means 30 s.
	RequestTimeout time.Duration

	// WriteTimeout closes a connection that has not taken a reply after so
	// long. 0 means 30 s.
	WriteTimeout time.Duration

	// DrainTimeout bounds how long Close waits for connections to be answered.
	// 0 means 10 s.
	DrainTimeout time.Duration

	// Allow, if not empty, are the networks that may connect over TCP; others
	// are closed at once.
	Allow []netip.Prefix

	// Security, if not nil, adds TLS and users to all listeners, including those
	// passed to Serve and ServeWeensy.
	Security *Security

	// Insecure permits listening beyond loopback although clients need neither
	// a login nor a certificate.
	Insecure bool

	// SocketMode holds the permission bits of Unix sockets. 0 leaves them to the
	// umask.
	SocketMode fs.FileMode

	// DisableFlush refuses flush_all from network clients.
	DisableFlush bool

	// DisableDump refuses the network requests that list keys: dumps, keys,
	// watches of a prefix, backups, and the statistics that name keys.
	DisableDump bool

	// SlowThreshold is the latency from which a request enters the slow log. 0
	// means 10 ms.
	SlowThreshold time.Duration

	// Logger receives what an operator should know. nil discards it.
	Logger *slog.Logger

	// Now reads the wall clock. nil means time.Now; tests set it.
	Now func() time.Time

	// Elapsed is how long something has been running: the leases of locks last by
	// it, for the wall clock can jump. nil means that of the machine; tests set it.
	Elapsed func() time.Duration
}

// DefaultConfig is what "weensydb serve" starts from.
func DefaultConfig() Config {
	return Config{
		Weensy:         []string{"127.0.0.1:6162"},
		Memcache:       []string{"127.0.0.1:11211"},
		Dir:            "weensydb-data",
		Durability:     DurabilityAlways,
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
	setDefault(&c.Durability, d.Durability)
	setDefault(&c.Memory, d.Memory)
	setDefault(&c.MaxItemSize, d.MaxItemSize)
	setDefault(&c.MaxConns, d.MaxConns)
	setDefault(&c.RequestTimeout, d.RequestTimeout)
	setDefault(&c.WriteTimeout, d.WriteTimeout)
	setDefault(&c.DrainTimeout, d.DrainTimeout)
	setDefault(&c.SegmentSize, segmentSize(c.Memory, c.MaxItemSize))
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
	return max(size-size%stable.SectorSize, leastSegmentSize(maxItemSize), stable.LeastSegmentSize(store.MaxTransactionRecord))
}

// leastSegmentSize holds the largest record.
func leastSegmentSize(maxItemSize int64) int64 {
	return stable.LeastSegmentSize(store.MaxRecordSize(int(maxItemSize)))
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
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
	if c.Dir == "" && !c.Cache {
		mistake("no data directory: set one, or enable cache mode")
	}
	if c.Memory != 0 && c.Memory < MinMemory {
		mistake("memory limit of %d bytes is below the minimum of %d MiB", c.Memory, MinMemory>>20)
	}
	if c.MaxItemSize != 0 && (c.MaxItemSize < MinMaxItemSize || c.MaxItemSize > MaxMaxItemSize) {
		mistake("max item size %d must be between %d and %d bytes", c.MaxItemSize, int64(MinMaxItemSize), int64(MaxMaxItemSize))
	}
	d := c.withDefaults()
	if (c.Memory == 0 || c.Memory >= MinMemory) && d.MaxItemSize > d.Memory/8 {
		mistake("max item size %d exceeds one eighth of the memory limit %d", d.MaxItemSize, d.Memory)
	}
	if least := leastSegmentSize(d.MaxItemSize); c.SegmentSize != 0 && (d.SegmentSize < least || d.SegmentSize > stable.MaxSegmentSize || d.SegmentSize%stable.SectorSize != 0) {
		mistake("segment size %d must be a multiple of %d between %d and %d", c.SegmentSize, stable.SectorSize, least, int64(stable.MaxSegmentSize))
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
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"idle timeout", c.IdleTimeout}, {"request timeout", c.RequestTimeout},
		{"write timeout", c.WriteTimeout}, {"drain timeout", c.DrainTimeout}, {"slow threshold", c.SlowThreshold},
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
