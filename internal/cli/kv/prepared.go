package kv

import (
	"fmt"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// The commands for transactions that are prepared. A prompt also has transactions that are not:
// there, commit and abort without a name end what is queued.
type (
	prepareCommand struct {
		session.Target
		Name string `arg:"" name:"NAME" help:"A unique name for the transaction."`
	}
	commitCommand struct {
		session.Target
		Name string `arg:"" optional:"" name:"NAME" help:"The name of a prepared transaction. At the prompt, omit it to end the open transaction."`
	}
	abortCommand    commitCommand
	preparedCommand struct {
		session.Target
		listing.Format
	}
)

var errTransactionLost = exit.Unreachable("the connection was lost, and the transaction with it: nothing was changed")

// connectToEnd returns the connection for a command that ends the open transaction, which
// it does even if the connection was lost.
func connectToEnd(s *session.Session, t session.Target) (*remote.Client, error) {
	conn, err := s.Connect(t)
	if err != nil && s.DropLostTransaction() {
		err = errTransactionLost
	}
	return conn, err
}

func (c *prepareCommand) Run(s *session.Session) error {
	conn, err := connectToEnd(s, c.Target)
	if err != nil {
		return err
	}
	if err := conn.CheckKeys(c.Name); err != nil {
		return err
	}
	_, err = finish(conn, c.Name, s.Stdout)
	return err
}

func (*commitCommand) Help() string {
	return "Committing a prepared transaction is safe to repeat. 'weensydb prepared' lists the prepared transactions."
}

func (c *commitCommand) Run(s *session.Session) error {
	conn, err := c.connect(s, "commit")
	if err != nil {
		return err
	}
	if c.Name == "" {
		_, err = finish(conn, "", s.Stdout)
		return err
	}
	return s.Say(conn.Line(conn.Dialect.AppendCommitPrepared(nil, c.Name), wire.ReplyCommitted))
}

func (*abortCommand) Help() string {
	return "Aborting a prepared transaction is safe to repeat. If NAME has not been prepared yet, a later attempt to prepare it is rejected. 'weensydb prepared' lists the prepared transactions."
}

func (c *abortCommand) Run(s *session.Session) error {
	conn, err := (*commitCommand)(c).connect(s, "abort")
	if err == errTransactionLost {
		return s.Say("OK", nil)
	}
	if err != nil {
		return err
	}
	if c.Name == "" {
		return s.Say(conn.Abort())
	}
	return s.Say(conn.Line(conn.Dialect.AppendAbortPrepared(nil, c.Name), wire.ReplyOK))
}

// connect returns a connection if the command makes sense there.
func (c *commitCommand) connect(s *session.Session, command string) (*remote.Client, error) {
	if c.Name == "" && !s.Prompt {
		return nil, exit.Misused("%s needs the name of a prepared transaction: see 'weensydb prepared'", command)
	}
	if c.Name == "" {
		return connectToEnd(s, c.Target)
	}
	return s.Connect(c.Target, c.Name)
}

func (*preparedCommand) Help() string {
	return "Prints one line per held key, oldest transaction first: NAME AGE KEY. Other clients wait for these keys. The coordinator that prepared a transaction normally ends it; if the coordinator is lost, use 'weensydb commit NAME' or 'weensydb abort NAME'."
}

func (c *preparedCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	out := c.Array(s.Stdout)
	var entry *preparedEntry // the server lists the keys of a transaction consecutively
	err = conn.List(conn.Dialect.AppendListPrepared(nil), wire.ReplyHeld, func(r *wire.Reply) (err error) {
		if name := listing.NameOf(string(r.Data)); entry == nil || entry.Name.String() != name.String() {
			if entry != nil {
				err = out.Add(entry)
			}
			entry = &preparedEntry{Name: name, AgeMS: r.TTL, Keys: []listing.Key{}}
		}
		if len(r.Key) > 0 {
			entry.Keys = append(entry.Keys, listing.KeyOf(string(r.Key)))
		}
		return err
	})
	if err == nil && entry != nil {
		err = out.Add(entry)
	}
	return out.End(err)
}

// A preparedEntry is a prepared transaction. As text it has a line for each key.
type preparedEntry struct {
	listing.Name
	AgeMS int64         `json:"age_ms"`
	Keys  []listing.Key `json:"keys"`
}

func (e *preparedEntry) String() string {
	head := fmt.Sprintf("%v %v", e.Name, time.Duration(e.AgeMS)*time.Millisecond)
	if len(e.Keys) == 0 {
		return head
	}
	lines := make([]string, len(e.Keys))
	for i, key := range e.Keys {
		lines[i] = head + " " + key.String()
	}
	return strings.Join(lines, "\n")
}
