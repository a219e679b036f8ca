package throttle

import (
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/core/storeop"
	"weensydb/store"
)

// ofCoordinator reports whether a shard's coordinator executes req. The only other requests without a ticket
// are those behind the first of a routed window.
func ofCoordinator(req *store.Request, t *backend.Ticket) bool {
	return t == nil && !storeop.Of(req.Op).OnOneItem()
}

// eachKey visits the keys and the mailboxes that req may change. A mailbox shares the queue of a key with its name.
func eachKey(req *store.Request, visit func(key []byte)) {
	switch {
	case req.Tx != nil:
		for i := range req.Tx.Requests {
			eachKey(&req.Tx.Requests[i], visit)
		}
	case !backend.Paces(req):
	case req.Lock != nil:
		for _, name := range req.Lock.Names {
			visit([]byte(name))
		}
	case req.Op == store.Exchange:
		visit(req.Key)
		visit(req.Key2)
	default:
		visit(req.Key)
	}
}

// keysOf returns copies of what eachKey visits, without repetitions.
func keysOf(req *store.Request) (keys []string) {
	eachKey(req, func(key []byte) { keys = append(keys, string(key)) })
	slices.Sort(keys)
	return slices.Compact(keys)
}

// recordOverhead is about what a record has besides its keys and values, in bytes.
const recordOverhead = 32

// sizeOf estimates the record of req, in bytes.
func sizeOf(req *store.Request) int64 { return int64(backend.RequestBytes(req) + recordOverhead) }

// recordSize is sizeOf for a request that has succeeded. A record has the whole item, also if the request has not.
func recordSize(req *store.Request, res *store.Result) int64 {
	switch req.Op {
	case store.Append, store.Prepend, store.Touch, store.Exchange:
		return max(sizeOf(req), int64(res.Moved))
	}
	return sizeOf(req)
}
