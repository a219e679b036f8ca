package engine

import (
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

// A snapshotPace makes the writer of a snapshot give way to requests. It shares the processor as a scan
// does. After it has kept the disk busy while the log was growing, it leaves the disk to the log for as
// long again. It does neither while the snapshot is urgent.
type snapshotPace struct {
	logSize    func() int64
	backlogged func() bool
	processor  backend.Pacer

	logAtStart int64
	written    int64 // bytes before compression

	blockBegan time.Time
	logAtBlock int64
}

func newSnapshotPace(logSize func() int64, backlogged func() bool) *snapshotPace {
	return &snapshotPace{logSize: logSize, backlogged: backlogged, logAtStart: logSize()}
}

func (p *snapshotPace) beforeBlock() {
	if !p.urgent() {
		p.processor.Step()
	}
	p.blockBegan = time.Now()
	p.logAtBlock = p.logSize()
}

func (p *snapshotPace) afterBlock(bytes int) {
	p.written += int64(bytes)
	took := time.Since(p.blockBegan)
	if took < diskWait || p.logSize() == p.logAtBlock {
		return
	}
	restEnd := time.Now().Add(min(took, maxRest))
	for time.Now().Before(restEnd) && !p.urgent() {
		time.Sleep(diskWait)
	}
}

// urgent reports whether a pause would let the log grow too much, or make writes wait for the snapshot.
func (p *snapshotPace) urgent() bool {
	logGrowth := p.logSize() - p.logAtStart
	return p.written < bytesPerLogByte*logGrowth || p.backlogged()
}
