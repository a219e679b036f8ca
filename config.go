package weensydb

import (
	"io/fs"
	"log/slog"
	"net/netip"
	"time"

	"weensydb/internal/backend/config"
	"weensydb/internal/storage/ssd"
)

// Durability selects when the write-ahead log is fsynced.
type Durability = config.Durability

const (
	// DurabilityAlways fsyncs every write before it is acknowledged.
	DurabilityAlways Durability = "always"
	// DurabilityInterval fsyncs in the background. A crash can lose the last second of writes.
	DurabilityInterval Durability = "interval"
	// DurabilityNone guarantees that writes are kept only after a clean shutdown.
	DurabilityNone Durability = "none"
)

// Eviction selects which items a full database with a write-ahead log may delete to free memory.
type Eviction = config.Eviction

const (
	// EvictNone deletes nothing. A full database rejects writes that need more memory.
	EvictNone Eviction = "none"
	// EvictExpiring evicts only items that have a TTL, and rejects writes when none is left.
	EvictExpiring Eviction = "expiring"
	// EvictAny evicts any item, as a cache does.
	EvictAny Eviction = "any"
)

// Limits that Validate enforces, in bytes.
const (
	MinMemory      = config.MinMemory      // minimum of Config.Memory
	MinMaxItemSize = config.MinMaxItemSize // minimum of Config.MaxItemSize, as for memcached's -I
	MaxMaxItemSize = config.MaxMaxItemSize // maximum of Config.MaxItemSize, set by the largest buffer
)

// Config configures a database. Dir, InMemory or Cache must be set; the zero value of every other
// field is valid. Config{Dir: "data"} is a durable database of 64 MiB without listeners.
// [DefaultConfig] returns the defaults of "weensydb serve".
type Config struct {
	// Weensy lists the addresses on which to serve the WeensyDB dialect, each "host:port" or
	// "unix:/path". An empty list opens no such listener.
	Weensy []string

	// Memcache lists the addresses on which to serve memcached's text, meta and binary protocols.
	Memcache []string

	// Dir is the data directory. It is created if necessary, with its parents. Only one process can
	// have it open at a time. A cache needs none.
	Dir string

	// InMemory opens an empty database that has every feature of a durable one, but keeps its log and
	// snapshots in memory, until Close. It is meant for tests, and excludes Dir and Cache. In addition to
	// Memory, it uses as much as a data directory would take on disk.
	InMemory bool

	// Durability selects when writes are fsynced. "" means DurabilityAlways.
	Durability Durability

	// Evict selects which items are evicted when memory is full. "" means EvictNone. An eviction is
	// logged as a delete, and watchers see it. Locks, messages and the keys of prepared transactions
	// are never evicted. A Set that fails with ErrTooLarge or ErrNoMemory removes the stored item if
	// that could be evicted. With Cache, Evict must be empty or EvictAny.
	Evict Eviction

	// SegmentSize is the size of new files of the write-ahead log, in bytes. One spare
	// segment is allocated ahead. With 0, segments start at 4 MiB and grow with the log to
	// an eighth of Memory, at most 64 MiB, or to what the largest transaction or two of
	// the largest items need. A transaction that does not fit in a segment is rejected.
	SegmentSize int64

	// RetainLog is how many bytes at the end of the write-ahead log stay on disk after a snapshot, so
	// that an archiver or a watcher can resume. A full disk releases them. 0 means an eighth of
	// Memory, at most 16 MiB.
	RetainLog int64

	// ShortTouches logs only the key and the new time when a touch postpones an expiry time, instead of
	// the whole item. DefaultConfig sets it. A Cache ignores it.
	ShortTouches bool

	// MaxBackupAge, unless it is 0, is how old the newest moment that can be restored may be before the
	// server reports the health condition backup_old. The commands "weensydb backup" and "weensydb archive run"
	// report their progress; DB.Backup does not, because its result is not verified. A Cache ignores it.
	MaxBackupAge time.Duration

	// Progress, if not nil, is called during Open with the bytes read and the total, first for the
	// snapshot and then for the log, or for CacheFile. It is never called concurrently.
	Progress func(done, total int64)

	// Cache keeps no log, and evicts items when memory is full. Otherwise a full
	// database rejects new values and keeps the existing ones, unless Evict is set.
	Cache bool

	// NoEviction makes a full Cache reject writes instead of evicting.
	NoEviction bool

	// SSD lets a Cache move large, rarely read values to files instead of evicting them.
	SSD SSDConfig

	// CacheFile is where Close saves a Cache, and from where Open restores it. After a crash, the
	// cache starts empty.
	CacheFile string

	// SaveProgress is like Progress, and is called while Close writes CacheFile.
	SaveProgress func(done, total int64)

	// Memory limits the total size of items and of connection and SSD buffers, in bytes. 0 means
	// 64 MiB, as in memcached. The garbage collector's limit is left to the program.
	Memory int64

	// MemoryForItems makes Memory the limit for items alone, like memcached's -m.
	// The buffers are added to it, and a value that is too low is raised.
	MemoryForItems bool

	// Quotas, if not nil, limits the memory of key prefixes, and protects them from eviction; see
	// [LoadQuotas]. A write beyond a quota fails with ErrNoMemory, also through the methods of DB.
	Quotas *Quotas

	// MaxItemSize limits the combined size of a key and its value, in bytes. 0 means 1 MiB.
	MaxItemSize int64

	// MaxConns limits the open connections of all listeners together. At the limit, a new
	// connection replaces the oldest one that has been open for 2 s without sending a request; if
	// there is none, it gets an error and is closed. 0 means 10,000. The limit is lowered if the
	// process's file descriptor limit requires it.
	MaxConns int

	// MaxConnsPerAddr limits the TCP connections from one IP address. 0 means
	// no limit.
	MaxConnsPerAddr int

	// MaxConnsPerUser limits the connections that are logged in as one user. It does not apply to
	// users with the admin right. 0 means no limit.
	MaxConnsPerUser int

	// IdleTimeout closes a connection that has sent nothing for this long. 0 means no timeout.
	IdleTimeout time.Duration

	// RequestTimeout closes a connection that takes longer than this to finish sending a request. 0
	// means 30 s.
	RequestTimeout time.Duration

	// WriteTimeout closes a connection that has not read a reply within this time. 0 means 30 s.
	WriteTimeout time.Duration

	// DrainTimeout limits how long Close waits for connections to receive their replies. 0 means 10
	// s. With a CacheFile, they get a fifth of it, which leaves the rest for the save.
	DrainTimeout time.Duration

	// Allow, if not empty, lists the networks that may connect over TCP. Other connections are
	// closed immediately.
	Allow []netip.Prefix

	// Security, if not nil, adds TLS and users to all listeners, including those
	// passed to Serve and ServeWeensy.
	Security *Security

	// Insecure permits listening on addresses other than loopback without requiring a login or a
	// client certificate.
	Insecure bool

	// SocketMode holds the permission bits of Unix sockets. 0 leaves them to the
	// umask.
	SocketMode fs.FileMode

	// DisableFlush rejects flush_all and deleting by prefix from network clients, as memcached's flag
	// --disable-flush-all (-F) does here. To allow deleting by prefix, use DisableFlushAll instead.
	DisableFlush bool

	// DisableFlushAll rejects only flush_all from network clients, as "weensydb serve --disable-flush" does.
	// DisableFlush also rejects deleting by prefix.
	DisableFlushAll bool

	// DisableDump rejects the network requests that list keys: dumps, keys,
	// watches of a prefix, backups, and the statistics that name keys.
	DisableDump bool

	// SlowThreshold is the minimum latency of a request in the slow log. 0 means 10 ms.
	SlowThreshold time.Duration

	// Logger receives diagnostic messages. If it is nil, they are discarded.
	Logger *slog.Logger

	// Hook, if not nil, observes the operations of the DB, but not those of network clients.
	Hook Hook

	// Now returns the wall-clock time. nil means time.Now. It is meant for tests.
	Now func() time.Time

	// Elapsed reads the monotonic clock that measures leases, since the wall clock can jump. nil
	// means the system's clock. It is meant for tests. A test that sets both Now and Elapsed must
	// advance them together: a step of Now alone counts as a wrong clock for 15 minutes of Elapsed.
	Elapsed func() time.Duration
}

// SSDConfig configures the SSD files of a cache. Sizes are in bytes. Its fields are:
//
//	Files        the files, each an [SSDFile]; without any, all values stay in memory
//	MinValue     the length from which a value may be moved; 0 means 512
//	Timeout      how long the disk may take for one operation; 0 means 1 s
//	WriteBuffer  how much may wait to be written, at most a 32nd of Memory; 0 means 4 MiB
//	RegionSize   the unit of reclaiming, raised to hold an item, at most 64 MiB; 0 derives it from each file
type SSDConfig = ssd.Config

// An SSDFile has the fields Path and Size, which is in bytes and at least 1 MiB.
type SSDFile = ssd.File

// DefaultConfig returns the default configuration of "weensydb serve".
func DefaultConfig() Config { return Config(config.Default()) }

// Validate reports all errors in c, joined, each naming its field.
func (c Config) Validate() error { return config.Settings(c).Validate() }
