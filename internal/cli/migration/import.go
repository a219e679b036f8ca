// Package migration implements the import and export commands, front ends to package
// migrate.
package migration

import (
	"fmt"
	"slices"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/handshake"
)

// ImportCommand stores the items of a backup, an export or a running memcached in a server.
type ImportCommand struct {
	session.Target
	File          string `arg:"" optional:"" name:"FILE" help:"A file written by weensydb backup or export. If omitted or '-', standard input."`
	FromMemcached string `env:"-" placeholder:"ADDR" help:"Copy the items of a running memcached or WeensyDB cache instead: host:port or unix:/path."`

	Prefix   *string `env:"-" placeholder:"P" help:"Import only the keys and mailboxes that begin with P."`
	Keys     *string `env:"-" placeholder:"LIST" help:"Import only the keys in this file, one per line; '-' is standard input."`
	IfAbsent bool    `env:"-" help:"Do not overwrite existing items."`
	DryRun   bool    `env:"-" help:"Change nothing, and report what would be imported."`

	Messages bool   `env:"-" help:"Also import the messages of the file. Jobs that were finished after it was written run again."`
	ImportID string `name:"import-id" env:"-" placeholder:"ID" help:"With --messages, a new ID imports the messages of the same file once more."`

	From session.Access `embed:"" prefix:"from-" envprefix:"WEENSYDB_FROM_" set:"password=WEENSYDB_FROM_PASSWORD" group:"TLS and login for --from-memcached:"`
}

// Help returns the detailed help text.
func (*ImportCommand) Help() string {
	return `Stores items in a running server. Items with the same key are overwritten, except with --if-absent, and other items are unchanged. An interrupted import can safely be run again.

A backup is verified before anything is stored; one from a pipe is copied to a temporary file for that. Its locks, prepared transactions and delayed flush_all are left out, and so are its messages without --messages.

The list for --keys has up to 5,000,000 lines, as 'weensydb keys' prints them. Spaces belong to the key, and empty lines are skipped. A line that begins with a double quote and contains a backslash is a quoted key, such as "a\x00\n". A list without keys is an error. Listed keys that the source lacks stay unchanged, and the report names the first 20.

With --messages, the messages follow the items, through a temporary file. They are appended to their mailboxes in the order in which they were sent. Delays end at their original times, leased messages are ready, and counts of deliveries start again. With the admin right, a mailbox may exceed its limits. Each mailbox gets a key, MAILBOX:imported:HASH, that records the progress, so importing the same file again adds no message twice. These keys do not expire; delete them when you no longer need that guarantee.

Keys, values, client flags, expiry (to the second), and the meta protocol's stale and won marks are preserved. Item IDs and last access times are not. To keep the items' CAS tokens, the import advances the server's token counter past them, which needs the admin right. Where that is not possible, an item gets a new token. Each line is a JSON object with key (or key_base64) and value (or value_base64); flags, expiry, cas, stale and won are optional. The puts of 'weensydb archive log --json' are such lines. A message has the kind "message", mailbox and body, and optionally number, until and delay_ms.

--from-memcached copies keys, values, client flags and remaining TTLs. The source stays online, so an item that changes during the import may be copied in either state. The source must allow the command 'lru_crawler metadump', which memcached's -X disables. The source has its own TLS and login flags, which start with --from-, and never gets the target's credentials. The clocks of this machine and the target server should agree.

If a key occurs twice, the last line that can be stored wins. With --if-absent the first line wins, and the won mark is left out. A cache that rejects an item also deletes the key's old value.

Transient errors from either server are retried, and the import continues after a failover of a cluster. The limit for a line is 8 MiB or six times the server's item size limit, whichever is larger. Items that cannot be imported are reported with their line numbers and counted, and the exit code is 1.`
}

// Run executes the command.
func (c *ImportCommand) Run(s *session.Session) error {
	if c.FromMemcached != "" && c.File != "" {
		return exit.Misused("give FILE or --from-memcached, not both")
	}
	if c.FromMemcached != "" && c.Messages {
		return exit.Misused("--messages needs a backup or an export, not --from-memcached")
	}
	if c.ImportID != "" && !c.Messages {
		return exit.Misused("--import-id needs --messages")
	}
	options := migrate.Options{IfAbsent: c.IfAbsent, DryRun: c.DryRun, Messages: c.Messages, ImportID: c.ImportID}
	if c.Prefix != nil {
		if *c.Prefix == "" { // probably an unset shell variable
			return exit.Misused("--prefix is empty: to import all keys, omit it")
		}
		options.Prefix = *c.Prefix
	}
	var err error
	if options.Keys, err = c.readKeys(s); err != nil {
		return err
	}
	var conn *remote.Client
	err = remote.Retry(remote.Transient(c.Timeout), func() (err error) {
		conn, err = s.ConnectMemcache(c.Target, "import")
		return err
	})
	if err != nil {
		return err
	}
	conn.OwnRetries = true
	if slices.Contains(handshake.Split(conn.Addr), c.FromMemcached) {
		return c.sameServer()
	}
	if c.Messages {
		if err := migrate.CheckMessageTarget(conn); err != nil {
			return err
		}
	}
	evictedBefore := migrate.Evictions(conn)
	t := &migrate.Tally{Options: options, Out: s.Stderr}
	if c.FromMemcached != "" {
		err = moveMemcached(s, c, conn, t)
	} else {
		err = importFile(s, c.File, conn, t)
	}
	if err != nil {
		return err
	}
	if !c.DryRun {
		t.Evicted = migrate.Evictions(conn) - evictedBefore
	}
	return t.Report(s.Stdout)
}

// readKeys returns nil without --keys.
func (c *ImportCommand) readKeys(s *session.Session) (*migrate.KeyList, error) {
	switch {
	case c.Keys == nil:
		return nil, nil
	case *c.Keys == "": // probably an unset shell variable
		return nil, exit.Misused("--keys is empty: give a file with one key per line")
	case c.Messages:
		return nil, exit.Misused("give --keys or --messages, not both")
	case *c.Keys == files.Standard && c.FromMemcached == "" && (c.File == "" || c.File == files.Standard):
		return nil, exit.Misused("--keys and FILE cannot both be standard input")
	}
	in, err := files.OpenInput(s, *c.Keys)
	if err != nil {
		return nil, exit.Misused("--keys: %w", err)
	}
	defer in.Close()
	keys, err := migrate.ReadKeyList(in)
	if err != nil {
		return nil, exit.Misused("--keys: %s: %w", in.Name, err)
	}
	return keys, nil
}

func (c *ImportCommand) sameServer() error {
	return exit.Misused("--from-memcached %s is also the target server; name a different target with --server", c.FromMemcached)
}

// moveMemcached imports the items of a memcached.
func moveMemcached(s *session.Session, c *ImportCommand, conn *remote.Client, t *migrate.Tally) error {
	security, err := s.Load(c.From, "from-")
	if err != nil {
		return err
	}
	m, err := migrate.OpenMemcached("--from-memcached", c.FromMemcached, security, c.Timeout)
	if err != nil {
		return err
	}
	defer m.Close()
	if m.IsServerOf(conn) {
		return c.sameServer()
	}
	if err := m.ListKeys(newCountBar(s, "listing", "keys")); err != nil {
		return err
	}
	if m.ByLRU {
		fmt.Fprintln(s.Stderr, "weensydb: warning: this memcached lists keys in LRU order and can omit items that are in use; stop its clients or import again")
	}
	if err := m.ReadClock(); err != nil {
		return err
	}
	return m.ImportItems(conn, t, newCountBar(s, "importing", "keys"))
}

// newCountBar is a bar that counts items.
func newCountBar(s *session.Session, doing, unit string) migrate.Progress {
	bar := progress.NewLines(doing, s.Stderr)
	bar.Items = true
	bar.Unit = unit
	return migrate.Progress{Show: bar.Show, End: bar.End}
}
