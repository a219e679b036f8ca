package remote

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// expiring prepares a request that sets a TTL, and returns its expiry time. A TTL of 0 means no expiry.
func (c *Client) expiring(what, key string, ttl time.Duration) (int64, error) {
	p := lowlevel.Properties{TTL: ttl}
	exptime := p.Exptime(time.Now())
	err := c.requireFor(wire.Memcache, what, key)
	if err == nil && exptime > c.MaxExptime() {
		return 0, exit.Misused("the TTL ends after 2038-01-19, the latest expiry that the server supports")
	}
	return exptime, err
}

// Touch sets a new TTL and returns the reply line.
func (c *Client) Touch(key string, ttl time.Duration) (string, error) {
	exptime, err := c.expiring("touch", key, ttl)
	if err != nil {
		return "", err
	}
	return c.Line(c.Dialect.AppendTouch(nil, key, exptime), wire.ReplyTouched)
}

// NoExpiry is the remaining time of an item that does not expire.
const NoExpiry = -1

// TTL passes the remaining seconds of a key to show; in a transaction, at commit.
func (c *Client) TTL(key string, show func(seconds int64, found bool) error) error {
	if err := cmp.Or(c.AcceptKeys(key), c.Require(wire.Memcache, "ttl")); err != nil {
		return err
	}
	// me is preferred, because mg takes the right to refresh a stale item from the
	// application. memcached 1.6.18 reports the time in me with the wrong sign.
	word, flags := "me ", ""
	if !c.IsWeensyDB() {
		word, flags = "mg ", " t u"
	}
	request, encoded := wire.AppendMetaKey(nil, word, key)
	handle := func(r *wire.Reply) error {
		if r.Kind != wire.ReplyMetaDebug {
			return show(r.TTL, r.Kind == wire.ReplyMetaHeader)
		}
		_, fields, _ := strings.Cut(string(r.Rest), " exp=")
		number, _, _ := strings.Cut(fields, " ")
		seconds, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return fmt.Errorf("%s: no TTL in the reply %q", c.Addr, r.Line)
		}
		return show(seconds, true)
	}
	request = wire.AppendLine(request, encoded+flags)
	r, err := c.Ask(request, wire.ReplyMetaDebug, wire.ReplyMetaHeader, wire.ReplyMetaMiss)
	switch err {
	case nil:
		return handle(r)
	case ErrQueued:
		c.Transaction.onCommit(handle)
	}
	return err
}
