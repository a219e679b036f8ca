package config

import (
	"cmp"

	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// The sizes at which segments start, unless Settings.SegmentSize fixes their size.
const (
	firstSegmentSize  = 4 << 20
	firstSizeInMemory = 64 << 10
)

// LogOptions returns the options for the write-ahead log of a single node, apart from those that its engine sets.
func (c *Resolved) LogOptions() wal.Options {
	o := wal.Options{
		Dir: c.Dir, Mode: modes[c.Durability], Progress: c.Progress,
		MinSegmentSize: cmp.Or(c.SegmentSize, firstSegmentSize),
		SegmentSize:    cmp.Or(c.SegmentSize, segmentSize(c.Memory, c.MaxItemSize)),
	}
	if c.InMemory {
		o.FS, o.MinSegmentSize = wal.NewMemoryFS(), cmp.Or(c.SegmentSize, firstSizeInMemory)
	}
	return o
}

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
