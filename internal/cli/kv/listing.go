package kv

import (
	"fmt"
	"strings"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
	"weensydb/wire"
)

type keysCommand struct {
	session.Target
	listing.Format
	Prefix string `arg:"" optional:"" name:"PREFIX" help:"List only keys with this prefix."`
}

func (*keysCommand) Help() string {
	return "Prints one key per line, in no particular order. A key with control characters or invalid UTF-8 is printed in double quotes, with escapes. Keys that are set or deleted during the listing may or may not appear. The server scans all items, even with a prefix."
}

func (c *keysCommand) Run(s *session.Session) error {
	conn, err := s.ConnectMemcache(c.Target, "keys")
	if err != nil {
		return err
	}
	out := c.Array(s.Stdout)
	return out.End(conn.Keys(c.Prefix, func(key string) error { return out.Add(listing.KeyOf(key)) }))
}

type statsCommand struct {
	session.Target
	listing.Format
	What string `arg:"" optional:"" name:"GROUP" words:"settings,items,slabs,sizes,conns,reset" help:"One of settings, items, slabs, sizes, conns, reset. Default: the general statistics."`
}

func (*statsCommand) Help() string {
	return "Prints one statistic per line: NAME VALUE. The names follow memcached's. 'reset' sets the counters to 0."
}

func (c *statsCommand) Run(s *session.Session) error {
	if c.What == "reset" && c.JSON {
		return exit.Misused("stats reset prints no statistics: omit --json")
	}
	conn, err := s.ConnectMemcache(c.Target, "stats")
	if err != nil {
		return err
	}
	if c.What == "reset" {
		return s.Say(conn.Line(conn.Dialect.AppendStats(nil, c.What), wire.ReplyReset))
	}
	if err := wire.CheckKey(wire.Weensy, []byte(c.What)); c.What != "" && err != nil {
		return exit.Misused("stats %q: no such statistics", c.What)
	}
	out := c.Object(s.Stdout)
	err = conn.List(conn.Dialect.AppendStats(nil, c.What), wire.ReplyStat, func(r *wire.Reply) error {
		name, value, _ := strings.Cut(string(r.Rest), " ")
		return out.AddField(name, value, name == "version" || name == "libevent") // may look like numbers
	})
	if err != nil && c.What != "" {
		err = fmt.Errorf("stats %s: %w", c.What, err)
	}
	return out.End(err)
}
