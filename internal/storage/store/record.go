package store

import (
	"encoding/binary"

	"weensydb/internal/base/binread"
	"weensydb/internal/storage/recordkind"
)

// RecordKind is the kind of a Record in a log that others share.
const RecordKind = 1

// A Record is what the log keeps of one request: the time at which it happened,
// in Unix milliseconds, and its effects. As bytes:
//
//	time      uvarint   Unix ms
//	effect    kind 1, and the fields that internal/storage/recordkind lists for it
//	item      marks 1, key, ID uvarint, client flags uvarint if hasFlags,
//	          expiry if hasExpiry, CAS uvarint if ownCAS, value
//	expiry    uvarint   Unix ms
//	key       length 1, bytes
//	value     length uvarint, bytes
//
// A record about a prepared transaction may end with its owners; see ownersKey.
// The marks are those of an item in memory (item.go). An item without a CAS field has
// the record's position as its CAS token, and may have the mark wantsCASField.
// The log knows the length of a record.
type Record struct {
	Now     int64
	Effects []Effect
}

// Size returns the length of r as bytes.
func (r *Record) Size() int {
	n := binread.UvarintSize(uint64(r.Now))
	for i := range r.Effects {
		n += r.Effects[i].recordSize()
	}
	return n
}

// maxSize is at least the Size of r once its items have their IDs.
func (r *Record) maxSize() int { return r.Size() + len(r.Effects)*(maxUvarint-1) }

const maxUvarint = 10 // bytes

func (e *Effect) recordSize() int {
	if e.Lock != nil {
		return e.Lock.Size()
	}
	has, n := recordkind.Table[e.loggedKind()].Fields, 1
	if has == recordkind.Item {
		n += 1 + 1 + len(e.Key) + binread.UvarintSize(e.Item.ID)
		if e.Item.Flags != 0 {
			n += binread.UvarintSize(uint64(e.Item.Flags))
		}
		if e.Item.Expiry != Never {
			n += binread.UvarintSize(uint64(e.Item.Expiry))
		}
		if e.ownCAS() {
			n += binread.UvarintSize(e.Item.CAS)
		}
		v := e.ValueLen()
		return n + binread.UvarintSize(uint64(v)) + v
	}
	if has&recordkind.Key != 0 {
		n += 1 + len(e.Key)
	}
	if has&recordkind.Expiry != 0 {
		n += binread.UvarintSize(uint64(e.Item.Expiry))
	}
	if e.padsExpiry() {
		n++
	}
	if has&recordkind.Value != 0 {
		n += binread.UvarintSize(uint64(e.ValueLen())) + e.ValueLen()
	}
	return n
}

// AppendTo appends r as bytes to dst. The effects of a request may be asked only
// until Append of the Log returns.
func (r *Record) AppendTo(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(r.Now))
	for i := range r.Effects {
		e := &r.Effects[i]
		if e.Lock != nil {
			dst = e.Lock.AppendTo(dst)
			continue
		}
		kind := e.loggedKind()
		dst = append(dst, byte(kind))
		has := recordkind.Table[kind].Fields
		if has == recordkind.Item {
			dst = e.appendPut(dst)
			continue
		}
		if has&recordkind.Key != 0 {
			dst = appendKey(dst, e.Key)
		}
		if has&recordkind.Expiry != 0 {
			dst = binary.AppendUvarint(dst, uint64(e.Item.Expiry))
		}
		if e.padsExpiry() {
			dst[len(dst)-1] |= 0x80
			dst = append(dst, 0)
		}
		if has&recordkind.Value != 0 {
			dst = e.AppendValue(binary.AppendUvarint(dst, uint64(e.ValueLen())))
		}
	}
	return dst
}

func (e *Effect) appendPut(dst []byte) []byte {
	marks := e.Item.marks(e.ownCAS())
	marks |= markIf(e.FreshCAS && e.spareCAS, wantsCASField)
	dst = appendKey(append(dst, marks), e.Key)
	dst = binary.AppendUvarint(dst, e.Item.ID)
	if marks&hasFlags != 0 {
		dst = binary.AppendUvarint(dst, uint64(e.Item.Flags))
	}
	if marks&hasExpiry != 0 {
		dst = binary.AppendUvarint(dst, uint64(e.Item.Expiry))
	}
	if marks&ownCAS != 0 {
		dst = binary.AppendUvarint(dst, e.Item.CAS)
	}
	return e.AppendValue(binary.AppendUvarint(dst, uint64(e.ValueLen())))
}

func appendKey(dst, key []byte) []byte {
	return append(append(dst, byte(len(key))), key...)
}

// MaxRecordSize is at least the length of the record of a request, in bytes, if
// an item, key and value together, has at most maxItem of them.
func MaxRecordSize(maxItem int) int {
	return maxUvarint + 2*(maxItem+MaxKeyLen+3+5*maxUvarint) // an exchange of two
}

// MaxTransactionRecord is at least the length of the record of a transaction, in
// bytes.
const MaxTransactionRecord = maxUvarint + MaxTransaction + (2*MaxRequests+1)*(MaxKeyLen+3+5*maxUvarint)
