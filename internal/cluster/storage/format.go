package storage

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/base/binread"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
)

// Kinds of records. Kind 1 is store.RecordKind.
const (
	kindState = 2
	kindEntry = 3
)

// maxRecordHeader bounds the bytes of a record before the entry's data.
const maxRecordHeader = 5 * binary.MaxVarintLen64

var errRecord = errors.New("malformed record of a cluster member")

// A point identifies an entry.
type point struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
}

func pointOf(c *group.Checkpoint) point { return point{c.Cursor.Index, c.Cursor.Term} }

// meta is the meta of a snapshot; see the package comment.
type meta struct {
	Identity   group.Identity   `json:"identity"`
	State      group.HardState  `json:"state"`
	Stream     uint64           `json:"stream"`
	Base       point            `json:"base"`
	Checkpoint group.Checkpoint `json:"checkpoint"`
}

func (m *meta) encode() []byte {
	b, _ := json.Marshal(m) // it has only numbers and strings
	return b
}

func parseMeta(b []byte) (m meta, err error) {
	if err := json.Unmarshal(b, &m); err != nil {
		return m, fmt.Errorf("invalid snapshot metadata: %w", err)
	}
	if m.Checkpoint.Cursor.Index > 0 {
		if _, err := group.ParseCheckpoint(m.Checkpoint.Encode()); err != nil {
			return m, err
		}
	}
	if err := checkIdentity(m.Identity); err != nil {
		return m, fmt.Errorf("invalid snapshot metadata: %w", err)
	}
	if m.Stream == 0 || m.Base.Index > m.Checkpoint.Cursor.Index {
		return m, errors.New("invalid snapshot metadata: it does not describe a log")
	}
	return m, nil
}

func checkIdentity(id group.Identity) error {
	switch {
	case id.Node == 0:
		return errors.New("the node ID is 0")
	case id.MaxItemSize <= 0 || id.MaxItemSize > wal.MaxSegmentSize/4:
		return fmt.Errorf("max item size %d is out of range", id.MaxItemSize)
	}
	return nil
}

// A record is a hard state, with or without an entry. It implements wal.Payload.
type record struct {
	state group.HardState
	entry *pb.Entry
}

func (r *record) header() (fields [5]uint64, n int) {
	fields = [...]uint64{r.state.Term, r.state.Vote, r.state.Commit, r.entry.GetTerm(), uint64(r.entry.GetType())}
	if r.entry == nil {
		return fields, 3
	}
	return fields, 5
}

func (r *record) Size() int {
	size := len(r.entry.GetData())
	fields, n := r.header()
	for _, v := range fields[:n] {
		size += binread.UvarintSize(v)
	}
	return size
}

func (r *record) AppendTo(dst []byte) []byte {
	fields, n := r.header()
	for _, v := range fields[:n] {
		dst = binary.AppendUvarint(dst, v)
	}
	return append(dst, r.entry.GetData()...)
}

// parseRecord returns a record whose entry points into the payload.
func parseRecord(from wal.Record) (r record, err error) {
	b := binread.Reader{Rest: from.Payload}
	r.state = group.HardState{Term: b.Uvarint(), Vote: b.Uvarint(), Commit: b.Uvarint()}
	if from.Kind == kindState && from.Stream == 0 && !b.Bad && !b.More() {
		return r, nil
	}
	term, kind := b.Uvarint(), b.Uvarint()
	if from.Kind != kindEntry || from.Stream == 0 || b.Bad || kind > uint64(pb.EntryConfChangeV2) {
		return r, errRecord
	}
	r.entry = &pb.Entry{Index: new(from.Index), Term: &term, Type: new(pb.EntryType(kind))}
	if b.More() {
		r.entry.Data = b.Rest
	}
	return r, nil
}
