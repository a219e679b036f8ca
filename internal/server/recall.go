package server

import (
	"sync"

	"weensydb/internal/wire"
)

// A recall has the requests of a transaction as they were parsed. They point into the
// session's input, and are given up at the end of the step: who is within a transaction and
// says nothing has no memory for them.
type recall struct {
	requests [20]wire.Request
	n        int
}

var recalls = sync.Pool{New: func() any { return new(recall) }}

// remember adds a request to the recall, if that still has all before it.
func (tx *transaction) remember(r *wire.Request) {
	switch {
	case tx.recall == nil:
	case r.Meta.Base64, // its key is in r itself
		tx.recall.n == len(tx.recall.requests):
		tx.unlearn()
	default:
		tx.recall.requests[tx.recall.n] = *r
		tx.recall.n++
	}
}

// unlearn gives up the recall: the requests have to be parsed again.
func (tx *transaction) unlearn() {
	if tx == nil || tx.recall == nil {
		return
	}
	clear(tx.recall.requests[:tx.recall.n]) // or they would keep the input in memory
	tx.recall.n = 0
	recalls.Put(tx.recall)
	tx.recall = nil
}
