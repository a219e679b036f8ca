package weensydb

import (
	"io/fs"
	"log/slog"
	"net/netip"
	"time"

	"weensydb/internal/assembly"
	"weensydb/internal/engine"
)

// Durability says what a reply promises about stable storage.
type Durability = assembly.Durability

const (
	// DurabilityAlways: a reply means stable storage.
	DurabilityAlways Durability = "always"
	// DurabilityInterval: a crash can take back at most the last second.
	DurabilityInterval Durability = "interval"
	// DurabilityNone: only a clean stop keeps what was written.
	DurabilityNone Durability = "none"
)

// Limits that Validate enforces, and that the defaults respect.
const (
	MinMemory      = engine.MinMemory        // bytes: every stripe of the Table needs some pages
	MinMaxItemSize = assembly.MinMaxItemSize // bytes: as memcached's -I
	MaxMaxItemSize = assembly.MaxMaxItemSize // bytes: the largest buffer holds an item and its request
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

// DefaultConfig returns the configuration that "weensydb serve" starts from.
func DefaultConfig() Config { return Config(assembly.DefaultConfig()) }

// Validate reports all errors in c, joined, each naming its field.
func (c Config) Validate() error { return assembly.Config(c).Validate() }
