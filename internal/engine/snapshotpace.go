package engine

import (
	"runtime"
	"time"

	"weensydb/internal/backend"
)

const (
	// bytesPerLogByte is how many bytes a snapshot must have written for each byte by which the log has
	// grown, before it pauses. Pauses thus let the log grow by at most half the size of the data.
	bytesPerLogByte = 2

	// diskWait is how long a block must take to count as a wait for the disk. It is also the unit of a rest.
	diskWait = time.Millisecond

	// maxRest limits the rest after a stall of the disk.
	maxRest = 250 * time.Millisecond
)

// A GrowingLog is the log that a snapshot will truncate.
type GrowingLog interface {
	SinceSnapshot() int64 // bytes
	Full() bool           // writes wait for the space that the snapshot frees
}

// noLog is the GrowingLog of a backup that is not written to the log's disk.
type noLog struct{}

func (noLog) SinceSnapshot() int64 { return 0 }
func (noLog) Full() bool           { return false }

// A snapshotPace makes the writer of a snapshot give way to requests. It shares the processor as a scan
// does. After it has kept the disk busy while the log was growing, it leaves the disk to the log for as
// long again. It does neither while it is behind the log, or urgent.
type snapshotPace struct {
	log       GrowingLog
	urgent    func() bool // something waits for the snapshot
	processor backend.Pacer

	logAtStart int64
	written    int64 // bytes before compression

	blockBegan time.Time
	logAtBlock int64
}

func newSnapshotPace(log GrowingLog, urgent func() bool) *snapshotPace {
	return &snapshotPace{log: log, urgent: urgent, logAtStart: log.SinceSnapshot()}
}

func (p *snapshotPace) beforeBlock() {
	switch {
	case p.behind():
	case p.urgent():
		runtime.Gosched()
	default:
		p.processor.Step()
	}
	p.blockBegan = time.Now()
	p.logAtBlock = p.log.SinceSnapshot()
}

func (p *snapshotPace) afterBlock(bytes int) {
	p.written += int64(bytes)
	took := time.Since(p.blockBegan)
	if took < diskWait || p.log.SinceSnapshot() == p.logAtBlock {
		return
	}
	restEnd := time.Now().Add(min(took, maxRest))
	for time.Now().Before(restEnd) && !p.behind() && !p.urgent() {
		time.Sleep(diskWait)
	}
}

// behind reports whether a pause would let the log grow too much.
func (p *snapshotPace) behind() bool {
	logGrowth := p.log.SinceSnapshot() - p.logAtStart
	return p.written < bytesPerLogByte*logGrowth
}
