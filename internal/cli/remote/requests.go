package remote

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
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

// getRequest returns the request for an item. It asks for a CAS token if the dialect has them.
func (c *Client) getRequest(key string) []byte {
	if c.Dialect == wire.Memcache {
		return c.Dialect.AppendGets(nil, key)
	}
	return c.Dialect.AppendGet(nil, key)
}

// value gets an item; nil says that there is none.
func (c *Client) value(key string) (*wire.Reply, error) {
	return c.finishValue(c.Ask(c.getRequest(key), wire.ReplyValue, wire.ReplyEnd))
}

// finishValue returns the result of value, given the first reply.
func (c *Client) finishValue(r *wire.Reply, err error) (*wire.Reply, error) {
	if err != nil || r.Kind == wire.ReplyEnd {
		return nil, err
	}
	item := *r
	item.Data = bytes.Clone(r.Data)
	_, err = c.next(wire.ReplyEnd)
	return &item, err
}

// Get returns the value of a key. A missing key is an error.
func (c *Client) Get(key string) ([]byte, error) {
	if err := c.CheckKeys(key); err != nil {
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

// lookup is Lookup for one key.
func (c *Client) lookup(key string, show valueFunc) error {
	item, err := c.value(key)
	switch {
	case err == ErrQueued:
		c.Transaction.onCommit(func(r *wire.Reply) error { return show(r.Data, r.Kind == wire.ReplyValue) })
		return err
	case err != nil:
		return err
	case item == nil:
		return show(nil, false)
	}
	return show(item.Data, true)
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
	if err := c.CheckKeys(key); err != nil {
		return "", err
	}
	return c.Line(c.Dialect.AppendDelete(nil, key), wire.ReplyDeleted)
}

// Exchange swaps the values of two keys and returns the reply line.
func (c *Client) Exchange(key1, key2 string) (string, error) {
	if err := c.CheckKeys(key1, key2); err != nil {
		return "", err
	}
	return c.Line(c.Dialect.AppendExchange(nil, key1, key2), wire.ReplyExchanged)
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
func (c *Client) Incr(key string, delta uint64) (uint64, error) {
	if err := c.CheckKeys(key); err != nil {
		return 0, err
	}
	switched, err := c.Switch(wire.Memcache)
	switch {
	case err != nil:
		return 0, err
	case switched:
		return c.number(c.Dialect.AppendIncr(nil, key, delta))
	case c.Transaction != nil:
		return 0, c.Require(wire.Memcache, "in a transaction, incr")
	}
	return c.incrByCompareSet(key, delta)
}

// Decr subtracts delta from the number at key, stopping at 0, and returns the result.
func (c *Client) Decr(key string, delta uint64) (uint64, error) {
	if err := c.requireFor(wire.Memcache, "decr", key); err != nil {
		return 0, err
	}
	return c.number(c.Dialect.AppendDecr(nil, key, delta))
}

func (c *Client) number(request []byte) (uint64, error) {
	r, err := c.Ask(request, wire.ReplyNumber)
	if err != nil {
		return 0, err
	}
	return r.Number, nil
}

// incrAttempts bounds the loop below. Each failed attempt means that somebody
// else's change succeeded.
const incrAttempts = 1000

// incrByCompareSet emulates incr on a dialect listener that cannot switch protocols.
// The item loses its expiry and client flags.
func (c *Client) incrByCompareSet(key string, delta uint64) (uint64, error) {
	for range incrAttempts {
		item, err := c.value(key)
		if err != nil {
			return 0, err
		}
		if item == nil {
			return 0, exit.Refused(NotFound)
		}
		sum, text, ok := incremented(item.Data, delta)
		if !ok {
			return 0, exit.Refused(wire.ErrNonNumeric)
		}
		r, err := c.Ask(c.Dialect.AppendCompareSet(nil, key, item.Data, text), wire.ReplyStored, wire.ReplyExists)
		if err != nil {
			return 0, err
		}
		if r.Kind == wire.ReplyStored {
			return sum, nil
		}
	}
	return 0, exit.Refused("key %s was changed concurrently in each of %d attempts", key, incrAttempts)
}

// incremented adds as memcached's incr does: it wraps at 2^64, and a sum with
// fewer digits is padded with blanks to the old length.
func incremented(value []byte, delta uint64) (sum uint64, text []byte, ok bool) {
	n, ok := wire.ParseCounter(value)
	if !ok {
		return 0, nil, false
	}
	sum = n + delta
	text = strconv.AppendUint(nil, sum, 10)
	for len(text) < len(value) {
		text = append(text, ' ')
	}
	return sum, text, true
}

// Keys calls found for each key with the prefix, and the bytes of memory that its item takes. It falls
// back to a dump for memcached, for an older WeensyDB, and for a user who has the right admin but not read.
func (c *Client) Keys(prefix string, found func(key string, size int64) error) error {
	listed := false
	match := func(key string, size int64) error {
		listed = true
		if !strings.HasPrefix(key, prefix) {
			return nil
		}
		return found(key, size)
	}
	if c.IsWeensyDB() {
		request := c.Dialect.AppendKeys(nil, prefix[:min(len(prefix), wire.MaxKeyLen)])
		err := c.List(request, wire.ReplyKey, func(r *wire.Reply) error { return match(string(r.Key), int64(r.Number)) })
		refused := errors.Is(err, ReplyError(wire.ErrUnknown)) || errors.Is(err, ReplyError(wire.ErrDenied))
		if listed || !refused {
			return err
		}
	}
	return c.List(c.Dialect.AppendMetaDump(nil), wire.ReplyDumped, func(r *wire.Reply) error {
		key, err := DumpedKey(r.Line)
		if err != nil {
			return err
		}
		return match(key, dumpedSize(r.Line))
	})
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

// DumpedKey returns the key in a metadump line, "key=a%20b exp=-1 ...".
func DumpedKey(line []byte) (string, error) {
	field, _, _ := bytes.Cut(line, []byte(" "))
	return url.PathUnescape(strings.TrimPrefix(string(field), "key="))
}

// dumpedSize returns the size in a metadump line, or 0 if it has none.
func dumpedSize(line []byte) int64 {
	_, rest, _ := bytes.Cut(line, []byte(" size="))
	field, _, _ := bytes.Cut(rest, []byte(" "))
	size, _ := strconv.ParseUint(string(field), 10, 32)
	return int64(size)
}
