// Package logpage defines how the records of a database's log are read in pages: the requests, the cursors
// and their formats (docs/dev/formats.md#the-log-stream).
//
// A Cursor is the whole state of a reader. The server keeps nothing that a Request depends on, and verifies
// the Cursor for each page, so a reconnection and a failover are not special cases.
package logpage

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"sync"

	"weensydb/internal/base/binread"
	"weensydb/internal/storage/store"
)

// OldFormatReply is the error line of a cluster whose format does not allow reading the log.
const OldFormatReply = "SERVER_ERROR watch log needs cluster format 7; run 'weensydb cluster upgrade'"

// A Cursor is a place in the log, with the proof that a log has the history up to there.
type Cursor struct {
	Identity uint64 // of the database
	Position uint64
	Marks    []Mark // one for each shard that is read after Position, by ascending ID; the first is shard 0
}

// A Mark identifies a record of one shard's log, at or after the position of its Cursor. A log that has
// this record also has the history before it.
type Mark struct {
	Shard    int
	Group    uint64 // the shard's Raft group; 0 if the reader has not seen a catalog
	Position uint64 // 0 if no record of the shard has been read
	Sum      uint32 // the Checksum of the record; 0 if the log did not have it
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the Mark.Sum of a record.
func Checksum(record []byte) uint32 { return crc32.Checksum(record, castagnoli) }

// A Request asks for the records after a cursor.
type Request struct {
	After   Cursor // without Marks, it stands for the end of the log
	Through uint64 // the last position that is wanted; 0 for no limit
	Limit   int    // bytes of Page.Data; with 0, the cursor is only verified
}

// A Page has all records after the position of its Request, up to that of its Cursor.
type Page struct {
	Cursor Cursor
	Data   []byte // see AppendRecord
	More   bool   // the log has further records already
	Need   int    // if not 0, Data is empty, and the next page needs this Limit

	pooled *[]byte // nil unless the Page is from NewPage
}

// buffers spares a busy stream several garbage collections a second, each of which delays writes.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// NewPage returns a Page whose Data is empty, with a capacity of at most limit bytes. Within that, it has
// room for the expected size.
func NewPage(expected, limit int) Page {
	buffer := buffers.Get().(*[]byte)
	size := min(expected, limit)
	if cap(*buffer) < size || cap(*buffer) > limit {
		*buffer = make([]byte, size)
	}
	return Page{Data: (*buffer)[:0], pooled: buffer}
}

// Release empties p, and lets another Page reuse its Data. Calling it is optional.
func (p *Page) Release() {
	if p.pooled != nil {
		buffers.Put(p.pooled)
	}
	*p = Page{}
}

// A Record is a record of the log of a shard.
type Record struct {
	Position uint64
	Shard    int    // 0 without shards
	Data     []byte // a store.Record
}

// Kind returns the kind of the record's first effect, and the offset in Data that follows that byte. It checks
// nothing else, and returns the kind 0 for a record that is too short.
func (r Record) Kind() (kind store.Kind, end int) {
	in := binread.Reader{Rest: r.Data}
	in.Uvarint() // the time
	kind = store.Kind(in.Byte())
	return kind, len(r.Data) - len(in.Rest)
}

// Size returns how many bytes AppendRecord appends.
func (r Record) Size() int {
	return binread.UvarintSize(r.Position) + 1 + binread.UvarintSize(uint64(len(r.Data))) + len(r.Data)
}

// AppendRecord appends a record to the data of a page.
func AppendRecord(data []byte, r Record) []byte {
	data = binary.AppendUvarint(data, r.Position)
	data = append(data, byte(r.Shard))
	data = binary.AppendUvarint(data, uint64(len(r.Data)))
	return append(data, r.Data...)
}

// TakeRecord takes a record from the data of a page, without copying it. It sets data.Bad if there is none.
func TakeRecord(data *binread.Reader) Record {
	return Record{Position: data.Uvarint(), Shard: int(data.Byte()), Data: data.Bytes(data.Uvarint())}
}

const (
	proofVersion = 1
	maxShards    = 64
)

var errProof = errors.New("the proof of the position is malformed")

// Proof encodes all of c but its position, in at most 1,481 bytes. Archives store it.
func (c Cursor) Proof() []byte {
	proof := binary.LittleEndian.AppendUint64([]byte{proofVersion}, c.Identity)
	for _, m := range c.Marks {
		proof = append(proof, byte(m.Shard))
		proof = binary.LittleEndian.AppendUint64(proof, m.Group)
		proof = binary.AppendUvarint(proof, m.Position)
		proof = binary.LittleEndian.AppendUint32(proof, m.Sum)
	}
	return proof
}

// ParseCursor is the inverse of Cursor.Proof. The result has at least the Mark of shard 0.
func ParseCursor(position uint64, proof []byte) (Cursor, error) {
	in := binread.Reader{Rest: proof}
	version := in.Byte()
	c := Cursor{Identity: takeFixed(&in, 8), Position: position}
	for previous := -1; in.More(); {
		m := Mark{Shard: int(in.Byte()), Group: takeFixed(&in, 8), Position: in.Uvarint(), Sum: uint32(takeFixed(&in, 4))}
		if m.Shard <= previous || m.Shard >= maxShards {
			return Cursor{}, errProof
		}
		previous = m.Shard
		c.Marks = append(c.Marks, m)
	}
	if in.Bad || version != proofVersion || len(c.Marks) == 0 || c.Marks[0].Shard != 0 {
		return Cursor{}, errProof
	}
	return c, nil
}

// takeFixed takes a little-endian number of at most 8 bytes.
func takeFixed(in *binread.Reader, size uint64) uint64 {
	var b [8]byte
	copy(b[:], in.Bytes(size))
	return binary.LittleEndian.Uint64(b[:])
}
