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

	// Writes are heavy if a snapshot has written fewer bytes than this for each byte of the log.
	heavyWrites = 8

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
type noLog struct{ diskFull bool }

func (noLog) SinceSnapshot() int64 { return 0 }
func (l noLog) Full() bool         { return l.diskFull }

// A snapshotPace makes the writer of a snapshot give way to requests. It shares the processor as a scan
// does. It also rests for at least as long as it has worked: always under heavy writes, and under light ones
// after it has kept the disk busy. It does neither while it is behind the log, or urgent.
type snapshotPace struct {
	log       GrowingLog
	urgent    func() bool // something waits for the snapshot
	processor backend.Pacer

	logAtStart int64
	written    int64 // bytes before compression

	blockBegan time.Time
	logAtBlock int64
	worked     time.Duration // the time that the next rest makes up for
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
	keptLogWaiting := took >= diskWait && p.log.SinceSnapshot() != p.logAtBlock
	if keptLogWaiting || p.written < heavyWrites*p.logGrowth() {
		p.worked += took
	}
	if p.worked >= diskWait/2 {
		p.rest()
	}
}

func (p *snapshotPace) rest() {
	end := time.Now().Add(min(p.worked, maxRest))
	for time.Now().Before(end) && !p.behind() && !p.urgent() {
		time.Sleep(diskWait)
	}
	p.worked = 0
}

// behind reports whether a pause would let the log grow too much.
func (p *snapshotPace) behind() bool { return p.written < bytesPerLogByte*p.logGrowth() }

func (p *snapshotPace) logGrowth() int64 { return p.log.SinceSnapshot() - p.logAtStart }
