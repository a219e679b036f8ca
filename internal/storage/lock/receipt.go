package lock

import (
	"encoding/binary"
	"slices"
)

// A receipt is the stored result of a request with an ID. The Table keeps it as long as an answer,
// and does not interpret it. It is logged as one or more Answered effects, whose IDs are
//
//	'R' | receipt ID, 16 bytes | number of the part, 2 bytes big-endian | data
//
// and whose Number is that of the part. The key of any other answer begins with '0' plus its Op, which must stay
// below this tag and those of notes.
const (
	receiptTag    = 'R'
	receiptHeader = 1 + len(ReceiptID{}) + 2
	receiptPart   = maxKey - receiptHeader // bytes of data
	receiptCost   = answerCost + 32        // of a part, without its key
)

// A ReceiptID identifies a receipt.
type ReceiptID [16]byte

// AppendReceipt appends the decisions that store data under id. They belong in the record of the
// request's effects.
func AppendReceipt(decisions []Decision, id ReceiptID, data []byte) []Decision {
	for part := uint16(0); len(data) > 0; part++ {
		n := min(len(data), receiptPart)
		header := [receiptHeader]byte{receiptTag}
		copy(header[1:], id[:])
		binary.BigEndian.PutUint16(header[1+len(id):], part)
		decisions = append(decisions, Decision{Effect: Effect{Kind: Answered, ID: string(header[:]) + string(data[:n]), Number: uint64(part)}})
		data = data[n:]
	}
	return decisions
}

// ReceiptCost returns how much memory a receipt of n bytes occupies.
func ReceiptCost(n int) int64 {
	parts := int64((n + receiptPart - 1) / receiptPart)
	lastKey := receiptHeader + n%receiptPart
	return int64(n) + parts*(receiptCost+int64(receiptHeader)) + keyPadding(int64(lastKey))
}

// Receipt returns the size of a receipt and the position of its record, or zeros if there is none.
func (t *Table) Receipt(id ReceiptID) (size int, position uint64) {
	for part := t.answers.receipts.all[id]; part != nil; part = part.previous {
		size += len(part.key) - receiptHeader
		position = max(position, part.position)
	}
	return size, position
}

// ReadReceipt appends the data of a receipt to dst.
func (t *Table) ReadReceipt(dst []byte, id ReceiptID) []byte {
	size, _ := t.Receipt(id)
	end := len(dst) + size
	dst = slices.Grow(dst, size)[:end]
	for part := t.answers.receipts.all[id]; part != nil; part = part.previous {
		data := part.key[receiptHeader:]
		end -= len(data)
		copy(dst[end:], data)
	}
	return dst
}

// receiptOf returns the receipt that the key of an answer is a part of, if there is one.
func receiptOf(key string) (id ReceiptID, ok bool) {
	if len(key) <= receiptHeader || key[0] != receiptTag {
		return id, false
	}
	copy(id[:], key[1:])
	return id, true
}

// keepPart adds the next part of a receipt, and returns it. Like answer, it returns nil for one that is known.
func (t *Table) keepPart(id ReceiptID, part *answer) *answer {
	last := t.answers.receipts.all[id]
	next := uint64(0)
	if last != nil {
		next = last.number + 1
	}
	if part.number != next {
		return nil
	}
	part.previous = last
	t.noteAnswer(part)
	t.answers.receipts.put(id, part)
	t.charge(part.cost(), part.padding())
	return part
}
