package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"time"

	"weensydb/internal/textio"
)

type importCommand struct {
	target
	File          string `arg:"" optional:"" name:"FILE" help:"What weensydb export has written. If it is missing or '-': standard input."`
	FromMemcached string `env:"-" placeholder:"ADDR" help:"Move the items of a running memcached, or of a cache, instead: host:port or unix:/path."`
}

func (*importCommand) Help() string {
	return `Items are set in a running server, on its memcache listener. What is there under another key stays. An import that was interrupted can be started again: it sets the same items again.

Kept: key, value, client flags, expiry to the second, CAS token, and the marks stale and won. New: the item's ID and its last access. A line is an object with key (or key_base64) and value (or value_base64); flags, expiry, cas, stale and won may be missing.

From a memcached: keys, values, client flags and remaining times; its other clients go on meanwhile, and what they change may be moved as it was before or as it is after. It must allow lru_crawler metadump. The clocks of this machine and of the server should agree.

Temporary errors of either server are retried. A line may have 8 MiB, or six times the server's item limit if that is more. What cannot be imported is told with the number of its line, and counted; the exit code is then 1.`
}

func (c *importCommand) Run(s *session) error {
	if c.FromMemcached != "" && c.File != "" {
		return misused("give FILE or --from-memcached, not both")
	}
	var conn *client
	err := retry(c.Timeout, func() (err error) {
		conn, err = s.connectMemcache(c.target, "import")
		return err
	})
	if err != nil {
		return err
	}
	if c.FromMemcached == conn.addr {
		return misused("--from-memcached %s is the server that the items would go to; give another --server", c.FromMemcached)
	}
	evictedBefore := evictions(conn)
	t := &tally{out: s.stderr}
	if c.FromMemcached != "" {
		err = s.moveMemcached(c, conn, t)
	} else {
		err = s.importLines(c.File, conn, t)
	}
	if err != nil {
		return err
	}
	t.evicted = evictions(conn) - evictedBefore
	return t.report(s.stdout)
}

// evictions returns how many items a WeensyDB cache has evicted, or 0 if that is unknown.
func evictions(c *client) (n int64) {
	if c.isWeensyDB() {
		n, _ = c.statistic("", "evictions")
	}
	return n
}

// ended adds to an error how far the import came before it.
func (t *tally) ended(err error) error {
	if err == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return errors.Join(err, fmt.Errorf("the import has ended early: %s imported; start it again, and it sets them again", plural(t.stored, "item", "items")))
}

// importLines imports a file of lines.
func (s *session) importLines(name string, conn *client, t *tally) error {
	in, err := s.openInput(name)
	if err != nil {
		return err
	}
	defer in.close()
	addr, timeout := conn.addr, conn.timeout
	to := newImporter(conn, t)
	bar := newProgress("importing", s.stderr, slog.New(slog.DiscardHandler))
	defer bar.end()
	lines := newLineReader(&counter{source: in, total: in.size, show: bar.show}, minItemLine)
	lines.raise = func() int { return itemLineLimit(addr, timeout) }
	return t.ended(to.finish(to.lines(lines)))
}

// Limits of an import file.
const (
	minItemLine = 8 << 20 // bytes of a line that are always accepted
	maxSkipped  = 1 << 30 // bytes of an oversized line that are read to find the next one
	maxNonItems = 1000    // invalid lines before the first item; more mean the wrong file
)

// itemLineLimit is the longest line of an item that the server can store, or 0 if the
// server does not say.
func itemLineLimit(addr string, timeout time.Duration) int {
	c, err := dialRetrying(addr, timeout)
	if err != nil {
		return 0
	}
	defer c.close()
	size, _ := c.statistic("settings", "item_size_max")
	return int(min(min(size, maxValue)*int64(unitEscapeLen)+4<<10, math.MaxInt32))
}

// lines puts the items of lines until there are no more.
func (i *importer) lines(in *lineReader) error {
	for invalid, recognized := 0, false; recognized || invalid <= maxNonItems; {
		line, err := in.next()
		line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte(textio.BOM)))
		name := itemName{line: in.number}
		if limit, ok := err.(textio.LimitError); ok && isObject(line) {
			if err = in.skip(maxSkipped); err == nil {
				i.tally.refuse(name, "too large: "+limit.Error())
				continue
			}
		}
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return fmt.Errorf("%v: %w", name, err)
		case len(line) == 0:
			continue
		}
		it, err := parseItemLine(line)
		name.key = string(it.key)
		// The output of inspect may start with any number of locks and messages.
		recognized = recognized || err == nil || bytes.HasPrefix(line, []byte(`{"position":`))
		if err != nil {
			i.tally.misread(name, err)
			invalid++
		} else if err := i.put(&it, name); err != nil {
			return err
		}
	}
	return fmt.Errorf("no item in the first %d lines: expected one JSON object per line, as export writes", maxNonItems)
}
