package wal

import (
	"bytes"

	"weensydb/internal/base/lockcheck"
)

// rangeBytes limits the part of a segment that ReadRange reads at once.
const rangeBytes = 128 << 10

// ReadRange is Read for the index first. It adds those of the following records before end that the same read call
// provides.
func (l *Log) ReadRange(stream, first, end uint64) ([]Record, error) {
	lockcheck.NoneHeld("read")
	if run := l.locateRange(stream, first, end); len(run) > 1 {
		if records := l.readIntact(run); len(records) > 0 {
			return records, nil
		}
	}
	r, err := l.Read(stream, first) // It also finds a record in memory, and explains a failure.
	if err != nil {
		return nil, err
	}
	return []Record{r}, nil
}

// locateRange returns the locators from first on whose records are on disk, and are near each other.
func (l *Log) locateRange(stream, first, end uint64) (run []locator) {
	l.mu.Lock()
	defer l.mu.Unlock()
	start, _ := l.streams.find(stream, first)
	for index := first; index < end && l.err == nil; index++ {
		p, ok := l.streams.find(stream, index)
		near := p.segment == start.segment && p.offset+p.size-start.offset <= rangeBytes
		if !ok || !near || p.position > l.synced {
			break
		}
		run = append(run, p)
	}
	return run
}

// readIntact returns the records of a run, up to the first that cannot be read or fails its checksum (I9).
func (l *Log) readIntact(run []locator) []Record {
	start, last := run[0], run[len(run)-1]
	span, err := l.readSegment(start.segment, start.offset, last.offset+last.size-start.offset)
	if err != nil {
		return nil
	}
	records := make([]Record, 0, len(run))
	for _, p := range run {
		b := span[p.offset-start.offset:][:p.size]
		if checksum(b) != p.checksum {
			break
		}
		r, _, ok := parseRecord(bytes.Clone(b)) // A payload must not keep the padding of the batches in memory.
		must(ok, "I9: another record than that of the index")
		r.Position = p.position
		records = append(records, r)
	}
	return records
}
