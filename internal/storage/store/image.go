package store

import "encoding/binary"

// An Image is what a snapshot holds beside the items.
type Image struct {
	Position uint64 // of the newest change in it
	Floor    uint64 // position of the newest flush
	FlushDue int64  // when a delayed flush happens, in Unix ms; 0: none will
	Clock    int64  // Unix ms
}

// AppendTo appends i as bytes to dst: four unsigned varints, in the order of the
// fields.
func (i *Image) AppendTo(dst []byte) []byte {
	return appendNumbers(dst, i.Position, i.Floor, uint64(i.FlushDue), uint64(i.Clock))
}

// ParseImage is the inverse of AppendTo.
func ParseImage(b []byte) (Image, error) {
	r := newReader(b)
	i := Image{r.Uvarint(), r.Uvarint(), int64(r.Uvarint()), int64(r.Uvarint())}
	if r.Bad || len(r.Rest) > 0 {
		return Image{}, ErrRecord
	}
	return i, nil
}

// AppendItem appends an item of a snapshot to a block: the position and the length
// of the record as unsigned varints, and the record.
func AppendItem(dst []byte, position uint64, r *Record) []byte {
	dst = binary.AppendUvarint(dst, position)
	dst = binary.AppendUvarint(dst, uint64(r.Size()))
	return r.AppendTo(dst)
}

// BeginsWithNote reports whether the first record of a block is a Note. In a snapshot, all later ones then are too.
func BeginsWithNote(block []byte) bool {
	r := newReader(block)
	r.Uvarint() // the position
	r.Uvarint() // the length
	r.Uvarint() // the time
	return Kind(r.Byte()) == Note
}

// Items calls f for each item of a block. The record points into it.
func Items(block []byte, f func(position uint64, record []byte) error) error {
	r := newReader(block)
	for r.More() {
		position := r.Uvarint()
		record := r.Bytes(r.Uvarint())
		if r.Bad {
			break
		}
		if err := f(position, record); err != nil {
			return err
		}
	}
	if r.Bad {
		return ErrRecord
	}
	return nil
}
