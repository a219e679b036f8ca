package backend

import (
	"cmp"
	"fmt"

	"weensydb/internal/backend/config"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// Rules decide which requests a node accepts. Their methods return nil, or the refusal in the words of each front end.
type Rules struct {
	*config.Resolved
	Evicts func() bool // reports whether there is a store.Eviction other than store.EvictNone; may be nil
}

// Check applies all rules. Every front end calls it before it executes a request, and may apply single rules
// earlier. If a step of a transaction is refused, Check sets Tx.Failed.
func (r *Rules) Check(req *store.Request) *Status {
	switch req.Op {
	case store.Coordinate:
		return r.checkCoordination(req.Lock)
	case store.Transact:
		return r.checkTransaction(req.Tx)
	case store.Commit, store.Abort:
		return CheckName(string(req.Key))
	case store.Flush, store.Advance:
		return nil
	}
	if refusal := r.CheckKey(req.Key); refusal != nil {
		return refusal
	}
	if req.Op == store.Exchange {
		return r.CheckKey(req.Key2)
	}
	return r.checkSize(len(req.Key) + len(req.Value))
}

// checkCoordination leaves the other limits to lock.Request.Valid.
func (r *Rules) checkCoordination(c *store.Coordination) *Status {
	for _, name := range c.Names {
		if refusal := cmp.Or(CheckName(name), r.checkSize(len(name)+len(c.Body))); refusal != nil {
			return refusal
		}
	}
	return nil
}

func (r *Rules) checkTransaction(tx *store.Transaction) *Status {
	refusal := CheckSteps(len(tx.Requests))
	if refusal == nil && tx.Name != "" {
		refusal = CheckName(tx.Name)
	}
	for i := 0; refusal == nil && i < len(tx.Requests); i++ {
		if refusal = r.Check(&tx.Requests[i]); refusal != nil {
			tx.Failed = i + 1
		}
	}
	return refusal
}

// CheckKey is the rule for the key of an item.
func (r *Rules) CheckKey(key []byte) *Status {
	if len(key) > 0 && len(key) <= store.MaxKeyLen {
		return nil
	}
	return invalid(wire.ErrKeyLength, wire.ErrKeyLength.Error())
}

// CheckName is the rule for the name of a lock, a mailbox or a transaction.
func CheckName(name string) *Status {
	if wire.CheckKey(wire.Memcache, []byte(name)) != nil {
		return invalid(wire.ErrName, wire.ErrName.Error())
	}
	return nil
}

// CheckDeletion is the rule for the prefix of a Deletion.
func CheckDeletion(prefix string) *Status {
	if prefix != "" && len(prefix) <= store.MaxKeyLen {
		return nil
	}
	rule := fmt.Sprintf("prefix must have 1 to %d bytes", store.MaxKeyLen)
	return invalid(fmt.Errorf("a %s", rule), "the "+rule)
}

func invalid(cause error, message string) *Status {
	return &Status{Refused, wire.ErrFormat, "", fmt.Errorf("%w: %w", errs.ErrKey, cause), "INVALID", message}
}

// checkSize is the rule for the size of an item or a message with its key, in bytes.
func (r *Rules) checkSize(size int) *Status {
	if int64(size) <= r.MaxItemSize {
		return nil
	}
	return tooLarge(size, r.MaxItemSize)
}

func tooLarge(size int, limit int64) *Status {
	err := fmt.Errorf("%w: %d bytes, and Config.MaxItemSize is %d", errs.ErrTooLarge, size, limit)
	message := fmt.Sprintf("an item or a message may have at most %d bytes, including its key", limit)
	return &Status{Refused, wire.ErrTooLarge, "", err, "TOO_LARGE", message}
}

// CheckSteps is the rule for the number of requests in a transaction.
func CheckSteps(n int) *Status {
	if n <= store.MaxRequests {
		return nil
	}
	return &manySteps
}

// CheckCommand applies the settings that disable commands of network clients.
func (r *Rules) CheckCommand(req *wire.Request) *Status {
	switch {
	case req.Op == wire.FlushAll && (r.DisableFlush || r.DisableFlushAll), req.Op == wire.DeletePrefix && r.DisableFlush:
		return &noFlush
	case r.DisableDump && listsKeys(req):
		return &noDump
	}
	return nil
}

// Drop returns the operation that follows a set which was refused for its size or for memory, if there is one. A cache
// must not go on serving what the set would have replaced.
func (r *Rules) Drop() (op store.Op, ok bool) {
	if r.Cache {
		return store.Delete, true
	}
	return store.Evict, r.Evicts != nil && r.Evicts()
}
