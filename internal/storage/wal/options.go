package wal

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"weensydb/internal/base/idle"
)

// Mode says what Stable means.
type Mode int

const (
	// Always: a record is stable when it has been synced. A crash loses nothing
	// that was stable.
	Always Mode = iota
	// Interval: a record is stable at once, and synced within Options.Interval if
	// the disk keeps up. A crash loses at most that.
	Interval
	// None: a record is stable at once, and synced when much has come together,
	// and at Close. A crash loses whatever it happens to lose.
	None
)

// Options of a log.
type Options struct {
	// Dir is the directory; it is made if it is not there. Unused with an FS.
	Dir string
	// FS is the directory behind an interface. Default: Dir of this machine.
	FS FS
	// SegmentSize of new segments, in bytes; a multiple of SectorSize. It bounds the size
	// of a record (see MaxPayload), and one segment is kept ahead. Default 64 MiB.
	SegmentSize int64
	// MinSegmentSize, if not 0, lets a small log use little space: segments start at this
	// size, in bytes, and grow to SegmentSize with the log or when a record needs it. It is
	// a multiple of SectorSize.
	MinSegmentSize int64
	// Mode of durability. Default Always.
	Mode Mode
	// Interval of mode Interval. Default one second.
	Interval time.Duration
	// MaxUnsynced bounds the bytes in memory that are not synced; at the bound
	// Reserve tells to wait. A single larger record is let in. Default 16 MiB.
	MaxUnsynced int64
	// Retain is how many bytes at the end of the log stay available to a Reader although
	// a snapshot covers them. Whole segments are kept, but none on a full disk. Default 0.
	Retain int64
	// Needed adds to Retain for a Reader that may return. It is called when segments are about to be
	// removed, and must neither block nor call the Log. May be nil.
	Needed func() Need
	// SkipRetained is for a large Retain: Open does not verify the retained segments, and
	// their records are in no stream, so they cost neither time nor memory.
	SkipRetained bool
	// Logger is told what recovery found and what the disk refuses. Default
	// slog.Default().
	Logger *slog.Logger
	// OnSnapshot is given the newest snapshot, if there is one, while Open runs. It
	// reads all Blocks. An error ends Open. If it is nil, the blocks are checked.
	OnSnapshot func(*Snapshot) error
	// OnRecord is given every record of the log after the snapshot's position, in
	// order, while Open runs. The payload is valid during the call. An error ends Open.
	// May be nil.
	OnRecord func(Record) error
	// Buffer, if set, provides the memory that Open reads records into: size bytes, with any
	// content. A payload is then valid for as long as the caller leaves that memory alone. Open
	// no longer writes to one buffer once it has asked for the next, which may be the same.
	Buffer func(size int) []byte
	// Progress is told how many bytes of how many Open has read. May be nil.
	Progress func(done, total int64)
	// OnSync is called by the writer with the size of each batch and the time that its
	// write and fsync took. It must not block. May be nil.
	OnSync func(bytes int, took time.Duration)
	// Member opens the log of a cluster member, which has format version 2. A log of
	// version 1 is opened too, and has version 2 from its next snapshot on. Without
	// Member, Open refuses version 2 with ErrMember.
	Member bool
	// Extended gives the control file version 3 before any record is appended, so that releases
	// before 0.5.0 refuse the log. It is for records that they cannot read. The log keeps that
	// version when it is opened without Extended, until it becomes that of a Member.
	Extended bool
	// InAppendix reports whether a block of a snapshot belongs to its appendix, which backups omit. Such
	// blocks must be written after all others. May be nil.
	InAppendix func(block []byte) bool
	// Start is the position after which a new log begins. It has no effect on an existing log. Default 0.
	Start uint64
	// Pace slows the checks of the directory and its free space while the owner rests. May be nil.
	Pace *idle.Pace

	freeSpace     func() int64  // bytes; nil unless the file system is copy-on-write
	checkInterval time.Duration // tests: instead of fileCheckInterval

	claimBlock uint64 // how many numbers are claimed at a time; 1<<20
	manual     bool   // tests: no goroutines, the test makes the steps
}

// MaxSegmentSize is the largest SegmentSize, in bytes: the length of a batch has
// 32 bits.
const MaxSegmentSize = 1 << 31

const (
	defaultSegmentSize = 64 << 20
	minSegmentSize     = 1 << 10
	defaultMaxUnsynced = 16 << 20
	defaultClaimBlock  = 1 << 20
)

// complete checks o and fills in what is left open.
func (o Options) complete() (Options, error) {
	o.SegmentSize = cmp.Or(o.SegmentSize, defaultSegmentSize)
	if o.MinSegmentSize == 0 || o.MinSegmentSize > o.SegmentSize {
		o.MinSegmentSize = o.SegmentSize
	}
	o.Interval = cmp.Or(o.Interval, time.Second)
	o.MaxUnsynced = cmp.Or(o.MaxUnsynced, defaultMaxUnsynced)
	o.claimBlock = cmp.Or(o.claimBlock, defaultClaimBlock)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	var errs []error
	if o.Dir == "" && o.FS == nil {
		errs = append(errs, errors.New("stable: no directory"))
	}
	if o.SegmentSize < minSegmentSize || o.SegmentSize > MaxSegmentSize || o.SegmentSize%SectorSize != 0 {
		errs = append(errs, fmt.Errorf("stable: segment size %d must be a multiple of %d between %d and %d", o.SegmentSize, SectorSize, minSegmentSize, MaxSegmentSize))
	} else if o.MinSegmentSize < minSegmentSize || o.MinSegmentSize%SectorSize != 0 {
		errs = append(errs, fmt.Errorf("stable: minimum segment size %d must be a multiple of %d and at least %d", o.MinSegmentSize, SectorSize, minSegmentSize))
	}
	if o.Mode < Always || o.Mode > None {
		errs = append(errs, fmt.Errorf("stable: unknown mode %d", o.Mode))
	}
	if o.Interval < 0 || o.MaxUnsynced < 0 {
		errs = append(errs, errors.New("stable: Interval and MaxUnsynced must not be negative"))
	}
	if o.Start > maxRestorable {
		errs = append(errs, fmt.Errorf("stable: start position %d is above the maximum of %d", o.Start, uint64(maxRestorable)))
	}
	return o, errors.Join(errs...)
}

// MaxPayload returns the length of the longest payload that segments of a size
// can hold, in bytes.
func MaxPayload(segmentSize int64) int {
	return int(segmentSize - segmentHeaderSize - batchHeaderSize - maxRecordOverhead)
}

// LeastSegmentSize returns the size of the smallest segments that can hold a
// payload of that length. Both are in bytes.
func LeastSegmentSize(payload int) int64 {
	size := segmentHeaderSize + charge(int64(payload)+maxRecordOverhead)
	return max(minSegmentSize, (size+SectorSize-1)/SectorSize*SectorSize)
}

// A Need asks a Log to retain the records after a position, and Margin bytes before them. It gets at
// most the last Limit bytes, rounded up to whole segments, and none on a full disk.
type Need struct {
	After         uint64
	Margin, Limit int64
}
