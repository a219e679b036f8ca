package remote

import (
	"bytes"
	"fmt"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/wire"
)

// The requests of the client commands, in whatever dialect the server speaks.
// Each returns what the server said, or an error with its words.

// CheckKeys returns a usage error if a key is invalid in the server's dialect.
func (c *Client) CheckKeys(keys ...string) error {
	for _, key := range keys {
		if err := wire.CheckKey(c.Dialect, []byte(key)); err != nil {
			return exit.Misused("key %.251q: %w", key, err)
		}
	}
	return nil
}

// AcceptKeys is CheckKeys for a read or a delete, which takes any key. It changes to memcached's protocol if necessary.
func (c *Client) AcceptKeys(keys ...string) error {
	for _, key := range keys {
		switch err := wire.CheckKey(c.Dialect, []byte(key)); {
		case err == wire.ErrKeyLength:
			return c.CheckKeys(key)
		case !c.IsWeensyDB() && !wire.FitsMemcached(key):
			return exit.Misused("key %q: %w", key, wire.ErrKeyEncoded)
		case err != nil:
			if err := c.Require(wire.Memcache, "this key"); err != nil {
				return err
			}
		}
	}
	return nil
}

// requireFor is Require for a request about a key, which must be valid both at the
// listener and in d.
func (c *Client) requireFor(d wire.Dialect, what, key string) error {
	if err := c.CheckKeys(key); err != nil {
		return err
	}
	if err := c.Require(d, what); err != nil {
		return err
	}
	return c.CheckKeys(key)
}

// NotFound is printed for a missing key.
const NotFound = "NOT_FOUND"

const deleted = "DELETED"

// getRequest returns the request for an item. It asks for a CAS token if the dialect has them.
func (c *Client) getRequest(key string) []byte {
	if wire.NeedsBase64(key) {
		return c.Dialect.AppendFetch(nil, key)
	}
	if c.Dialect == wire.Memcache {
		return c.Dialect.AppendGets(nil, key)
	}
	return c.Dialect.AppendGet(nil, key)
}

// value gets an item; nil says that there is none.
func (c *Client) value(key string) (*wire.Reply, error) {
	return c.finishValue(c.Ask(c.getRequest(key), valueReplies...))
}

// valueReplies can begin the reply to a getRequest.
var valueReplies = []wire.ReplyKind{wire.ReplyValue, wire.ReplyEnd, wire.ReplyMetaValue, wire.ReplyMetaMiss}

// finishValue returns the result of value, given the first reply.
func (c *Client) finishValue(r *wire.Reply, err error) (*wire.Reply, error) {
	if err != nil || r.Kind == wire.ReplyEnd || r.Kind == wire.ReplyMetaMiss {
		return nil, err
	}
	item := *r
	item.Data = bytes.Clone(r.Data)
	if r.Kind == wire.ReplyValue {
		_, err = c.next(wire.ReplyEnd)
	}
	return &item, err
}

// Get returns the value of a key. A missing key is an error.
func (c *Client) Get(key string) ([]byte, error) {
	if err := c.AcceptKeys(key); err != nil {
		return nil, err
	}
	item, err := c.value(key)
	switch {
	case err != nil:
		return nil, err
	case item == nil:
		return nil, exit.Refused(NotFound)
	}
	return item.Data, nil
}

// Line sends a request and returns its reply line, which must be of the given kind.
func (c *Client) Line(request []byte, kind wire.ReplyKind) (string, error) {
	r, err := c.Ask(request, kind)
	if err != nil {
		return "", err
	}
	return string(r.Line), nil
}

// Set stores a value and returns the reply line. A ttl of 0 means no expiry.
func (c *Client) Set(key string, value []byte, ttl time.Duration) (string, error) {
	if ttl != 0 {
		return c.store("set", "set --ttl", key, value, ttl)
	}
	if err := c.CheckKeys(key); err != nil {
		return "", err
	}
	return c.Line(c.Dialect.AppendSet(nil, key, value), wire.ReplyStored)
}

// Add is Set for a key that must not exist yet.
func (c *Client) Add(key string, value []byte, ttl time.Duration) (string, error) {
	return c.store("add", "add", key, value, ttl)
}

// store sends a storage request of memcached's classic protocol.
func (c *Client) store(verb, what, key string, value []byte, ttl time.Duration) (string, error) {
	exptime, err := c.expiring(what, key, ttl)
	if err != nil {
		return "", err
	}
	return c.Line(fmt.Appendf(nil, "%s %s 0 %d %d\r\n%s\r\n", verb, key, exptime, len(value), value), wire.ReplyStored)
}

// Delete deletes a key and returns the reply line.
func (c *Client) Delete(key string) (string, error) {
	if err := c.AcceptKeys(key); err != nil {
		return "", err
	}
	r, err := c.Ask(c.Dialect.AppendDelete(nil, key), wire.ReplyDeleted, wire.ReplyMetaHeader, wire.ReplyMetaNotFound)
	switch {
	case err != nil:
		return "", err
	case r.Kind == wire.ReplyMetaNotFound:
		return "", exit.Refused(NotFound)
	case r.Kind == wire.ReplyMetaHeader:
		return deleted, nil
	default:
		return string(r.Line), nil
	}
}

// CompareSet stores value if the key holds old. The memcache dialect compares CAS
// tokens, so there the client compares the value and the token detects a concurrent
// change. A transaction cannot read before it commits, so it always uses the dialect.
func (c *Client) CompareSet(key string, old, value []byte) (string, error) {
	if err := c.CheckKeys(key); err != nil {
		return "", err
	}
	if c.Dialect == wire.Weensy || c.Transaction != nil {
		if err := c.requireFor(wire.Weensy, "in a transaction, cas", key); err != nil {
			return "", err
		}
		return c.Line(c.Dialect.AppendCompareSet(nil, key, old, value), wire.ReplyStored)
	}
	item, err := c.value(key)
	switch {
	case err != nil:
		return "", err
	case item == nil:
		return "", exit.Refused(NotFound)
	case !bytes.Equal(item.Data, old):
		return "", exit.Refused("EXISTS")
	}
	return c.Line(c.Dialect.AppendCAS(nil, key, item.Flags, value, item.CAS), wire.ReplyStored)
}

// Incr adds delta to the number at key and returns the sum.
func (c *Client) Incr(key string, delta uint64) (string, error) {
	if err := c.requireFor(wire.Memcache, "incr", key); err != nil {
		return "", err
	}
	return c.Line(c.Dialect.AppendIncr(nil, key, delta), wire.ReplyNumber)
}

// Decr subtracts delta from the number at key, stopping at 0, and returns the result.
func (c *Client) Decr(key string, delta uint64) (string, error) {
	if err := c.requireFor(wire.Memcache, "decr", key); err != nil {
		return "", err
	}
	return c.Line(c.Dialect.AppendDecr(nil, key, delta), wire.ReplyNumber)
}

// List sends a request and calls each for every line of the kind, up to END. It returns
// the first error of each after all lines are read.
func (c *Client) List(request []byte, kind wire.ReplyKind, each func(*wire.Reply) error) error {
	var failed error
	r, err := c.Ask(request, kind, wire.ReplyEnd, wire.ReplyOK, wire.ReplyScanning)
	if err == nil && r.Kind == wire.ReplyOK { // newer versions begin a dump with it
		r, err = c.next(kind, wire.ReplyEnd)
	}
	for err == nil && r.Kind != wire.ReplyEnd {
		if failed == nil && r.Kind == kind {
			failed = each(r)
		}
		r, err = c.next(kind, wire.ReplyEnd, wire.ReplyScanning)
	}
	if err != nil {
		return err
	}
	return failed
}
