package kv

import (
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
	"weensydb/wire"
)

type statsCommand struct {
	session.Target
	listing.Format
	Words []string `arg:"" optional:"" name:"GROUP" words:"settings,items,slabs,sizes,conns,slowlog,hotkeys,detail,cachedump,reset" help:"One of settings, items, slabs, sizes, conns, slowlog, hotkeys, detail, cachedump, reset, followed by its arguments. Default: the general statistics."`
}

func (*statsCommand) Help() string {
	return `Prints one statistic per line: NAME VALUE. The names follow memcached's. 'reset' sets the counters to 0.

'slowlog' lists the latest slow requests, and 'hotkeys' the most requested keys. 'detail on' starts counting requests by key prefix, 'detail dump' prints the counts, and 'detail off' stops.`
}

// isAction reports whether the reply is a single word instead of statistics.
func (c *statsCommand) isAction() bool {
	return len(c.Words) > 0 && slices.Contains([]string{"reset", "on", "off"}, c.Words[len(c.Words)-1])
}

func (c *statsCommand) Run(s *session.Session) error {
	what := strings.Join(c.Words, " ")
	if c.isAction() && c.JSON {
		return exit.Misused("stats %s prints no statistics: omit --json", what)
	}
	conn, err := s.ConnectMemcache(c.Target, "stats")
	if err != nil {
		return err
	}
	for _, word := range c.Words {
		if what != "" && wire.CheckKey(wire.Weensy, []byte(word)) != nil {
			return exit.Misused("stats %q: no such statistics", what)
		}
	}
	request := conn.Dialect.AppendStats(nil, what)
	if c.isAction() {
		r, err := conn.Ask(request, wire.ReplyReset, wire.ReplyOK)
		if err != nil {
			return err
		}
		return s.Say(string(r.Line), nil)
	}
	out := c.Object(s.Stdout)
	err = conn.List(request, wire.ReplyStat, func(r *wire.Reply) error {
		name, value, _ := strings.Cut(string(r.Rest), " ")
		// These may look like numbers.
		return out.AddField(name, value, name == "version" || name == "libevent" || strings.HasSuffix(name, ":key") || strings.HasSuffix(name, ":user"))
	})
	if err != nil && what != "" {
		err = fmt.Errorf("stats %s: %w", what, err)
	}
	return out.End(err)
}
