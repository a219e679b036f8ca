package backend_test

import (
	"errors"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

func TestAnswerBeyondTheAllowanceIsDroppedAndRepeatable(t *testing.T) {
	q := backend.Query{Kind: backend.Page, Bucket: 3}
	q.Cursor.After = "a"
	answer := func() {
		q.Bucket++
		q.Cursor.After += "a"
		q.Cursor.Page = []store.Copied{{Key: "k", Length: 1 << 20}}
	}
	q.Allow()
	q.WithinAllowance(answer)
	if !errors.Is(q.Err, backend.ErrAllowance) || q.Cursor.Page != nil || q.Bucket != 3 || q.Cursor.After != "a" {
		t.Fatalf("%v, with %d items at bucket %d and after %q", q.Err, len(q.Cursor.Page), q.Bucket, q.Cursor.After)
	}
	memory := q.Allow()
	q.WithinAllowance(answer)
	if q.Err != nil || len(q.Cursor.Page) != 1 || q.Cursor.After != "aa" || memory < q.AnswerBytes() {
		t.Errorf("%v, with %d items after %q, for %d bytes", q.Err, len(q.Cursor.Page), q.Cursor.After, memory)
	}
}
