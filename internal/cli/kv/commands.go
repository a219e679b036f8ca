// Package kv implements the client commands for items, transactions and statistics, and
// the interactive prompt.
package kv

import (
	"fmt"
	"time"

	"weensydb/internal/base/version"
	"weensydb/internal/cli/coordinate"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// ClientCommands are the commands available both in the shell and at the prompt.
type ClientCommands struct {
	itemCommands
	Watch     coordinate.WatchCommand     `cmd:"" group:"Basic commands:" help:"Print the changes to keys as they are committed."`
	Locks     coordinate.LocksCommand     `cmd:"" group:"Coordination:" help:"List the locks that are held."`
	Send      coordinate.SendCommand      `cmd:"" group:"Coordination:" help:"Append a message to a mailbox (a message queue)."`
	Recv      coordinate.RecvCommand      `cmd:"" group:"Coordination:" help:"Remove the oldest message from a mailbox and print it."`
	Peek      coordinate.PeekCommand      `cmd:"" group:"Coordination:" help:"Print the messages of a mailbox without removing them."`
	Mailboxes coordinate.MailboxesCommand `cmd:"" group:"Coordination:" help:"List the mailboxes that have messages or waiters."`
	Purge     coordinate.PurgeCommand     `cmd:"" set:"timeout=${patience}" group:"Coordination:" help:"Release locks or empty mailboxes, whoever holds them."`
	Commit    commitCommand               `cmd:"" group:"Transactions:" help:"Commit a transaction atomically."`
	Abort     abortCommand                `cmd:"" group:"Transactions:" help:"Abort a transaction and discard its changes."`
	Prepared  preparedCommand             `cmd:"" group:"Transactions:" help:"List the prepared transactions and the keys that they hold."`
	Keys      keysCommand                 `cmd:"" group:"Administration:" help:"List all keys, or those with a prefix."`
	Stats     statsCommand                `cmd:"" group:"Administration:" help:"Print a server's statistics."`
	Health    healthCommand               `cmd:"" group:"Administration:" help:"Report the problems of a server or cluster, and what to do."`
	Top       topCommand                  `cmd:"" group:"Administration:" help:"Show the busiest users and keys, and the speed of each node."`
	Snapshot  snapshotCommand             `cmd:"" set:"timeout=${patience}" group:"Administration:" help:"Write a snapshot to the server's data directory."`
	Ping      pingCommand                 `cmd:"" group:"Administration:" help:"Check that a server responds."`
	Version   versionCommand              `cmd:"" group:"Administration:" help:"Print the versions of this program and of a server."`
}

// itemCommands are those that can be in a transaction.
type itemCommands struct {
	Get    getCommand    `cmd:"" group:"Basic commands:" help:"Print the values of one or more keys."`
	Set    setCommand    `cmd:"" group:"Basic commands:" help:"Store a value."`
	Add    addCommand    `cmd:"" group:"Basic commands:" help:"Store a value only if the key does not exist."`
	Delete deleteCommand `cmd:"" group:"Basic commands:" help:"Delete a key, or all keys with a prefix."`
	Exch   exchCommand   `cmd:"" group:"Basic commands:" help:"Swap the values of two keys atomically."`
	Cas    casCommand    `cmd:"" group:"Basic commands:" help:"Store a value only if the current one matches (compare-and-swap)."`
	Incr   incrCommand   `cmd:"" group:"Basic commands:" help:"Increment a number and print the result."`
	Decr   decrCommand   `cmd:"" group:"Basic commands:" help:"Decrement a number and print the result."`
	Touch  touchCommand  `cmd:"" group:"Basic commands:" help:"Change or remove the expiry of a key."`
	TTL    ttlCommand    `cmd:"" name:"ttl" group:"Basic commands:" help:"Print the remaining time to live of a key."`
}

type setCommand struct {
	session.Target
	Key   string     `arg:"" name:"KEY" help:"The key: 1 to 250 bytes without white space."`
	Value *string    `arg:"" optional:"" name:"VALUE" help:"The value. If omitted or '-', it is read from standard input."`
	TTL   timeToLive `name:"ttl" placeholder:"D" env:"-" help:"Time to live, such as 90s, 12h or 7d; rounded up to a second. Default: no expiry."` // WEENSYDB_TTL belongs to lock and elect
}

func (*setCommand) Help() string {
	return "Replaces any existing value and its expiry. Put a value that begins with '-' after '--': weensydb set -- temperature -5"
}

func (c *setCommand) Run(s *session.Session) error { return c.store(s, (*remote.Client).Set) }

func (c *setCommand) store(s *session.Session, request func(*remote.Client, string, []byte, time.Duration) (string, error)) error {
	value, err := s.Value(c.Value)
	if err != nil {
		return err
	}
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	return s.Say(request(conn, c.Key, value, time.Duration(c.TTL)))
}

type addCommand setCommand

func (*addCommand) Help() string {
	return "If the key exists, nothing changes: the reply is NOT_STORED and the exit code is 1."
}

func (c *addCommand) Run(s *session.Session) error {
	return (*setCommand)(c).store(s, (*remote.Client).Add)
}

type deleteCommand struct {
	session.Target
	Key    *string `arg:"" optional:"" name:"KEY" help:"The key."`
	Prefix *string `placeholder:"PREFIX" env:"-" help:"Delete all keys with this prefix, and print their number."`
	DryRun bool    `env:"-" help:"With --prefix: print the number of keys and a sample, and delete nothing. It does not check that you may delete them."`
}

func (*deleteCommand) Help() string {
	return "With --prefix, deleting many keys may need a longer --timeout. The deletion is not atomic, and cannot be part of a transaction. --dry-run lists the keys, so it needs the read right."
}

func (c *deleteCommand) Run(s *session.Session) error {
	switch {
	case c.DryRun && c.Prefix == nil:
		return exit.Misused("--dry-run needs --prefix")
	case (c.Key == nil) == (c.Prefix == nil):
		return exit.Misused("delete needs either a KEY or --prefix")
	case c.Prefix != nil && (*c.Prefix == "" || len(*c.Prefix) > wire.MaxKeyLen):
		return exit.Misused("the prefix must have 1 to %d bytes", wire.MaxKeyLen)
	}
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	switch {
	case c.DryRun && conn.Transaction != nil:
		return exit.Misused("delete --dry-run is not allowed in a transaction")
	case c.DryRun:
		return s.Say(previewDeletion(conn, *c.Prefix))
	case c.Prefix != nil:
		return s.Say(conn.DeletePrefix(*c.Prefix))
	}
	return s.Say(conn.Delete(*c.Key))
}

type exchCommand struct {
	session.Target
	Key1 string `arg:"" name:"KEY1" help:"The first key."`
	Key2 string `arg:"" name:"KEY2" help:"The second key."`
}

func (*exchCommand) Help() string {
	return "If either key is missing, nothing changes. Each key keeps its item ID and expiry."
}

func (c *exchCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, c.Key1, c.Key2)
	if err != nil {
		return err
	}
	return s.Say(conn.Line(conn.Dialect.AppendExchange(nil, c.Key1, c.Key2), wire.ReplyExchanged))
}

type casCommand struct {
	session.Target
	Key string `arg:"" name:"KEY" help:"The key."`
	Old string `arg:"" name:"OLD" help:"The expected current value."`
	New string `arg:"" name:"NEW" help:"The value to store."`
}

func (*casCommand) Help() string {
	return "If the current value differs, the reply is EXISTS and the exit code is 1. The new value has no expiry. " +
		"In a transaction, or on the --weensy listener, the item's client flags are reset to 0."
}

func (c *casCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	return s.Say(conn.CompareSet(c.Key, []byte(c.Old), []byte(c.New)))
}

type incrCommand struct {
	session.Target
	Key string `arg:"" name:"KEY" help:"The key. Its value must be a decimal number from 0 to 2^64-1."`
	N   uint64 `arg:"" optional:"" default:"1" name:"N" help:"The amount to add. The result wraps at 2^64."`
}

func (c *incrCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	return s.Say(conn.Incr(c.Key, c.N))
}

type decrCommand struct {
	session.Target
	Key string `arg:"" name:"KEY" help:"The key. Its value must be a decimal number from 0 to 2^64-1."`
	N   uint64 `arg:"" optional:"" default:"1" name:"N" help:"The amount to subtract. The result stops at 0."`
}

func (*decrCommand) Help() string {
	return "As in memcached, a result with fewer digits is stored padded with spaces to the previous length."
}

func (c *decrCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	return s.Say(conn.Decr(c.Key, c.N))
}

type pingCommand struct {
	session.Target
}

func (c *pingCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	began := time.Now()
	if _, err := conn.Ask(wire.Memcache.AppendVersion(nil), wire.ReplyVersion, wire.ReplyError); err != nil {
		return err
	}
	took := float64(time.Since(began)) / float64(time.Millisecond)
	return s.Say(fmt.Sprintf("%s answered in %.3f ms, in the %v dialect", conn.Node, took, conn.Dialect), nil)
}

type versionCommand struct {
	session.Target
}

func (*versionCommand) Help() string {
	return "To print only this program's version, without a server: weensydb --version"
}

func (c *versionCommand) Run(s *session.Session) error {
	if err := s.Say("client "+version.String(), nil); err != nil {
		return err
	}
	conn, err := s.ConnectMemcache(c.Target, "version")
	if err != nil {
		return err
	}
	return s.Say("server "+conn.Version, nil)
}

type snapshotCommand struct {
	session.Target
}

func (*snapshotCommand) Help() string {
	return "The snapshot is a consistent copy of the data, written while the server keeps serving. It replaces the older snapshot and log on every node of a cluster, which frees disk space after the data has shrunk. The server also takes one when the write-ahead log has grown. To download a snapshot, use 'weensydb backup'."
}

func (c *snapshotCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	r, err := conn.AskSnapshot("snapshot", wire.ReplySnapshot)
	if err != nil {
		return err
	}
	return s.Say(fmt.Sprintf("position %d, %d bytes", r.ID, r.Number), nil)
}
