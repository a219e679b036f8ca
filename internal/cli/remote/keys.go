package remote

import (
	"errors"
	"strings"

	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// SortedKeys calls found for each key in r, in order. If the server or the user cannot use the command list, it sorts
// the result of Keys.
func (c *Client) SortedKeys(r wire.Range, found func(key string) error) (err error) {
	r.KeysOnly = true
	if c.IsWeensyDB() && len(r.Prefix) <= wire.MaxKeyLen {
		for more := true; more && err == nil; {
			more, err = c.nextKeys(&r, found)
		}
		if !errors.Is(err, ReplyError(wire.ErrUnknown)) && !errors.Is(err, ReplyError(wire.ErrDenied)) {
			return err
		}
	}
	var keys []string
	err = c.Keys(r.Prefix, func(key string, _ int64) error {
		if r.Has(key) {
			keys = append(keys, key)
		}
		return nil
	})
	r.Sort(keys)
	for i := 0; err == nil && i < len(keys) && (r.Limit == 0 || i < r.Limit); i++ {
		err = found(keys[i])
	}
	return err
}

// nextKeys calls found for one page of r, and removes those keys from r. It replaces a connection that breaks in the
// page.
func (c *Client) nextKeys(r *wire.Range, found func(key string) error) (more bool, err error) {
	kinds, limited := []wire.ReplyKind{wire.ReplyItem, wire.ReplyMore, wire.ReplyEnd}, r.Limit > 0
	reply, err := c.Ask(c.Dialect.AppendList(nil, r), kinds...)
	for err == nil && reply.Kind == wire.ReplyItem {
		key := string(reply.Key)
		if !r.Has(key) {
			return false, c.lost(wire.ErrReply)
		}
		if err := found(key); err != nil {
			c.Broken = true // The rest of the page is unread.
			return false, err
		}
		if r.Pass(key); limited {
			r.Limit--
		}
		if reply, err = c.next(kinds...); c.Broken {
			return !limited || r.Limit > 0, c.Reconnect()
		}
	}
	if err != nil {
		return false, err
	}
	r.Pass(string(reply.Key))
	return reply.Kind == wire.ReplyMore && (!limited || r.Limit > 0), nil
}

// Keys calls found for each key with the prefix, in any order, and the bytes of memory that its item takes. It falls
// back to a dump for memcached, and for a user who has the right admin but not read.
func (c *Client) Keys(prefix string, found func(key string, size int64) error) error {
	listed := false
	match := func(r *wire.Reply) error {
		listed = true
		key, size, err := textconn.ListedKey(r)
		if err != nil || !strings.HasPrefix(key, prefix) {
			return err
		}
		return found(key, int64(size))
	}
	if c.IsWeensyDB() {
		err := c.List(c.KeysRequest(prefix), wire.ReplyKey, match)
		if listed || !errors.Is(err, ReplyError(wire.ErrDenied)) {
			return err
		}
	}
	return c.List(c.Dialect.AppendMetaDump(nil), wire.ReplyDumped, match)
}
