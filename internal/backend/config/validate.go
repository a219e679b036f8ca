package config

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"
	"time"

	"weensydb/internal/base/sys/listen"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// Validate reports every mistake at once, joined, each naming its field.
func (c Settings) Validate() error {
	c, _ = c.withTotalMemory()
	var errs []error
	mistake := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }

	seen := map[string]bool{}
	for _, addr := range append(append([]string{}, c.Weensy...), c.Memcache...) {
		if err := c.CheckAddress(addr); err != nil {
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
	if c.Dir == "" && !c.Cache && !c.InMemory {
		mistake("no data directory: set one, or enable cache mode")
	}
	if c.InMemory && (c.Dir != "" || c.Cache) {
		mistake("InMemory excludes Dir and Cache: set only one of them")
	}
	if errs = append(errs, c.SSD.Validate()); len(c.SSD.Files) > 0 && !c.Cache {
		mistake("an SSD file needs cache mode: it loses values when it is full or damaged, and snapshots would grow with it")
	} else if len(c.SSD.Files) > 0 && c.NoEviction {
		mistake("an SSD file needs eviction: it loses its oldest values when it is full")
	}
	if c.CacheFile != "" && !c.Cache {
		mistake("a cache file needs cache mode: a durable database keeps its items in the data directory")
	}
	if c.Memory != 0 && c.Memory < MinMemory {
		mistake("memory limit of %d bytes is below the minimum of %d MiB", c.Memory, MinMemory>>20)
	}
	if c.MaxItemSize != 0 && (c.MaxItemSize < MinMaxItemSize || c.MaxItemSize > MaxMaxItemSize) {
		mistake("max item size %d must be between %d and %d bytes", c.MaxItemSize, int64(MinMaxItemSize), int64(MaxMaxItemSize))
	}
	d := c.WithDefaults()
	if (c.Memory == 0 || c.Memory >= MinMemory) && d.MaxItemSize > d.Memory/8 {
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

// CheckAddress reports whether addr can be listened on, and may be.
func (c Settings) CheckAddress(addr string) error {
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
