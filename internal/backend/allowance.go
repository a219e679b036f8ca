package backend

import (
	"errors"

	"weensydb/internal/storage/store"
)

// ErrAllowance is the error of a Query whose answer exceeds its Allowance.
var ErrAllowance = errors.New("the answer exceeds the memory that was allowed for it")

const (
	// EntryBytes is roughly what an entry of a listing takes beyond its name and value.
	EntryBytes = store.CopiedBytes

	// stringBytes is the same for a name in a list of names.
	stringBytes = 24

	// firstAllowance has room for most pages.
	firstAllowance = 48 << 10
)

// Allow raises the Allowance of a listing for its next attempt, and returns the memory that the front end
// must hold for that, in bytes. An answer from another node is in memory twice, encoded and decoded.
func (q *Query) Allow() int {
	q.Allowance = max(q.Allowance, firstAllowance, q.Need+q.Need/8) // the answer may grow meanwhile
	q.Cursor.MaxBytes = q.Allowance
	return 2 * q.Allowance
}

// WithinAllowance calls answer, and then applies the Allowance. That is 0 meanwhile, so an answer may be
// made of several queries.
func (q *Query) WithinAllowance(answer func()) {
	allowance, bucket, cursor := q.Allowance, q.Bucket, q.Cursor
	q.Allowance, q.Need, q.Err = 0, 0, nil
	answer()
	q.Allowance = allowance
	if allowance == 0 || q.Err != nil {
		return
	}
	size := q.AnswerBytes()
	if size <= allowance {
		return
	}
	q.Err, q.Need, q.Bucket, q.Cursor = ErrAllowance, size, bucket, cursor
	q.DropAnswer()
}

// DropAnswer releases the lists of an answer.
func (q *Query) DropAnswer() {
	q.Locks, q.Waiters, q.Mailboxes, q.Prepared = nil, nil, nil, nil
	q.Entries, q.keys, q.Record = nil, nil, nil
	q.Cursor.Page, q.Cursor.Held = nil, ""
}

// AnswerBytes returns roughly the memory of the lists in the answer.
func (q *Query) AnswerBytes() (size int) {
	for i := range q.Locks {
		size += EntryBytes + len(q.Locks[i].Name) + len(q.Locks[i].Holder)
	}
	for _, queue := range q.Waiters {
		size += 2 * EntryBytes * len(queue)
	}
	for i := range q.Mailboxes {
		size += EntryBytes + len(q.Mailboxes[i].Name)
	}
	for i := range q.Prepared {
		size += holdingBytes(&q.Prepared[i])
	}
	for i := range q.Entries {
		size += EntryBytes + len(q.Entries[i].Key)
	}
	for i := range q.Cursor.Page {
		size += q.Cursor.Size(&q.Cursor.Page[i])
	}
	return size
}

func holdingBytes(h *store.Holding) int {
	size := EntryBytes + len(h.Name)
	for _, names := range [...][]string{h.Keys, h.Locks} {
		for _, name := range names {
			size += stringBytes + len(name)
		}
	}
	return size
}
