package lock

import "encoding/binary"

// A receipt is the stored result of a request with an ID. The Table keeps it as long as an answer,
// and does not interpret it. It is logged as one or more Answered effects, whose IDs are
//
//	'R' | receipt ID, 16 bytes | number of the part, 2 bytes big-endian | data
//
// and whose Number is that of the part. The key of any other answer begins with a digit.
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
	return int64(n) + int64((n+receiptPart-1)/receiptPart)*(receiptCost+int64(receiptHeader))
}

// Receipt returns the size of a receipt and the position of its record, or zeros if there is none.
func (t *Table) Receipt(id ReceiptID) (size int, position uint64) {
	for _, part := range t.answers.receipts[id] {
		size, position = size+len(part.key)-receiptHeader, part.position
	}
	return size, position
}

// ReadReceipt appends the data of a receipt to dst.
func (t *Table) ReadReceipt(dst []byte, id ReceiptID) []byte {
	for _, part := range t.answers.receipts[id] {
		dst = append(dst, part.key[receiptHeader:]...)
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

// keepPart adds the next part of a receipt. Like answer, it returns nil for one that is known.
func (t *Table) keepPart(id ReceiptID, e *Effect) *answer {
	parts := t.answers.receipts[id]
	if e.Number != uint64(len(parts)) {
		return nil
	}
	part := &answer{key: e.ID, number: e.Number}
	t.answers.receipts[id] = append(parts, part)
	t.memory += part.cost()
	return part
}
