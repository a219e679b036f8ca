package kv

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

type statsCommand struct {
	session.Target
	listing.Format
	Each  bool     `env:"-" help:"Ask every address in --server, and print the answer of each."`
	Words []string `arg:"" optional:"" name:"GROUP" words:"settings,items,slabs,sizes,conns,slowlog,hotkeys,users,quotas,node,detail,cachedump,reset" help:"One of settings, items, slabs, sizes, conns, slowlog, hotkeys, users, quotas, node, detail, cachedump, reset, followed by its arguments. Default: the general statistics."`
}

func (*statsCommand) Help() string {
	return `Prints one statistic per line: NAME VALUE. The names follow memcached's. 'reset' sets the counters to 0.

'slowlog' lists the latest slow requests, and 'hotkeys' the most requested keys. 'detail on' starts counting requests by key prefix, 'detail dump' prints the counts, and 'detail off' stops. 'users' lists the load of each user, and 'quotas' the use of each quota. 'node' prints the node's ID, its shard and the number of nodes.

In a cluster, most reports cover one node, which is named on standard error. With --each, a line that begins with # precedes the answer of each node. If a node fails, the other answers are still printed, and the exit code is not 0. With --each and --json, the result is an array of objects with server, node, shard, and either stats or error.`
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
	for _, word := range c.Words {
		if what != "" && wire.CheckKey(wire.Weensy, []byte(word)) != nil {
			return exit.Misused("stats %q: no such statistics", what)
		}
	}
	if c.Each {
		return c.runOnEach(s)
	}
	conn, err := s.ConnectMemcache(c.Target, "stats")
	if err != nil {
		return err
	}
	if err := c.print(conn, s.Stdout); err != nil {
		return err
	}
	c.noteNode(s, conn)
	return nil
}

// group returns the name of the report, which is "" for the general statistics.
func (c *statsCommand) group() string {
	if len(c.Words) == 0 {
		return ""
	}
	return c.Words[0]
}

// print sends the request to one server, and prints its reply.
func (c *statsCommand) print(conn *remote.Client, to io.Writer) error {
	what := strings.Join(c.Words, " ")
	request := conn.Dialect.AppendStats(nil, what)
	if c.isAction() {
		r, err := conn.Ask(request, wire.ReplyReset, wire.ReplyOK)
		if err == nil {
			_, err = fmt.Fprintln(to, textio.Line(string(r.Line)))
		}
		return err
	}
	out := c.Object(to)
	err := conn.List(request, wire.ReplyStat, func(r *wire.Reply) error {
		name, value, _ := strings.Cut(string(r.Rest), " ")
		return out.AddField(name, value, textStats().MatchString(name))
	})
	if err != nil && what != "" {
		err = fmt.Errorf("stats %s: %w", what, err)
	}
	return out.End(err)
}

// textStats matches the statistics whose values are text, even if they look like numbers.
var textStats = lazyregexp.New(`^(version|libevent)$|:(key|user|prefix)$`)
