package lock

import (
	"encoding/binary"
	"errors"
	"math"

	"weensydb/internal/base/binread"
	"weensydb/internal/storage/recordkind"
)

// ErrEffect is what ParseEffect returns for bytes that are no effect.
var ErrEffect = errors.New("lock: malformed effect record")

// Size returns the length of e as bytes.
func (e *Effect) Size() int {
	has, n := recordkind.Table[e.Kind].Fields, 1
	if has&recordkind.Names != 0 {
		n++
		for _, name := range e.Names {
			n += 1 + len(name)
		}
	}
	if has&recordkind.Number != 0 {
		n += binread.UvarintSize(e.Number)
	}
	if has&recordkind.TTL != 0 {
		n += binread.UvarintSize(uint64(e.TTL))
	}
	if has&recordkind.ID != 0 {
		n += binread.UvarintSize(uint64(len(e.ID))) + len(e.ID)
	}
	if has&recordkind.Body != 0 {
		n += binread.UvarintSize(uint64(len(e.Body))) + len(e.Body)
	}
	if has&recordkind.Delay != 0 {
		n += binread.UvarintSize(uint64(e.Until)) + binread.UvarintSize(uint64(e.TTL))
	}
	if has&recordkind.History != 0 {
		n += binread.UvarintSize(e.Place) + binread.UvarintSize(uint64(e.Deliveries))
	}
	return n
}

// AppendTo appends e as bytes to dst. Those are its kind, and the fields that the kind has, in this order:
//
//	kind     1
//	names    count 1, and for each its length 1, bytes
//	number   uvarint
//	TTL      uvarint   ms
//	ID       length uvarint, bytes
//	body     length uvarint, bytes
//	delay    its end uvarint, Unix ms; its length uvarint, ms; both are 0 if there is none
//	history  place uvarint, deliveries uvarint
func (e *Effect) AppendTo(dst []byte) []byte {
	has := recordkind.Table[e.Kind].Fields
	dst = append(dst, byte(e.Kind))
	if has&recordkind.Names != 0 {
		dst = append(dst, byte(len(e.Names)))
		for _, name := range e.Names {
			dst = append(append(dst, byte(len(name))), name...)
		}
	}
	if has&recordkind.Number != 0 {
		dst = binary.AppendUvarint(dst, e.Number)
	}
	if has&recordkind.TTL != 0 {
		dst = binary.AppendUvarint(dst, uint64(e.TTL))
	}
	if has&recordkind.ID != 0 {
		dst = append(binary.AppendUvarint(dst, uint64(len(e.ID))), e.ID...)
	}
	if has&recordkind.Body != 0 {
		dst = append(binary.AppendUvarint(dst, uint64(len(e.Body))), e.Body...)
	}
	if has&recordkind.Delay != 0 {
		dst = binary.AppendUvarint(dst, uint64(e.Until))
		dst = binary.AppendUvarint(dst, uint64(e.TTL))
	}
	if has&recordkind.History != 0 {
		dst = binary.AppendUvarint(dst, e.Place)
		dst = binary.AppendUvarint(dst, uint64(e.Deliveries))
	}
	return dst
}

// ParseEffect takes an effect from the front of b and returns what follows it.
// The body points into b.
func ParseEffect(b []byte) (e Effect, rest []byte, err error) {
	r := binread.Reader{Rest: b}
	e.Kind = Kind(r.Byte())
	if recordkind.Table[e.Kind].Subject != recordkind.Locks {
		return Effect{}, nil, ErrEffect
	}
	has := recordkind.Table[e.Kind].Fields
	if has&recordkind.Names != 0 {
		e.Names = readNames(&r)
		r.Bad = r.Bad || len(e.Names) > 1 && e.Kind != Grant
	}
	if has&recordkind.Number != 0 {
		e.Number = r.Uvarint()
	}
	if has&recordkind.TTL != 0 {
		ttl := r.Uvarint()
		r.Bad = r.Bad || ttl == 0 || ttl > MaxTTL
		e.TTL = int64(ttl)
	}
	if has&recordkind.ID != 0 {
		e.ID = string(r.Bytes(r.Uvarint()))
		r.Bad = r.Bad || e.Kind != Answered && !isWord(e.ID) || e.Kind == Answered && (e.ID == "" || len(e.ID) > maxKey)
	}
	if has&recordkind.Body != 0 {
		e.Body = r.Bytes(r.Uvarint())
	}
	if has&recordkind.Delay != 0 {
		until, length := r.Uvarint(), r.Uvarint()
		r.Bad = r.Bad || until > math.MaxInt64 || length > MaxTTL || (until == 0) != (length == 0)
		e.Until, e.TTL = int64(until), int64(length)
	}
	if has&recordkind.History != 0 {
		place, deliveries := r.Uvarint(), r.Uvarint()
		r.Bad = r.Bad || deliveries > maxFailures
		e.Place, e.Deliveries = place, uint32(deliveries)
	}
	if r.Bad {
		return Effect{}, nil, ErrEffect
	}
	return e, r.Rest, nil
}

func readNames(r *binread.Reader) []string {
	n := int(r.Byte())
	if r.Bad = r.Bad || n == 0 || n > MaxNames; r.Bad {
		return nil
	}
	names := make([]string, n)
	for i := range names {
		names[i] = string(r.Bytes(uint64(r.Byte())))
		r.Bad = r.Bad || names[i] == "" || !isWord(names[i])
	}
	return names
}
