package admin

import (
	"bufio"
	"errors"
	"fmt"
	"sync/atomic"

	"weensydb/internal/backend"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// A dump prints the items of a snapshot and the records of the log, a line of JSON
// each. It keeps none of them.
type dump struct {
	silent bool // understand the records only
	out    *bufio.Writer
	failed error // of out

	member  *storage.Inspector // nil unless the directory is that of a cluster member
	sharded atomic.Bool        // an annotation was seen
}

// dumpedRecord is a line.
type dumpedRecord struct {
	Position uint64                 `json:"position"`
	Index    uint64                 `json:"index,omitempty"` // of its entry, in a cluster
	Term     uint64                 `json:"term,omitempty"`
	Segment  uint64                 `json:"segment"` // where its batch is
	Offset   int64                  `json:"offset"`
	Time     string                 `json:"time"`
	Effects  []migrate.DumpedEffect `json:"effects"`
}

// snapshot prints the items of a snapshot.
func (d *dump) snapshot(s *wal.Snapshot) error {
	w := &migrate.LineWriter{Inspect: true, Out: d.out, Note: d.note}
	readBlock := w.WriteBlock
	if d.silent {
		readBlock = d.noteBlock
	}
	var err error
	if s.Member {
		d.member, err = storage.NewInspector(s)
	} else {
		_, err = store.ParseImage(s.Meta)
	}
	err = errors.Join(err, s.Blocks(backupfile.Workers(), func(block []byte) error {
		_, err := readBlock(block)
		return err
	}))
	if d.failed = w.Failed; d.failed != nil {
		return d.failed
	}
	return err
}

func (d *dump) noteBlock(block []byte) (items int64, err error) {
	return backend.ReadBlock(block, func(_ uint64, r *store.Record) error {
		d.note(r)
		return nil
	})
}

// note recognizes the directory of a shard.
func (d *dump) note(r *store.Record) {
	if len(r.Effects) > 0 && r.Effects[0].Kind == store.Annotate {
		d.sharded.Store(true)
	}
}

// record prints a record. An error that is not d.failed says that the record
// makes no sense.
func (d *dump) record(e wal.Entry) error {
	if d.member != nil {
		return d.member.Record(e.Record, func(c storage.Change) error {
			return d.print(dumpedRecord{Position: c.Position, Index: c.Index, Term: c.Term, Segment: e.Segment, Offset: e.Offset}, c.Record)
		})
	}
	if e.Stream != 0 || e.Kind != store.RecordKind {
		return fmt.Errorf("unknown record kind %d in stream %d", e.Kind, e.Stream)
	}
	return d.print(dumpedRecord{Position: e.Position, Segment: e.Segment, Offset: e.Offset}, e.Payload)
}

// print completes a line with the contents of a record, and prints it.
func (d *dump) print(line dumpedRecord, payload []byte) error {
	if d.failed != nil {
		return d.failed
	}
	record, err := store.ParseRecord(payload)
	if d.note(&record); err != nil || d.silent {
		return err
	}
	line.Time, line.Effects = migrate.TimeText(record.Now), migrate.DumpedAll(record.Effects, line.Position)
	d.failed = textio.NewJSONEncoder(d.out).Encode(line)
	return d.failed
}
