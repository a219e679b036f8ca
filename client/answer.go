package client

import (
	"bytes"
	"slices"
	"time"

	"weensydb/wire"
)

// An answer is what a reply says, without the buffer it came in.
type answer struct {
	err    error // that the reply means
	value  []byte
	flags  uint32
	cas    uint64
	ttl    int64
	number uint64
	id     uint64 // of a message; the fence of a lock
}

// item is the answer as the item of key.
func (a *answer) item(key string) Item {
	it := Item{Key: key, Value: a.value, Flags: a.flags, CAS: a.cas}
	if a.ttl >= 0 {
		it.Expiry = expiry(a.ttl, time.Now())
	}
	return it
}

// keep adds what a reply says to the answers.
func (c *call) keep(r *wire.Reply) error {
	a := answer{err: outcome(r), flags: r.Flags, cas: r.CAS, ttl: r.TTL, number: r.Number, id: r.ID}
	if c.want == wire.ReplyOK && r.Kind == wire.ReplyCommitted { // to the abort of what was prepared
		a.err = ErrDecided
	}
	if a.err == nil {
		within := c.commands > 0 && (r.Kind == wire.ReplyFenced || r.Kind == wire.ReplyAcked)
		if r.Kind != c.want && !within {
			return wire.ErrReply
		}
		a.value = bytes.Clone(r.Data)
	}
	c.answers = append(c.answers, a)
	return nil
}

// refusedWith reports whether err is the answer to the call, or to one of its keys.
func (c *call) refusedWith(err error) bool {
	return c.refusal == err || slices.ContainsFunc(c.answers, func(a answer) bool { return a.err == err })
}

// eachItem calls found for each of the keys, which the call has asked for in this order,
// that has an item.
func (c *call) eachItem(keys []string, found func(Item)) error {
	for i := range c.answers {
		switch a := &c.answers[i]; a.err {
		case nil:
			found(a.item(keys[i]))
		case ErrNotFound:
		default:
			return a.err
		}
	}
	return nil
}
