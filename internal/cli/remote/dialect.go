package remote

import (
	"weensydb/internal/cli/exit"
	"weensydb/internal/wire"
)

// Switch changes the protocol of the connection, also within a transaction. It reports
// false if the server cannot do that: memcached, or an earlier version of WeensyDB.
func (c *Client) Switch(to wire.Dialect) (bool, error) {
	if c.Dialect == to {
		return true, nil
	}
	if !c.IsWeensyDB() || c.probed && !c.switches {
		return false, nil
	}
	request := c.Dialect.AppendProtocol(nil, to)
	if c.deferRequest(request) { // Begin has probed the server
		c.Dialect = to
		return true, nil
	}
	r, err := c.exchange(request, wire.ReplyOK, wire.ReplyError)
	if err != nil {
		return false, err
	}
	if c.probed, c.switches = true, r.Kind == wire.ReplyOK; !c.switches {
		return false, nil
	}
	if c.Dialect = to; c.Version == "" { // a dialect listener has not reported it
		if r, err = c.exchange(to.AppendVersion(nil), wire.ReplyVersion); err != nil {
			return false, err
		}
		c.Version = string(r.Rest)
	}
	return true, nil
}

// probe finds out whether the server can switch protocols. Begin calls it, because an
// unknown request would make the transaction abort.
func (c *Client) probe() error {
	if c.probed {
		return nil
	}
	other := wire.Memcache
	if c.Listener == wire.Memcache {
		other = wire.Weensy
	}
	_, err := c.Switch(other)
	return err
}

// Require is Switch for a command, named by what, that needs a certain protocol.
func (c *Client) Require(d wire.Dialect, what string) error {
	if ok, err := c.Switch(d); ok || err != nil {
		return err
	}
	example := DefaultMemcache
	if d == wire.Weensy {
		example = DefaultWeensy
	}
	return exit.Misused("%s needs the %v listener, because the server at %s cannot switch protocols: upgrade the server, or use that listener's address, such as %s",
		what, d, c.Addr, example)
}

// RequireWeensyDB returns an error if the server is memcached.
func (c *Client) RequireWeensyDB(what string) error {
	if c.IsWeensyDB() {
		return nil
	}
	return exit.Refused("%s needs a WeensyDB server, but %s is memcached %s", what, c.Addr, c.Version)
}
