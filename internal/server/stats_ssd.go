package server

import (
	"weensydb/internal/storage/ssd"
)

// eachSSDStat is the part of eachStat for a cache with an SSD. memcached calls a region a page.
func eachSSDStat(c *ssd.Stats, value func(name string, v any), counter func(name string, n uint64)) {
	counter("get_extstore", c.Hits+c.Misses)
	counter("recache_from_extstore", c.Promoted)
	counter("miss_from_extstore", c.Misses)
	counter("badcrc_from_extstore", c.Corrupt)
	counter("extstore_compact_lost", c.NotRelocated)
	counter("extstore_compact_rescues", c.Relocated)
	counter("extstore_page_allocs", c.RegionsAllocated)
	counter("extstore_page_evictions", c.RegionsEvicted)
	counter("extstore_page_reclaims", c.RegionsReclaimed)
	value("extstore_pages_free", c.FreeRegions)
	value("extstore_pages_used", c.UsedRegions)
	counter("extstore_objects_evicted", c.Evicted)
	counter("extstore_objects_read", c.Read)
	counter("extstore_objects_written", c.Written)
	value("extstore_objects_used", c.Values)
	counter("extstore_bytes_evicted", c.EvictedBytes)
	counter("extstore_bytes_written", c.WrittenBytes)
	counter("extstore_bytes_read", c.ReadBytes)
	value("extstore_bytes_used", c.Bytes)
	value("extstore_bytes_fragmented", c.Fragmented)
	value("extstore_limit_maxbytes", c.Limit)
	value("extstore_io_queue", c.Queued)
	counter("extstore_read_errors", c.ReadErrors)
	counter("extstore_write_errors", c.WriteErrors)
	counter("extstore_timeouts", c.Timeouts)
	counter("extstore_objects_dropped", c.Dropped)
}
