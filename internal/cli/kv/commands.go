// Package kv implements the client commands for items, transactions and statistics, and
// the interactive prompt.
package kv

import (
	"fmt"
	"time"

	"weensydb/internal/cli/coordinate"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/version"
	"weensydb/wire"
)

// ClientCommands are the commands available both in the shell and at the prompt.
type ClientCommands struct {
	itemCommands
	Locks    coordinate.LocksCommand `cmd:"" group:"Between clients:" help:"Print the locks that are held."`
	Send     coordinate.SendCommand  `cmd:"" group:"Between clients:" help:"Put a message into a mailbox."`
	Recv     coordinate.RecvCommand  `cmd:"" group:"Between clients:" help:"Remove the oldest message from a mailbox and print it."`
	Commit   commitCommand           `cmd:"" group:"Transactions:" help:"Let a transaction happen, all of it at one instant."`
	Abort    abortCommand            `cmd:"" group:"Transactions:" help:"End a transaction of which nothing happens."`
	Prepared preparedCommand         `cmd:"" group:"Transactions:" help:"Print the prepared transactions, and the keys that they hold."`
	Keys     keysCommand             `cmd:"" set:"listener=${memcache}" group:"About a server:" help:"Print all keys, or those with a prefix."`
	Stats    statsCommand            `cmd:"" set:"listener=${memcache}" group:"About a server:" help:"Print a server's statistics."`
	Snapshot snapshotCommand         `cmd:"" set:"timeout=${patience}" group:"About a server:" help:"Have a server write all that it has to its disk."`
	Ping     pingCommand             `cmd:"" group:"About a server:" help:"Ask whether a server answers."`
	Version  versionCommand          `cmd:"" set:"listener=${memcache}" group:"About a server:" help:"Print the versions of this program and of a server."`
}

// itemCommands are those that can be in a transaction.
type itemCommands struct {
	Get    getCommand    `cmd:"" group:"Items:" help:"Print the value of a key."`
	Set    setCommand    `cmd:"" group:"Items:" help:"Store a value."`
	Delete deleteCommand `cmd:"" group:"Items:" help:"Delete a key."`
	Exch   exchCommand   `cmd:"" group:"Items:" help:"Swap the values of two keys in one atomic step."`
	Cas    casCommand    `cmd:"" group:"Items:" help:"Store a value if the old one is still there (compare and set)."`
	Incr   incrCommand   `cmd:"" group:"Items:" help:"Add to a number and print the sum."`
}

type getCommand struct {
	session.Target
	Key string `arg:"" name:"KEY" help:"The key."`
}

func (*getCommand) Help() string {
	return "The bytes of the value are printed as they are. On a terminal, control characters are escaped and a newline follows."
}

func (c *getCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	value, err := conn.Get(c.Key)
	if err != nil {
		return err
	}
	return session.PrintValue(s.Stdout, value, s.Newline)
}

type setCommand struct {
	session.Target
	Key   string  `arg:"" name:"KEY" help:"The key: 1 to 250 bytes without white space."`
	Value *string `arg:"" optional:"" name:"VALUE" help:"The value. If it is missing or '-', standard input is read."`
}

func (*setCommand) Help() string {
	return "A value that begins with '-' goes after '--': weensydb set -- temperature -5"
}

func (c *setCommand) Run(s *session.Session) error {
	value, err := s.Value(c.Value)
	if err != nil {
		return err
	}
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	return s.Say(conn.Set(c.Key, value))
}

type deleteCommand struct {
	session.Target
	Key string `arg:"" name:"KEY" help:"The key."`
}

func (c *deleteCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	return s.Say(conn.Delete(c.Key))
}

type exchCommand struct {
	session.Target
	Key1 string `arg:"" name:"KEY1" help:"One key."`
	Key2 string `arg:"" name:"KEY2" help:"The other one."`
}

func (*exchCommand) Help() string {
	return "If either key is missing, nothing is changed. IDs and expiry stay with the keys."
}

func (c *exchCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	return s.Say(conn.Exchange(c.Key1, c.Key2))
}

type casCommand struct {
	session.Target
	Key string `arg:"" name:"KEY" help:"The key."`
	Old string `arg:"" name:"OLD" help:"The value that must be there."`
	New string `arg:"" name:"NEW" help:"The value to store."`
}

func (*casCommand) Help() string {
	return "The answer is EXISTS if another value is there. On a memcache listener it is gets and cas, so the item loses its expiry."
}

func (c *casCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	return s.Say(conn.CompareSet(c.Key, []byte(c.Old), []byte(c.New)))
}

type incrCommand struct {
	session.Target
	Key string `arg:"" name:"KEY" help:"The key; its value must be a number, 0 to 2^64-1."`
	N   uint64 `arg:"" optional:"" default:"1" name:"N" help:"What to add; the sum wraps at 2^64."`
}

func (c *incrCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	sum, err := conn.Incr(c.Key, c.N)
	return s.Say(fmt.Sprint(sum), err)
}

type pingCommand struct {
	session.Target
}

func (c *pingCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	began := time.Now()
	if _, err := conn.Ask(wire.Memcache.AppendVersion(nil), wire.ReplyVersion, wire.ReplyError); err != nil {
		return err
	}
	took := float64(time.Since(began)) / float64(time.Millisecond)
	return s.Say(fmt.Sprintf("%s answered in %.3f ms, in the %v dialect", conn.Addr, took, conn.Dialect), nil)
}

type versionCommand struct {
	session.Target
}

func (*versionCommand) Help() string {
	return "Only a memcache listener tells the server's version. This program's alone: weensydb --version"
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
	return "What it writes is a snapshot in its directory: all of one instant, while it goes on. It takes one by itself when the log has grown, and when it stops. 'weensydb backup' brings one here."
}

func (c *snapshotCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	r, err := conn.Ask(conn.Dialect.AppendSnapshot(nil), wire.ReplySnapshot)
	if err != nil {
		return err
	}
	return s.Say(fmt.Sprintf("position %d, %d bytes", r.ID, r.Number), nil)
}
