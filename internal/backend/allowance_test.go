package backend_test

import (
	"errors"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

func TestAnswerBeyondTheAllowanceIsDroppedAndRepeatable(t *testing.T) {
	q := backend.Query{Kind: backend.Page, Bucket: 3}
	q.Cursor.Seek(7)
	answer := func() {
		q.Bucket++
		q.Cursor.Seek(q.Cursor.Place() + 1)
		q.Cursor.Page = []store.Copied{{Key: "k", Length: 1 << 20}}
	}
	q.Allow()
	q.WithinAllowance(answer)
	if !errors.Is(q.Err, backend.ErrAllowance) || q.Cursor.Page != nil || q.Bucket != 3 || q.Cursor.Place() != 7 {
		t.Fatalf("%v, with %d items at bucket %d and place %d", q.Err, len(q.Cursor.Page), q.Bucket, q.Cursor.Place())
	}
	memory := q.Allow()
	q.WithinAllowance(answer)
	if q.Err != nil || len(q.Cursor.Page) != 1 || q.Cursor.Place() != 8 || memory < q.AnswerBytes() {
		t.Errorf("%v, with %d items at place %d, for %d bytes", q.Err, len(q.Cursor.Page), q.Cursor.Place(), memory)
	}
}
