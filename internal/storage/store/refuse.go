package store

import (
	"sync/atomic"

	"weensydb/internal/storage/arena"
)

// refusals counts the requests that have ended with NoMemory, or at a full mailbox.
type refusals struct {
	memory  atomic.Uint64
	results atomic.Uint64 // results is the part of memory for which only the share of stored results was full.
	quota   atomic.Uint64 // quota is no part of memory.
	mailbox atomic.Uint64 // Nor is mailbox.
}

// count counts a request that has lacked missing pages, which may be overQuota. It then marks the result.
func (r *refusals) count(missing int, res *Result) {
	if missing == overQuota {
		res.exceeded.account.refused.Add(1)
		r.quota.Add(1)
		if res.Number != Evicted {
			res.Number = QuotaFull
		}
	} else {
		r.memory.Add(1)
	}
}

// refuse answers a request for which there is no memory. The value that a set should have replaced
// is known to be old, so it is removed if it could be evicted, unless the request forbids that.
func (t *Table) refuse(i int, tag uint32, missing int, req *Request, res *Result) {
	op := Peek
	switch {
	case req.Op != Set, req.KeepIfRefused:
	case t.evictor.isEvictingCache():
		op = Delete
	case t.evictor.evicts() && !req.HasCompare:
		op = Evict
	}
	t.tryOne(i, tag, &Request{Op: op, Key: req.Key, Expiry: req.Expiry}, res, arena.Adding) // none of them needs room
	if op == Evict && res.Status.Again() {
		return
	}
	t.refused.count(missing, res)
	res.Status, res.Holder, res.n = NoMemory, nil, 0
}

// Evicted is the Outcome.Number of an Evict, or of a Set that has failed with NoMemory, if the policy covers the old
// item or, without one, the new item. The key is then absent, as it could have been after a success.
const Evicted = 1

// QuotaFull is the Outcome.Number of a request that a quota has refused with NoMemory, unless that is Evicted.
// A node of 0.7.0 neither sets nor reads it.
const QuotaFull = 2

func (t *Table) decideEvict(cur *view, req *Request, res *Result) {
	expiry := req.Expiry
	if cur != nil {
		expiry = cur.Expiry
	}
	if !t.evictor.logs() || !t.evictor.policy().covers(expiry) {
		return
	}
	res.Number = Evicted
	if cur != nil {
		decideDelete(cur, &Request{Key: req.Key}, res)
	}
}
