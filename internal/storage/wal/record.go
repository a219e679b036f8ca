package wal

import (
	"encoding/binary"

	"weensydb/internal/base/binread"
)

// A Record is what the log has kept.
type Record struct {
	Position uint64
	// Stream, Index and Kind are the caller's; the log keeps them as they are.
	Stream, Index uint64
	Kind          byte
	Payload       []byte
}

// maxRecordOverhead is the length of the longest record without its payload:
// two varints of 64 bits, a byte, a varint of 32 bits.
const maxRecordOverhead = 10 + 10 + 1 + 5

// Payload is what a record holds, as it comes: it is copied once, straight to the
// batch, under the log's lock.
type Payload interface {
	Size() int // bytes
	AppendTo(dst []byte) []byte
}

// Bytes is a Payload that is bytes.
type Bytes []byte

// Size returns the length of b.
func (b Bytes) Size() int { return len(b) }

// AppendTo appends b to dst.
func (b Bytes) AppendTo(dst []byte) []byte { return append(dst, b...) }

// unwritten is a record that is being appended.
type unwritten struct {
	stream, index uint64
	kind          byte
	payload       Payload
	length        int // of the payload
}

// size returns the length of r on disk.
func (r *unwritten) size() int64 {
	return int64(binread.UvarintSize(r.stream)+binread.UvarintSize(r.index)+1+binread.UvarintSize(uint64(r.length))) + int64(r.length)
}

// appendTo appends r to dst.
func (r *unwritten) appendTo(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, r.stream)
	dst = binary.AppendUvarint(dst, r.index)
	dst = append(dst, r.kind)
	dst = binary.AppendUvarint(dst, uint64(r.length))
	return r.payload.AppendTo(dst)
}

// parseRecord takes a record from the front of b. The payload points into b.
func parseRecord(b []byte) (r Record, rest []byte, ok bool) {
	rest, ok = r.parse(b)
	return r, rest, ok
}

// parse is parseRecord without the copy. It does not set the position.
func (r *Record) parse(b []byte) (rest []byte, ok bool) {
	fields := binread.Reader{Rest: b}
	r.Stream, r.Index, r.Kind = fields.Uvarint(), fields.Uvarint(), fields.Byte()
	r.Payload = fields.Bytes(fields.Uvarint())
	return fields.Rest, !fields.Bad
}
