package remote

import (
	"weensydb/internal/cli/exit"
	"weensydb/internal/wire"
)

// Require changes the protocol of the connection, also within a transaction. what names the command that needs it.
func (c *Client) Require(d wire.Dialect, what string) error {
	if c.Dialect == d {
		return nil
	}
	if !c.CanSwitch() {
		example := DefaultMemcache
		if d == wire.Weensy {
			example = DefaultWeensy
		}
		return exit.Misused("%s needs the %v listener, because the server at %s cannot switch protocols: "+
			"upgrade the server, or use that listener's address, such as %s", what, d, c.Addr, example)
	}
	request := c.Dialect.AppendProtocol(nil, d)
	if !c.deferRequest(request) {
		r, err := c.RoundTrip(request)
		if err != nil {
			return err
		} else if r.Kind != wire.ReplyOK {
			return c.rejected(r)
		}
	}
	c.Dialect = d
	return nil
}

// RequireWeensyDB returns an error if the server is memcached.
func (c *Client) RequireWeensyDB(what string) error {
	if c.IsWeensyDB() {
		return nil
	}
	return NeedsWeensyDB(what, c.Addr, c.Version)
}

// NeedsWeensyDB is the error of a command, named by what, that has reached a memcached.
func NeedsWeensyDB(what, addr, version string) error {
	return exit.Refused("%s needs a WeensyDB server, but %s is memcached %s", what, addr, version)
}
