package kv

import (
	"bufio"
	"cmp"
	"fmt"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/textio"
	"weensydb/wire"
)

type keysCommand struct {
	session.Target
	Prefix string `arg:"" optional:"" name:"PREFIX" help:"Only keys that begin with it."`
}

func (*keysCommand) Help() string {
	return "A key a line, in no order. A key with control characters or invalid UTF-8 is printed in double quotes, with escapes. Keys that are set or deleted meanwhile may be listed or not. The server walks all its items for it, prefix or not. Only a memcache listener answers."
}

func (c *keysCommand) Run(s *session.Session) error {
	conn, err := s.ConnectMemcache(c.Target, "keys")
	if err != nil {
		return err
	}
	out := bufio.NewWriter(s.Stdout)
	err = conn.Keys(c.Prefix, func(key string) error {
		_, err := fmt.Fprintln(out, textio.Name(key))
		return err
	})
	return cmp.Or(err, out.Flush())
}

type statsCommand struct {
	session.Target
	What string `arg:"" optional:"" name:"WHAT" words:"settings,items,slabs,sizes,conns,reset" help:"One of settings, items, slabs, sizes, conns, reset; what is general if it is missing."`
}

func (*statsCommand) Help() string {
	return "A line for each: its name, a blank, its value. The names are memcached's. Only a memcache listener answers."
}

func (c *statsCommand) Run(s *session.Session) error {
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
	err = conn.List(conn.Dialect.AppendStats(nil, c.What), wire.ReplyStat, func(r *wire.Reply) error {
		_, err := fmt.Fprintln(s.Stdout, textio.Line(string(r.Rest)))
		return err
	})
	if err != nil && c.What != "" {
		err = fmt.Errorf("stats %s: %w", c.What, err)
	}
	return err
}
