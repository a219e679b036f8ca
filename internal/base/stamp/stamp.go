// Package stamp identifies a write, so that a client can send it again after its reply was lost, and the database
// executes it once. internal/storage/store/once.go has the database's rules.
//
// A stamp precedes its request in every protocol. It is the character @, 24 bytes in base64, and a space. The numbers
// are little-endian:
//
//	0        8         14    16     20     23    24
//	session  deadline  life  batch  index  mode
package stamp

import (
	"encoding/base64"
	"encoding/binary"
	"time"
)

// A Stamp is that of one copy of a write. All copies have the same one, apart from Mode and Connection. A request
// without a stamp has the Session 0.
type Stamp struct {
	Session  uint64 // It is random, and has one batch at a time.
	Deadline int64  // After this time, in ms by the database's stamp clock, no copy takes effect.
	Batch    uint32 // A batch acknowledges all earlier ones of its session.
	Index    uint32 // It orders the writes of a batch. Each key of a gat has its own.

	// Connection is a random number that the server adds. It decides whose share of the budget a session uses.
	Connection uint32

	// Life is how many seconds ahead of the stamp clock the client has meant to set the Deadline.
	Life uint16
	Mode Mode
}

// A Mode says which other copies of a write may exist.
type Mode uint8

const (
	// Lone is First for the last write of a batch. Its failure need not be logged.
	Lone Mode = iota
	// First is the only copy so far.
	First
	// Resent follows a copy that may have been executed, or may still be.
	Resent
	// Cancel is Resent for a write that is no longer wanted. It only fixes the result.
	Cancel
)

const (
	// MaxLife limits Stamp.Life.
	MaxLife = 10 * time.Minute
	// MaxSkew is how far a client's Clock may be ahead. A copy can therefore take effect that long after its life.
	MaxSkew = 2 * time.Second
)

// Mark is the first byte of a stamp, and Size its length in bytes.
const (
	Mark = '@'
	Size = 1 + packedSize/3*4 + 1

	packedSize = 24
)

// Append appends s in the form that precedes a request.
func (s *Stamp) Append(dst []byte) []byte {
	var b [packedSize]byte
	binary.LittleEndian.PutUint64(b[0:], s.Session)
	binary.LittleEndian.PutUint64(b[8:], uint64(s.Deadline))
	binary.LittleEndian.PutUint16(b[14:], s.Life)
	binary.LittleEndian.PutUint32(b[16:], s.Batch)
	binary.LittleEndian.PutUint32(b[20:], s.Index)
	b[23] = byte(s.Mode)
	dst = append(dst, Mark)
	dst = base64.RawURLEncoding.AppendEncode(dst, b[:])
	return append(dst, ' ')
}

// Parse is the inverse of Append. It reports whether the first Size bytes of in are a valid stamp.
func Parse(in []byte) (s Stamp, ok bool) {
	var b [packedSize + 2]byte                               // The decoder is faster with room for a whole word.
	n, _ := base64.RawURLEncoding.Decode(b[:], in[1:Size-1]) // n is short after an error
	s.Session = binary.LittleEndian.Uint64(b[0:])
	s.Deadline = int64(binary.LittleEndian.Uint64(b[8:]) & (1<<48 - 1))
	s.Life = binary.LittleEndian.Uint16(b[14:])
	s.Batch = binary.LittleEndian.Uint32(b[16:])
	s.Index = binary.LittleEndian.Uint32(b[20:]) & (1<<24 - 1)
	s.Mode = Mode(b[23])
	wellFormed := n == packedSize && in[Size-1] == ' '
	return s, wellFormed && s.Session != 0 && s.Mode <= Cancel && s.Life <= uint16(MaxLife/time.Second)
}

// IsResent reports whether another copy of the write may exist.
func (s *Stamp) IsResent() bool { return s.Session != 0 && s.Mode >= Resent }
