package kv

import (
	"fmt"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/textio"
	"weensydb/wire"
)

// The commands for transactions that are prepared. A prompt also has transactions that are not:
// there, commit and abort without a name end what is queued.
type (
	prepareCommand struct {
		session.Target
		Name string `arg:"" name:"NAME" help:"What it is called from now on."`
	}
	commitCommand struct {
		session.Target
		Name string `arg:"" optional:"" name:"NAME" help:"The name of a prepared transaction. At the prompt it may be missing: then it is what is queued."`
	}
	abortCommand    commitCommand
	preparedCommand struct{ session.Target }
)

func (c *prepareCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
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
	return "This can be repeated, and gives the same answer. 'weensydb prepared' lists the transactions."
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
	return "If it is not prepared yet, it cannot be from now on. This can be repeated. 'weensydb prepared' lists the transactions."
}

func (c *abortCommand) Run(s *session.Session) error {
	conn, err := (*commitCommand)(c).connect(s, "abort")
	if err != nil {
		return err
	}
	if c.Name == "" {
		conn.Transaction = false
		return s.Say(conn.Line(conn.Dialect.AppendAbort(nil), wire.ReplyOK))
	}
	return s.Say(conn.Line(conn.Dialect.AppendAbortPrepared(nil, c.Name), wire.ReplyOK))
}

// connect returns a connection if the command makes sense there.
func (c *commitCommand) connect(s *session.Session, command string) (*remote.Client, error) {
	if c.Name == "" && !s.Prompt {
		return nil, exit.Misused("%s wants the name of a prepared transaction: see 'weensydb prepared'", command)
	}
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err == nil && c.Name != "" {
		err = conn.CheckKeys(c.Name)
	}
	return conn, err
}

func (*preparedCommand) Help() string {
	return "A line for each key that a prepared transaction holds, oldest first: the transaction's NAME, its age, KEY. Others wait for these keys. Whoever has prepared it knows how it is to end; if nobody is left to do so, 'weensydb commit NAME' or 'weensydb abort NAME' ends it by hand."
}

func (c *preparedCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	return conn.List(conn.Dialect.AppendListPrepared(nil), wire.ReplyHeld, func(r *wire.Reply) error {
		_, err := fmt.Fprintln(s.Stdout, strings.TrimRight(fmt.Sprintf("%s %v %s", textio.Name(string(r.Data)), time.Duration(r.TTL)*time.Millisecond, textio.Name(string(r.Key))), " "))
		return err
	})
}
