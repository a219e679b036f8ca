package kv

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

type keysCommand struct {
	session.Target
	listing.Format
	Prefix     string `arg:"" optional:"" name:"PREFIX" help:"List only keys with this prefix."`
	After      string `env:"-" placeholder:"KEY" help:"List only keys above this one."`
	Before     string `env:"-" placeholder:"KEY" help:"List only keys below this one."`
	Reverse    bool   `env:"-" help:"List in descending order."`
	Limit      *int   `env:"-" placeholder:"N" help:"List at most N keys."`
	Summary    bool   `env:"-" help:"Print the memory and the number of keys for each longer prefix, largest first."`
	Delimiters string `env:"-" placeholder:"CHARS" help:"With --summary: the characters that end a prefix. Default: ':/'."`
}

func (*keysCommand) Help() string {
	return `Prints one key per line, in byte order. A key with control characters or invalid UTF-8 is printed in double quotes, with escapes. Keys that are set or deleted during the listing may or may not appear. The listing continues through a failover. memcached and WeensyDB 0.7.0 scan all items, and the command sorts their keys in memory.

--summary scans all items, groups the keys by their text up to the first delimiter after PREFIX, and prints the 1,000 largest groups. Sizes include each item's overhead, as for quotas. Locks and messages are not included.`
}

func (c *keysCommand) Run(s *session.Session) error {
	r := wire.Range{Prefix: c.Prefix, After: c.After, Before: c.Before, Reverse: c.Reverse}
	if c.Limit != nil {
		r.Limit = *c.Limit
	}
	switch {
	case c.Limit != nil && r.Limit < 1:
		return exit.Misused("--limit must be at least 1")
	case max(len(r.After), len(r.Before)) > wire.MaxKeyLen:
		return exit.Misused("--after and --before must have at most %d bytes", wire.MaxKeyLen)
	case c.Summary && r != wire.Range{Prefix: c.Prefix}:
		return exit.Misused("--after, --before, --reverse and --limit do not apply to --summary")
	case c.Delimiters != "" && !c.Summary:
		return exit.Misused("--delimiters applies only to --summary")
	case strings.ContainsFunc(c.Delimiters, func(r rune) bool { return r > unicode.MaxASCII }):
		return exit.Misused("--delimiters must be ASCII characters")
	}
	conn, err := s.ConnectMemcache(c.Target, "keys")
	if err != nil {
		return err
	}
	if c.Summary {
		return c.summarize(s, conn)
	}
	out := c.Array(s.Stdout)
	return out.End(conn.SortedKeys(r, func(key string) error { return out.Add(listing.KeyOf(key)) }))
}

func (c *keysCommand) summarize(s *session.Session, conn *remote.Client) error {
	sum := newSummary(c.Prefix, cmp.Or(c.Delimiters, ":/"))
	err := conn.Keys(c.Prefix, func(key string, size int64) error {
		sum.add(key, size)
		return nil
	})
	if err != nil {
		return err
	}
	if sum.maxError > 0 {
		fmt.Fprintf(s.Stderr, "weensydb: warning: too many prefixes to count exactly; a size may be up to %s too low\n",
			sizeText(sum.maxError))
	}
	rows := sum.rows()
	if !c.JSON {
		rows = append(rows, sum.total.row(totalRow))
		err = s.Say(fmt.Sprintf(rowFormat, "MEMORY", "KEYS", "PREFIX"), nil)
	}
	out := c.Array(s.Stdout)
	for i := 0; err == nil && i < len(rows); i++ {
		err = out.Add(rows[i])
	}
	return out.End(err)
}

// sampleSize is the number of keys that a dry run prints.
const sampleSize = 10

// previewDeletion describes the keys with a prefix.
func previewDeletion(conn *remote.Client, prefix string) (string, error) {
	if err := conn.RequireWeensyDB("delete --prefix"); err != nil {
		return "", err
	}
	if err := conn.Require(wire.Memcache, "delete --dry-run"); err != nil {
		return "", err
	}
	var total keyCount
	var sample string
	err := conn.Keys(prefix, func(key string, size int64) error {
		total.add(keyCount{1, size})
		if total.Keys <= sampleSize {
			sample += "\n  " + textio.Name(key)
		}
		return nil
	})
	if err != nil {
		return "", fmt.Errorf("--dry-run cannot list the keys: %w", err)
	}
	if total.Keys > sampleSize {
		sample += fmt.Sprintf("\n  and %d more", total.Keys-sampleSize)
	}
	keys := textio.Plural(total.Keys, "key", "keys")
	return fmt.Sprintf("would delete %s (%s)%s", keys, sizeText(total.Bytes), sample), nil
}
