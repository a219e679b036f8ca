package ssd

// Stats holds the counters of a cache's SSD files. Bytes are those of values, without their keys.
type Stats struct {
	Hits, Misses uint64 // values that requests have needed
	Promoted     uint64 // values that have returned to memory

	Read, ReadBytes         uint64
	Written, WrittenBytes   uint64 // with relocations
	Evicted, EvictedBytes   uint64 // with their region
	Relocated, NotRelocated uint64 // by compaction
	Dropped                 uint64 // values that were evicted from memory because they could not be written

	Corrupt, ReadErrors, WriteErrors, Timeouts uint64

	RegionsAllocated, RegionsEvicted, RegionsReclaimed uint64

	Values, Bytes            int64 // stored now
	Fragmented               int64 // bytes that have been written and are not live values
	FreeRegions, UsedRegions int64
	Queued                   int64 // reads and writes

	Limit, MinValue, WriteBuffer int64 // settings, in bytes
}
