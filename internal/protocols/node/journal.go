package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"weensydb/internal/base/binread"
	"weensydb/internal/storage/wal"
	"weensydb/machine"
)

// A journal is the log of a machine: its records, and the lives of the node. Only the
// node's loop uses it. A nil journal keeps nothing.
type journal struct {
	log  *wal.Log
	life uint64 // the last that is in it

	compacted int64 // bytes of records in the latest snapshot

	recovered [][]byte // until the machine has them
}

const (
	lifeRecord    = 1 // kinds of records in the log
	machineRecord = 2

	journalSegment = 1 << 20   // bytes; two are on disk, most often
	journalCut     = 256 << 10 // bytes of records after which they are replaced by what they left
)

var errFull = errors.New("the disk is full")

func openJournal(c Config) (*journal, error) {
	j := &journal{recovered: [][]byte{}}
	log, err := wal.Open(wal.Options{
		Dir: c.Dir, FS: c.disk, SegmentSize: journalSegment, Logger: c.Logger,
		OnSnapshot: j.restoreAll,
		OnRecord:   func(r wal.Record) error { return j.replay(r.Kind, r.Payload) },
	})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", c.Dir, err)
	}
	j.log = log
	return j, nil
}

// takeRecovered returns the records of earlier lives, once.
func (j *journal) takeRecovered() [][]byte {
	if j == nil {
		return [][]byte{}
	}
	records := j.recovered
	j.recovered = nil
	return records
}

func (j *journal) replay(kind byte, payload []byte) error {
	switch {
	case kind == machineRecord:
		j.recovered = append(j.recovered, append([]byte{}, payload...))
	case kind == lifeRecord && len(payload) == 8:
		j.life = binary.LittleEndian.Uint64(payload)
	default:
		return fmt.Errorf("invalid peer record of kind %d: the directory may belong to another program", kind)
	}
	return nil
}

// begin makes a life durable before anybody hears of it.
func (j *journal) begin(life uint64) error {
	j.life = life
	return j.append(lifeRecord, binary.LittleEndian.AppendUint64(nil, life))
}

// persist returns when the records are on disk. When they have become many, it asks the
// machine what they have left, and keeps that in their place.
func (j *journal) persist(records [][]byte, of machine.Machine) error {
	if j == nil || len(records) == 0 {
		return nil
	}
	if err := j.append(machineRecord, records...); err != nil {
		return err
	}
	compactor, ok := of.(machine.Compactor)
	if !ok || j.log.SinceSnapshot() < max(journalCut, j.compacted) { // a large state is rewritten less often
		return nil
	}
	return j.cut(compactor.Compact())
}

func (j *journal) append(kind byte, records ...[]byte) error {
	var last uint64
	for _, r := range records {
		room, err := j.reserve(len(r))
		if err != nil {
			return fmt.Errorf("cannot append a record of %d bytes to the node's log: %w", len(r), err)
		}
		last = j.log.Append(room, 0, 0, kind, wal.Bytes(r))
	}
	return j.log.Sync(last)
}

// reserve waits for the disk if it has to.
func (j *journal) reserve(size int) (wal.Reservation, error) {
	for {
		room, verdict := j.log.Reserve(size, 0)
		switch verdict {
		case wal.OK:
			return room, nil
		case wal.Wait:
			awake := make(chan struct{})
			j.log.WhenRoom(size, 0, func() { close(awake) })
			<-awake
		case wal.Broken:
			return room, j.log.Err()
		case wal.Full:
			return room, errFull
		default:
			return room, errors.New(verdict.String())
		}
	}
}

// cut replaces all records by these: as the meta of a snapshot without blocks, the life
// first and each behind its length. If they do not fit there, the meta has only the life, and
// each record is a block that starts with its index.
func (j *journal) cut(records [][]byte) error {
	meta := binary.LittleEndian.AppendUint64(nil, j.life)
	for _, r := range records {
		meta = append(binary.AppendUvarint(meta, uint64(len(r))), r...)
	}
	j.compacted = int64(len(meta))
	snapshot, err := j.log.CreateSnapshot()
	if err != nil {
		return err
	}
	if len(meta) > wal.MaxMeta {
		meta = meta[:8]
		for i, r := range records {
			if err := snapshot.Block(append(binary.AppendUvarint(nil, uint64(i)), r...)); err != nil {
				snapshot.Abort()
				return err
			}
		}
	}
	return snapshot.Commit(j.log.NextPosition()-1, meta)
}

// restoreAll is the inverse of cut.
func (j *journal) restoreAll(s *wal.Snapshot) error {
	j.compacted = int64(len(s.Meta)) + s.Raw
	if err := j.restore(s.Meta); err != nil {
		return err
	}
	records := map[uint64][]byte{} // blocks are read in no particular order
	err := s.Blocks(1, func(raw []byte) error {
		r := binread.Reader{Rest: raw}
		index := r.Uvarint()
		records[index] = bytes.Clone(r.Rest)
		return nil
	})
	if err != nil {
		return err
	}
	for i := range uint64(len(records)) {
		record, ok := records[i]
		if !ok {
			return fmt.Errorf("invalid peer snapshot: record %d is missing", i)
		}
		j.recovered = append(j.recovered, record)
	}
	return nil
}

// restore reads the meta of a snapshot.
func (j *journal) restore(meta []byte) error {
	if len(meta) < 8 {
		return errors.New("invalid peer snapshot: truncated or malformed metadata")
	}
	j.life = binary.LittleEndian.Uint64(meta)
	for r := (binread.Reader{Rest: meta[8:]}); r.More(); {
		record := r.Bytes(r.Uvarint())
		if r.Bad {
			return errors.New("invalid peer snapshot: truncated or malformed metadata")
		}
		j.recovered = append(j.recovered, bytes.Clone(record))
	}
	return nil
}

func (j *journal) close() error {
	if j == nil {
		return nil
	}
	return j.log.Close()
}

// failed returns a channel that is closed when the log has failed.
func (j *journal) failed() <-chan struct{} {
	if j == nil {
		return nil
	}
	return j.log.Failed()
}
